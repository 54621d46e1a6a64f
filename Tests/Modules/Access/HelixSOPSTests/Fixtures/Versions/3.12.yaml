# sops:enc
list:
    - ENC[AES256_GCM,data:D3Qripq+1wnckg==,iv:zHIzgC2e9bL+oD3bfZRwTZiWykaT04J53SSEJ9OhOmo=,tag:B7PdArLVYawVWzVyd7yDmw==,type:comment]
    - ENC[AES256_GCM,data:D1r0,iv:D/cU4xZ8vDwP17740E4pBmr0IBQVvlfL1qrcV6zDLH0=,tag:MM50AEU860l4we9/ObBe6A==,type:str]
clear: text
sops:
    shamir_threshold: 2
    key_groups:
        - age:
            - recipient: age170era9pf9u3h9wxrw6pz6sj95sexlkgg0x9jvldhle2s5r5sfyxs0xxyws
              enc: |
                -----BEGIN AGE ENCRYPTED FILE-----
                YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSA2QURTTnd4ZU11eUwxNHEx
                c2tRVzdyTEM5QkV6bW03dWJyc2tGZDZoSmtVClpDcWFKMDhkcnNtNjIrOXB0eFBN
                Nk9HOTE1dXdvdmYvVUZITEs3cnAyQjgKLS0tIFV0cXpjV3YyTkYveHE3NWc2a0VT
                TWpUWjF1K3N4dzNjZkpMZFJHMytUVlkKpXjuSZ85nomnvU2uVNBMZsDOqfgWmNYl
                AP2CMr9ETmr1WSNIx4TNWeE/XDzL2YlcZgT9jfS6UVQxTWFlapKY+2o=
                -----END AGE ENCRYPTED FILE-----
        - hc_vault:
            - vault_address: https://vault.example.org
              engine_path: sops
              key_name: first
              created_at: "2024-05-06T07:08:09Z"
              enc: vault:v1:unknown
        - age:
            - recipient: age170era9pf9u3h9wxrw6pz6sj95sexlkgg0x9jvldhle2s5r5sfyxs0xxyws
              enc: |
                -----BEGIN AGE ENCRYPTED FILE-----
                YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSA4K29zNWNTNkZFWHpKUS8v
                TCtsU0Y4VG5xNS8zdnhiTmJKKzcyWmovMWdrCm1DKzVSMTE5NURuTFBOY2J4c0xP
                OWlaT2ppdWsydG4yNFJiQjNLMlhFOTAKLS0tIHpCY3ZBWEJOelB3ZjczdDVEMU5E
                NnEzT2J0Q0FYTFNKMkRLZVY5VFh1eXMKB5Wtg2YVY4p1bNykxzspYdVGajw6n5NC
                QZtM/ghcDqKTgHowQODSsrhpF5xAWuir/niweJHsXa/bDURj50bXbd0=
                -----END AGE ENCRYPTED FILE-----
    lastmodified: "2024-05-06T07:08:09Z"
    mac: ENC[AES256_GCM,data:A1ZG6zJBvAHsbSYII1uOZt81euFG+KToMPGEmDsca34dTJEuri3nlSh/i5eUR4xYbnD8pamaIjwOphjhvRHrNDM6HNPZypaveZBE/gVZ+3pRjpu8npPtgyGYRUO/5xdHgrHQdoYf3FhY6XPb2155KWLlKVWgManoBRvuWiUIjLg=,iv:X58ozlXGq925u9fKRY1JMru1FWXuIgFJV4Rro7NnyFE=,tag:bw4eOTj+4/hL06doMxGZng==,type:str]
    encrypted_comment_regex: sops:enc
    version: 3.12.2
