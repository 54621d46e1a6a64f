tags: [tagged]
