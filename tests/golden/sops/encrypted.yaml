password: ENC[AES256_GCM,data:S2s=,iv:fZbrmBcDQyB+IAZ3/CzZMcV3UMsp82Daq+lpMrg2bHI=,tag:PoQ7YTsW6srRVroVW7YiaA==,type:str]
sops:
    age:
        - enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBKRitwVElSZkdWcW5idmNr
            WUtteUJXalV2WDBsN2tHQVZWUmEvc2h2VFFvCjNma3BMM2daWkFxZTVNTksreGZT
            bHJRRlFvNTk3Q1VRZlRPYXhoWnNORzQKLS0tIHJtZUFEQTFTTHVmeHlXNTAvOEN0
            eWVQUXdHYjJybEFybXI5bGpLV1BFQncKV9YOEVnLejQ2gVQyFCcFMv3q1uNhjjLM
            pe+y6/v8gKTEAV/CgjOep8szwX9NLFuIIFChdWsgFW9IE81hYpGJaQ==
            -----END AGE ENCRYPTED FILE-----
          recipient: age1wh8h98f7xagrpfzp5kv5fqe5rd472n72rjnw3yzlmguczyg9yeaqcmett3
    lastmodified: "2027-01-09T15:38:00Z"
    mac: ENC[AES256_GCM,data:ilI6guallBb8857E/9906tYnlOWhfBOiEW6y43MJHHy0neWLlPCHxBFahd2C/HxYrRQCjNOeFNnAHjMD9b2u77aXBjEBKUOKW1MbLw9g4F2iluT8NwqDWa0++o4siE/XOTylhTy7CXldVx294aL22SHbvthAuA3j86fVWGu/DSc=,iv:l1tW8y2CtfzU3nXpjQmrTAQyHeUPA2fZL3/5OG8PMow=,tag:FoP3CaMDR3bInGABiluxTg==,type:str]
    unencrypted_suffix: _unencrypted
    version: 3.13.1
