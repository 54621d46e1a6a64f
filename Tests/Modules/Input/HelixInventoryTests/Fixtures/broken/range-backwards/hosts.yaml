all:
  hosts:
    web-[20:1]:
