skip-tags: ["one,cluster"]
