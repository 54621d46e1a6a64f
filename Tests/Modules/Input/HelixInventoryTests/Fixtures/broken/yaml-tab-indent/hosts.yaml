all:
	hosts:
		web-1:
