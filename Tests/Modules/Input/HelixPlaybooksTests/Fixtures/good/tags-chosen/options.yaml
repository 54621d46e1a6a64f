tags: [two, "three"]
