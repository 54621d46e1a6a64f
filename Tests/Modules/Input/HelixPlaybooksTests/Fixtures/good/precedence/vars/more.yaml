b: file2
