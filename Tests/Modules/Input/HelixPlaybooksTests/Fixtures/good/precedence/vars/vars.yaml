b: file
c: file
d: file
second: vars/more
