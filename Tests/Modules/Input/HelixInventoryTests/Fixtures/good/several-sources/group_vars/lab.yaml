rack: 3
