vault_password: example
