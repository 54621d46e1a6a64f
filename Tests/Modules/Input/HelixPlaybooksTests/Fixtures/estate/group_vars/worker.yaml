role_word: worker
only_workers: true
