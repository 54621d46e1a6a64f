password: in-the-clear
