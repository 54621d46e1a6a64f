order: c
