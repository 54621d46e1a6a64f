all:
  hosts:
    web-1:
---
all:
  hosts:
    web-2:
