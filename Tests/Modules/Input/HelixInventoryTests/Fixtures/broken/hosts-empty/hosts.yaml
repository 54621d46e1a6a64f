# machines will come
