role_word: server
