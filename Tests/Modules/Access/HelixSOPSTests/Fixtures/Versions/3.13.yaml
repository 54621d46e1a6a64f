name: ENC[AES256_GCM,data:fcA0,iv:kHZOWAlsrGneJ5NOB+f4Bnjv9whB7/KxeQlG+ouw5d4=,tag:2DOFGJ2M1pPFy6UPRLiPUA==,type:str] #ENC[AES256_GCM,data:d8nSc/oDLA==,iv:kPwx1qZifdw1O+IJ8BOYHtpS3GYrCCgsh6Vyls6W9BM=,tag:G9qwnsXfmwD4Uzmtm+CtOQ==,type:comment]
sops:
    age:
        - enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBWTFg2VEJDV0JwSVNOVmlX
            aDZmWVpzRnZsc3pMa2tianoxS0lJVlU0UHdNCkYzV09xdzJGR3dyT2tLZHdTcGZN
            QjNSRms0UkxyMEZEbnNaaTdPWUhEVEEKLS0tIDYzV0JKQkE2ZUtqOGdIcHp2UUF6
            R3BUMFJZZG94NnU5Q2Y5Nmh0alFJcXcKj3uTRvQ063Nq/nDZ2LPk2uji07Wr/w5r
            KYxLDdQLLvajNviILIt71JjrwQ0kEHIvMdoWA06d+LNsMvJyFfGmHw==
            -----END AGE ENCRYPTED FILE-----
          recipient: age170era9pf9u3h9wxrw6pz6sj95sexlkgg0x9jvldhle2s5r5sfyxs0xxyws
    lastmodified: "2024-05-06T07:08:09Z"
    mac: ENC[AES256_GCM,data:zI6WTZDxJ/PTWYrldaqdgb1BGPcRcqLq3jcQkz3bEmoHwYd7OqjjMkfn9OyXiW+DKxMrJccv9nm5wA0k/iW5yhzMb9YsOK5cNdJMAu+X6fulSI+z4Ftkv2nkHLIrCV0q2g8nzmJ17Z+rhH5af8/oWWQo35jqa3JCj0vsxHI5JmU=,iv:p0R+Obr7ex7qyTvQ2uPdFiXtkcjkP/WxhnnHH357MiM=,tag:p+j5k0sTT3IwRkKFE1CvRA==,type:str]
    unencrypted_regex: ^clear
    version: 3.13.1
