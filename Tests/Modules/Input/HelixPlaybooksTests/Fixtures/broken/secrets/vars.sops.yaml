db:
    user: web
    password: ENC[AES256_GCM,data:Y2FuYXJ5,iv:YQ==,tag:Yg==,type:str]
keys:
    - ENC[AES256_GCM,data:Y2FuYXJ5,iv:YQ==,tag:Yg==,type:str]
sops:
    mac: ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:Yg==,type:str]
