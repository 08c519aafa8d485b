config:
  cloudlet:phones:
    phone-1:
      address: 10.213.57.11
      role: manager
      ssh:
        host: 127.0.0.57
        port: 2201
      labels: {}
    phone-2:
      address: 10.213.57.12
      role: worker
      ssh:
        host: 127.0.0.57
        port: 2202
      labels:
        storage: 'true'
    phone-3:
      address: 10.213.57.13
      role: worker
      ssh:
        host: 127.0.0.57
        port: 2203
      labels: {}
  cloudlet:ssh:
    user: cloudlet
    privateKeyFile: @FOLDER@/key
    allowPasswords: anywhere
  cloudlet:wifi:
    ssid: cloudlet
    forget:
      - ut-public
  cloudlet:stacks:
    go_coffee:
      file: @FOLDER@/go_coffee.yml
    site:
      file: @FOLDER@/site.yml
  cloudlet:backup:
    every: 12h
  cloudlet:routing: host
  cloudlet:entryAddress: 127.0.0.57
  cloudlet:engine:
    registryMirror: http://10.213.57.2:5000
  cloudlet:password:
    secure: v1:KIdYFYfQvr5ZkCC4:k32zWF45UPp/wmphhGwEhZSoB5M=
  cloudlet:wifiPassword:
    secure: v1:CZbvkfxw5q9tKCvF:Kh6dGAjLjviQ00T//Z4I1G26PLtJu33jhVIJEVfThLfOYg==
  cloudlet:secrets:
    PORTAINER_ADMIN_PASSWORD:
      secure: v1:P6lEIJH50OC+rUIi:hVNTkaSWKCk6/W/I7RVo+tIPVuLSLpO0l3CaxKaZnJ/NjGs=
    POSTGRES_PASSWORD:
      secure: v1:87n+h+lPj4s0kAL7:J2LxxO9IAWq7VIVrmiX0vfwNcyumu3hpwmuOzlLjOj9/Qcs=
    RABBITMQ_PASSWORD:
      secure: v1:lVU5IitjQG5sJF/n:ppSE1JjYuYFrdNY8fcuBNDVeXgbLOjzfBQXV1bYH/KXvvKc=
    PORTAINER_AGENT_SECRET:
      secure: v1:NHRLNQRNs83+mFrL:D0CQpQXJlooKo/ONnktWfVNbl//2qZ2JJ930yC7eFHsn06Ns
    SITE_TOKEN:
      secure: v1:H3v1Oe53XwTLMJJR:lglV1NKMIexliseDF/sVDfNyrcFW9G9KL72bnjM=
  cloudlet:names:
    page: site_page:8000
  cloudlet:proxyNetwork: shared
  cloudlet:backupPassword:
    secure: v1:NzkXq38KaRqvzGN/:15RJciooogcZmMTpVzdLUu74mGJHkez0ivUm6m9YNEKfXfQiZA==
  cloudlet:authority:
    secure: v1:TGDvKowBrp1m6Tnx:P7kvtyz6vEmLHafJ3l4Q9isN59bmV+HYe4qRf6Wq8/pTKR2bo7bJbO55zqu5tl5vdieM6G5qrghYILqGhQM2fVG4eL4C/TJM/ta/qaA8bDQLRUGInOxVDWnc4B67DaWJCm1qL5747SNXGshtAzGBF7UIF5VOZN25AA9qURfXQxZCfdceoW7zOUY4WjEfHE828Zm8toIxaqnPA8iya02PlT4ZPUfbmShbRDTDqK5SyKOUAHnTrxsAi0W3gquaBlUep0OvU80nNGKgDeGZ6vgJceHSVCURZGmsSYIpq5OBYlc8WeLiXiXapdwf67QiCjev2Gblvb/ZPMnlch0P2KhQEitLzfpw0qaI2zF9F+ww5YF8ystFNroWVOy6Bt1lvmQRcwm+glCK5JAr6ixjBjeZOV5fyF25xWTaNzwudqvKyfGYiXr9+AF1L9fRgGEAt/CIuM0lt4WomyCD/wLPrWiSuepRYqioCRbPgxXhpdmHg4QuD4Ta8bvFflf3aZd+2a4Mfhe2elno/rUhr2TzGgfYANIQGgg2qWAuaVGSiGiHyepytPeE5yfUaBiQJWP1OMgCPvfG9MGe/E8Kh9CHnRTHCYsEGf9xyxWJ/Y/6ZXMf3vSoyjH0VTg4F21KuRmkE7DLZlBxyqnSYY9Xw5Zf2zOKYV2u8s1kR5YPNKoUQ3x/B257ZZ1eRnjwBjJYWrnLXaRRe1V+2qdZEM1B32bv8S20KDUsRkv6pwrQLuJtuJCLRs+fkxJdMPp0KgOvub/FTlO2ScBGhIWCFI2ykDtDP2MBrmoULeej9+2tw6tRn9pwC2hrEMVQxc58HKj70tXBPs1jA/K9hImKj+zDtLWuWUNOrsF7l+xScuST5C+qXfMUIQ7Bx//BULV51odSqST7oekP5WJsgNZmiCx4NEyXun+ywGCLSUD18e58T+gnXIg4GlrGV5gEKvGOgAUijKR4lZxhkHcZ/7QDZeYlvTzfaTtqDMpZlUUSD2maVz4YnKOaT4kiniK2LealHrz0DQfX/gBV/Wcnlv82czCrkYDbp/JKBE/P++n1pERduaxpQhqT1AscF8Za3aPI2NWr2rM+LS6UDXWwlHEYm1urvPoR9xDtZ529ZeX2mTwYig2809BLE+u23RBbfL2Wb2WWGqVYigggF4vxrm9KHU7exxmSM4yuy9vnUIJV70wUDhWRKAtWuchM8WlnBFnwt470G4jH70WEomw8WEzRsWysBWhkBxY1LFJzyU8a20DJ+0U3f40AnVwIqB2jXOfBp2JsVTIdBd1w99LLwM1l2lvv3W9DTsM9dyTiI2UU+54anYlkSKHjgeFLmV/q7Lp4z4CzCbqRQKAzQ2fEzVz0uXAykxpi8Ag+ffK/CA/N9GSunoHA1ej0bJvtIjckXAtwV7WMIrNrx5OoYgllpE1BeO3fpVkoRHe0mICf84bZFAytxyZE+lyr2zyB2BuHwc30ODqF0u0Ca1pCw54+tAIFlBcV206drqXu0jrUd+GV1aPOtAwfBR4+fyo7Myi5R98t9VdA9V9yu3hglZJe5fgvr2HIlySz/NZEAqs+2O/OWF5iJA3y1iayRUKjpOjJGtKhIOZGen73Alh1AYPn2LoJrMiHkrXdCqChWdULQWZemjR6cnAyDors7la9v9pny++G8WsHKxjOGvab0SH62LBqt8enI30ke5xXC3M9ljqvGYrdu0dfsz7WSSEkl1KOM1Q9AC/E/zd2lVSyx+9la5GSBrL0Kewpx1tQQBUD0ZfdXJmNohT+Hlp3WLZeogNV7feTpXNrf520yuSHCoAU8BiWcl2RfLBvfzl3nQZTdFa2oT/IKhW4hm4wjOgVrWNmKxZdZnFmAiPZZDyjLytRK0JKnFrIfPIjO7k1p33hN/LNkQ65qNldfk84CY5QE61G6zdy85q25wujwSdmxl0q86n+7Yxr5FkTt2ByAuzRKdxQQMBbTECBYdrLI+vgVkTm+if2/L7lZQAfE1Cea6MM+HF6VaBtiqOT+b8I+rHw9wulXphOyv4G25zTmdQ6mkszp3IeMxN2+/p01iFvJ+mdkK+Q86kqidW/JmzcNKGoFAUk62USMVQgTnrtdW9sLEt5Kzieq7QRmwew8l+l33Rj4SwG2byTGhescyvxavLX/k8CtGGx80WQrnLbteXwtBfPnON72jEyiwrz39Yowd6IRPKiQxHR+MJ/Cm0IqEe3QhrtQ2/wdeJDGPszAf6o2Vxu4xiAnIdg+dvla7kzMBLvFDnEtWnZCHpi7Xgid4R2W8jUzkuQ1nmqgqgfQvozc3yQxYiGhCbpX8gNdG9pT0z6I8YGBeCee13hFB5BBK0XfIumNxLtOBWjDvQGpgX1xX5dcji7vJJ2vWr9mhgOJqSxeGKHpfHYCMcsvqWTAhK2WTuvRF/S/I6u2PJdcFwwvWtG5uM/uzMdnR8QLgG1Vplw1Cm5g75N0KXhe2MOE2fC7KVzOiYC2z48Z/cgpLedu1J7PGU1XNxldtdmjMZbsbmC0GEj1Vt/quyn4nDn+tgC5NKWGSfheEJOKdL9bLI3CU+A59lzdAYIHjeFfc6irVqYMGAFKSoek4/TBO/rAZrop3hn3Xx5x1ueGzL6Evh/cR1bIAV1UGE0gh+YXdvFgHEHGpqV4N8pygqHQyQdXSDEHdc0kG9TVzOPgr3+gc73OEx63vzT7BG0ZvoD48VCXLPlcbZz+cpdD3v0kVtnw+4bjEgrg9eiixogqyFrXo/qkxfvAzXLe6cRQgF4hA/zE5c7kVV5uoaH/ojMvn2iyXIaS7BgZHcYbJc0d10iCampo5TJlAa8/JOirgMDKbvnf4XDCRy+VGwwq0nBeewMhQwIck74jupc2QBcHuGbXXMiOO6q+O2S9FzRGF523KEBcbxJnuqVVvV9BR6hBIEo9hRVg61spv6hHb8QneEVLHfs/OOrQRt8M6mBctij39+B5R/iyCZKVEa/YbrdgKy+XRIVkg9ZwkVtKfym1c+65JI7uT8jZkEFSId+hv/CxWjJMKU4tteongkc3bqzJWMIHNXvI/y5MjYc4602KqYyUXjgPQdFXX2UsJzZfgCeT0EyPlb8RrBlvjZJWOMU3Oz+R5EuXmv6UGiIOaDIBf7yoqEZWETxGJow+qiG6AAGv+K4aJdRoDdTsdcBnHs6NOSINKVJsPxXTuuJLFMZBHC5QSTeVXJVB18FD1c7/b/Aw20fsqAkOnRSMqmrLyO8uhDOcUUZ5iMEINKHHBLigT9vU6dVRECPAI6ZHscVO9ndv/Cc+YR2Dp0L83y3HTEcgUFv5ZUzHK7H4sVbONqp4wPJRJnAeJuW5A1dk2yuLNEgtzTj9yPG8D+CZBiIhY1kIk0BfgNWBYE+09ewaDThesg4v85yD0kE/7rCcMnhaNCg35js0Hp/PHrDjsaOmCMQ513FigtwCHfhjkPfm2lBO8W3q3aP6VLU35xkcN573RuQjirrWsj90ZtVUiJmTHIAKFfCqW7LsjelLuclNMlV+pqY/BJ4/mKETg//yuTA5Cek2924MkwcOmc+PYopi+xVQi8shPNed1bV9Hh5WH0hUgopqRJrJrrBV7Fh5mzdDRnhFRUl4l9Zh55tcC7U+ythCZBmUUcbgh7vXtI8V4VnvtUZ1hHujHJXqKB6t/nyKDpUBKQaSqp+frULeQph1vZ0w2rEjyUzZK4SkqxpUTtj4C8kMDyDcfyZvjM6HsvcgUDKI5ie/1D7iZjmN+kYR35CZXPTTqgStyEnlvFuYH8yp7P0z8UXm5bOvjBLuAzgxT1KcU1ReyJAaNJpZhdQlnAw/eeX16xgz2zpuxvW+fBmm1+0a4nr1p39xox1muyjMduEk47GaZiwpskUiD5Tsde2wK7RRmaBrbCW7B26sN9mLkk+uxf686+ARW/Zp96xl7Csk+YaEflQLBHU4m3g3cykX88lEE8JRhmpFO7B0LPMa9eprEM0uM5i6KJ8FNcB2DhiiPDPGNlWdEDEoT6hf4R/w6BaPjuaJr0z+aFHflukgXBuTaa0X3Zj40fNjnj8QBPvosGuti5Fkkyzjo3WEXlDV+uIHBDDmQ0WBb7NRIvtFijOIPAgfS5Mc6efp8PXq0MWzVFBzz/DUHdkE2q8eGRdMd+ibE6rJPtzqD+X8lgBVTFXC9KtIFLU/PCl+QNYZGqO7jSA1F5vaXI7hqClnsHcyMqlrAtP8Jj4r9z/VqoTS/FweRc+2awGFRMKf04DMwWmOvWUEpJ/lodA25hk4lqtm8Hq2aXyW5A+bXgdyah2xO2H5dsDSnACw73++S1rheK3DdwifcZysn4OBGvvWX7YvgWwk9Sf4st0vtM5AdBK9sTA5cjaJyochpAjiSHexyFrwVKP6OnTJR0DduIdldqE2tmJrXD+NkGqbTCTBtFhMwpuEnHpkSXvBsxhSUp1MyDX0V8LbyBZ4rDWx3wYx/9HsqVbA8titWixWlPDSsWHAOWuu7KZfXnN98j841O4IoVKqJn/MymDDB5dkKgKwrsfe7waKPN0v1E9AekPJnE5jBisAwp6TboLSVfSZ2Ox4YkHRxHtQxp/k4QCR4/6zBQymhK6NqJ71rJpIPMkYbc4NF6RGcEGK9NE8snYbXI5YOIL99F3J/P4ThY2C2ri6+QBFtYs4x5XeFsOMILd7STu+XJNTa1NXijvzzk5NZm0ex+y9vaRRCVFp4z76RUfS/TIWDoKzbV1brm/zD4FZRXUJ1m4ebBfPu2tZ4yA4QoD//Y52WArkSipIDFjnIhflyD1cOT86LS1j1CzUsZ/4fs7hgtIKdecbF4HoUF8h5qe1R5plpF3H4+lzPzpDKwwfx5LLhCbVEjy3z/3Q+8td1BaI19XdV9uAIqROIroCSzuZGne32woC3yqob1sAKjDe5oWDjZX1Msvy1wqQiUSpnlilBa8e7fNzLdx7HIl5S8rmUcAncoKasiPeAHaU8WqV84Zc0wVzs6/9HlozsDNfR57Td6M5kYVcofKHlkhS0m7AcaL4ip/rmvreO3pz1++x0k6jHuwI1banYk1tBGZLg9plk4MdxThUjPnt1zEpPHHYa/bbcsKGjSEfDvp8h4h5RrC1Emex/DNrRXJql77GuneXpD7FqQUduRR7U+8Wuxgxt+AXI+Zn2WM8EfRHkJIYKOej9tva5oAVQcgGF+oXLfha/T9UkKiurlSX69nScd20vwYwwuL7/75Cs0hws4H7+DaXwPcoPrrqGO6qrrx7UB2PhFNRjeiqKS7A6CDfgjNJGQtWEHKhjyjwpQq6ylh7g1OTsIe68SVMBtrWHMFdxvvNN9sEsLIqzptxegYpJNx/zeAWsgn2UAOBQXVfKjpKspLuMxzMgwcgMk+zocO3pr6WabzEI+GQoGaGVZKMu/lQkh5nndS7JJdKnSyiNGiZK+Xp8ti82xVYpELEF3IB4yuJx1UFH5WEdHIn1ZOHcjmnGyesJpF8HVJItvxfwr2NWanoxT+DjexUg4mDcqDAyDGc8A=
encryptionsalt: v1:KA6NQnHbwmQ=:v1:7Z+LyTlcDyM0TkIy:fDhInr6DyF0Txzlkurhe2sQKHJ3VPQ==
