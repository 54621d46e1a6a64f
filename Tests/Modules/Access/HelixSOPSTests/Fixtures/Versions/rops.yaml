hello: ENC[AES256_GCM,data:sGZdsEo=,iv:eAcQf9QcFgrwb8MHJIOKautNzfXUNGurZsVNz76/AvQ=,tag:G+0CEtWVfGoIk1ewaLSmRA==,type:str]
list:
- ENC[AES256_GCM,data:QYI3mg==,iv:MyumlF45PwKpi550gSibXpk2kKNJnvOfrEdXlv1Pgqw=,tag:EPPvvb/cG72/14gx/+tZuA==,type:bool]
sops:
  age:
  - recipient: age170era9pf9u3h9wxrw6pz6sj95sexlkgg0x9jvldhle2s5r5sfyxs0xxyws
    enc: |
      -----BEGIN AGE ENCRYPTED FILE-----
      YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBiQjQzN2RCQ3I4ZzZFQVk5
      UXlDM2duSEVGTnZMaTkzQlFhaWdqdXZUSVU4CnFBcmhkY1M5cDFaRUtqWXkwOWhu
      UTl2aFhVdkNFM0JBNVk2MmlZdUNJa1kKLS0tIFpjS21yU3ZKajhISmlOSG1RTDkz
      cnNjVXRRWU83MXVDUE9QcHdzMnRoelEKT0zJjCFcxm75OILQEU1vdbZNgFV7KCbt
      JzqoR0McjgcG79a0E9FXjedRAZV86i7aMhSYfoE+u83eGAnhZYIATQ==
      -----END AGE ENCRYPTED FILE-----
  lastmodified: 2024-05-06T07:08:09.123+00:00
  mac: ENC[AES256_GCM,data:lUdulgzko/fLHxOmIlAzZuY7wfSEPBY3RB5L6dLiU/PDxaaZ/9Qn3v0iJINeOHXnnSEufGd/2bkQl/ooZklGLBkok7dPYILTmEqAUYKdzqQne+LO+V+KaVFDBSASCr994umsKrHUSZ+5dSwg1a5vXEZCtvOrx7RJpTPMOSHBIrg=,iv:uuUqdwfENYHvqaZqC+WVNoELPnjsReuT0LgCAiktVag=,tag:0PpE180sfcacrLWrrEX1kg==,type:str]
