all:
  hosts:
    web-[01:100]:
    rack-[a:4]:
