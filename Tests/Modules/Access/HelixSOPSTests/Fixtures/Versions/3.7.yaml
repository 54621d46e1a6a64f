#ENC[AES256_GCM,data:kxHZzAwySUQLVuOoUX2pU3+D,iv:KgU0IDBEcssLGVfRdC4L5ysFlE+/A1BKPKtD5bUvKkg=,tag:MombwlSliK37nAWT6TFIFQ==,type:comment]
name: ENC[AES256_GCM,data:SZLv,iv:g003IcqL8Z5CS0EAMx3KM9Ba0UI03GIgh5hSIACiH+4=,tag:tuRJ4t2Z7VAbgO0UWVW22Q==,type:str]
count_unencrypted: 7
empty: ""
nothing: null
list:
    - ENC[AES256_GCM,data:btI=,iv:FZe3EsTZuy1Z2ZiIBlYjfv45mj3wmjYS1TYrYUJIyZI=,tag:eAU7BOfoFd/hXxGyagIB1g==,type:int]
    - truth: ENC[AES256_GCM,data:xPvBDA==,iv:SoJUeq9UWegU2pYG+ACMaO7pw8J6XtvM4GqcEgdr8sM=,tag:HdpZ1czKEfPbTQywUtn11g==,type:bool]
      # in clear, as it was typed by hand
      half: ENC[AES256_GCM,data:Mqaa,iv:0dC3kV7ErJOkUN+s7nt/nnzNcHXnAh/pf/jX3ywrg1c=,tag:2GWmOWiEbNbliRW96EukSQ==,type:float]
sops:
    kms: []
    gcp_kms: []
    azure_kv: []
    hc_vault: []
    age:
        - recipient: age170era9pf9u3h9wxrw6pz6sj95sexlkgg0x9jvldhle2s5r5sfyxs0xxyws
          enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSB4eG8rb0RzTXhraUNnOTkz
            K3pMMEFOMlJoa0VKZkZmT0ZKaUFBMlhrMFZzCndDQmVFOFFBZWIzcVlEZHJMSWEv
            TDJnUzN0Mld5alVUZG1FR0F6YUxUVWcKLS0tIEFsVzk2TjBJRmFXN09EbENrTWIy
            dTVKUUlFOTc4ZXEyL3NqeTcxV1IzVW8KVSM7yTQcgtpmlEt9tm/xSeCt2anasuw2
            XnIVWgsRU2/KJGUBg+lt83A34uSdOGHZipfRsbpAtCJ7PY2mZt3Oug==
            -----END AGE ENCRYPTED FILE-----
    lastmodified: "2024-05-06T07:08:09Z"
    mac: ENC[AES256_GCM,data:vQkzj3V8YHIwscSvZ7Hbxq/krHOB/piONYIDLsj81RUAtMwjc0Nl8TQGD5EytRI3cOVPHvA/Ywcxq5Dlwjxqr0k4CvE8Nr8pcrfsehPUa284FlDxAQy4pX8huYcdw2dZ/wGXaX+l84l1+YcB0Pwj80qTnqRNylY8Cq7iFKgZoI8=,iv:bwS0azs4nln6NIXQb7pNUCJmifhtHPvRn+kc3ho2cq8=,tag:sRhZM3E59ib0xSg0WY1cQQ==,type:str]
    pgp: []
    unencrypted_suffix: _unencrypted
    version: 3.7.3
---
second: ENC[AES256_GCM,data:OrZgPjemp30a,iv:2hY9e+IsexCs7M0mzV1S7fJnTKlKUfEn8bKg/5TLU1c=,tag:JC8s4to4u/J74H1zizmVkA==,type:str]
sops:
    kms: []
    gcp_kms: []
    azure_kv: []
    hc_vault: []
    age:
        - recipient: age170era9pf9u3h9wxrw6pz6sj95sexlkgg0x9jvldhle2s5r5sfyxs0xxyws
          enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSB3elFPV3k4bC9mNWpkU2tq
            Rms4OFNpcjJYajVJWGw1ejdHU3lxM01vV2lFClFaMnp1V09aeE12YWNBTlJjeFBv
            TFBuT3kzYzllajVJcmxVWGd5YXl5NGsKLS0tIHJuWUx1allMdFhJQ3A2aU5qOHl2
            eHlYUW9mQWU4cGY0cndmcWZiNzJieEkK724qQkIVB8gq4lb6nUj8AmcAajD2Pz0Y
            bHyi8Gg89wcHtaUhMlGhbwuOep4JvNbeYN3oUMuvJv5hDdrb4OyxoQ==
            -----END AGE ENCRYPTED FILE-----
    lastmodified: "2024-05-06T07:08:09Z"
    mac: ENC[AES256_GCM,data:vQkzj3V8YHIwscSvZ7Hbxq/krHOB/piONYIDLsj81RUAtMwjc0Nl8TQGD5EytRI3cOVPHvA/Ywcxq5Dlwjxqr0k4CvE8Nr8pcrfsehPUa284FlDxAQy4pX8huYcdw2dZ/wGXaX+l84l1+YcB0Pwj80qTnqRNylY8Cq7iFKgZoI8=,iv:bwS0azs4nln6NIXQb7pNUCJmifhtHPvRn+kc3ho2cq8=,tag:sRhZM3E59ib0xSg0WY1cQQ==,type:str]
    pgp: []
    unencrypted_suffix: _unencrypted
    version: 3.7.3
