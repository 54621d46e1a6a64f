when: ENC[AES256_GCM,data:xuMKB2f1hE1OkMjAUIc+c1us8qQrdo/lUZ5O,iv:LRSheTqBEs7yXNd5kS9jejtFzk7PHKIazf4W6xv/Zx4=,tag:ajNDyhPntI710t5+DbRdHA==,type:time]
day: ENC[AES256_GCM,data:+SXQ9ccwUbIRWP1VGzjpqokclq8=,iv:yj2no4sNwo062sBcZYfCzQAzxaYOYHCpkVSmwDjOdfs=,tag:VH+uXerHpGm/ObqSShh+xA==,type:time]
plain_unencrypted: 2001-12-14T21:59:43Z
sops:
    age:
        - recipient: age170era9pf9u3h9wxrw6pz6sj95sexlkgg0x9jvldhle2s5r5sfyxs0xxyws
          enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBiMEhuTC9EblFIdjlTTFFo
            a0dFc2VXOEJGMGRQYWtTK3YrckxPODR1SEZZCmRhV1dlQzZQZ25UckM3THNGd3Aw
            RE15a3lpWTFVbnhXN3N5dU54NzZOdGMKLS0tIHBJTG5FT09vM0RzL3owdUQ0STlC
            SmNGWTFwRVVNTThtYm1zUm1lN3J2dTAKmmeLUlm1gWSNx869eZvh6KGRftqQBvGM
            na3j5RqXIBiWwnzs8dTXgLZRsjts9OKDDl6UEzZwcjC0UcpDLSAQKg==
            -----END AGE ENCRYPTED FILE-----
    lastmodified: "2024-05-06T07:08:09Z"
    mac: ENC[AES256_GCM,data:JAFlJ8jwkA3DIamJqHshe2ttAlJfbyxFgEsUo8BUoog7luNw8lopni1s1yliftJyE3MBSN+y3t/pz40fxFFaQXzLELl9rWjoot4+RfJptwKFLx+60kyaXrnO68dR+XGZntKiDS39x0SUk7vCjns3qoFg9YrCxcmdZwvwY4wFFGI=,iv:QZutFsJK5XEmNuntaI1DHwuJuo01XyU+2H6bYqOwEYs=,tag:hxFyGdc9RgP2MXn3bD7wjw==,type:str]
    unencrypted_suffix: _unencrypted
    version: 3.10.2
