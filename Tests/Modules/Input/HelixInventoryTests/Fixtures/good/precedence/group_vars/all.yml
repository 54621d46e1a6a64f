from: all-file
file_all: true
