k: ENC[AES256_GCM,data:abcd,type:str]
