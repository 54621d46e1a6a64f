apiVersion: v1
data:
    password: ENC[AES256_GCM,data:nkRu982ijw==,iv:1EFajAhm38nkrElTV7BMYv2mmHGleOqkfWA3PE5KmPs=,tag:K/hbzO/M8v2yImk8MXCFyg==,type:str]
sops:
    age:
        - recipient: age170era9pf9u3h9wxrw6pz6sj95sexlkgg0x9jvldhle2s5r5sfyxs0xxyws
          enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSAvVUR6T2ljd0tNbW1hWkdW
            aVhQL0tMdTgvRDRkbm9vSmRCNkNXWEhXZ1djCm9FVmNoYlV1aXZ0MDFBMU5BTGdo
            bWJ2QkdzYW5FYVR5bDF0YUExWElvTmMKLS0tIE9BcnFqTkFtNEk1VEViS3J1UGtm
            TWUzbjVoNFRucTJRZTV6UkpwM1JRVmMKtyqS/5Fdd9m6Y0MpU96Qgj1QatH4KesE
            sA4Lkxt+iTCA2bZe7LDn5lq/j6cUSs0YewCO4YMZ9N68MXkJbRv6+w==
            -----END AGE ENCRYPTED FILE-----
    lastmodified: "2024-05-06T07:08:09Z"
    mac: ENC[AES256_GCM,data:CGG3lxi8YYy3sC93IKy+jaaQS89F1byXCBbgrTE7ThgFBP659QTGsRI22hzWF3mc7rMrk4OIIXqed9FE7aYPsszWTn/0H9nd/TUX35qlazlyx592gwlc5wHvDIQtGiaonQgBiQXNxX6YP6qnCL5ebSBf6zP6p+FH27nryQTyAVY=,iv:b9inN5vy0iKKahb3CaYAmibh5xMNorrZgqGztTYXinE=,tag:nCqmS6GyZZPLvSPXXdwJJg==,type:str]
    pgp: []
    encrypted_regex: ^(data|stringData)$
    mac_only_encrypted: true
    version: 3.9.0
