order: a
kept: [1, two, 3.5]
