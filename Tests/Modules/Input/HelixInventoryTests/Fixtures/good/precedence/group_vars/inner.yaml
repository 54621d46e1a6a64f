inner_file: 1
from: inner-file
