config:
  cloudlet:phones:
    phone-1:
      address: 10.213.88.11
      role: manager
      ssh:
        host: 127.0.0.88
        port: 2201
      labels: {}
    phone-2:
      address: 10.213.88.12
      role: worker
      ssh:
        host: 127.0.0.88
        port: 2202
      labels:
        storage: 'true'
    phone-3:
      address: 10.213.88.13
      role: worker
      ssh:
        host: 127.0.0.88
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
  cloudlet:routing: host
  cloudlet:entryAddress: 127.0.0.88
  cloudlet:engine:
    registryMirror: http://10.213.88.2:5000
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
      secure: v1:rb06M6DW2rR81Nyt:TttkMlIC+Uejc2Ymf4rhhx3z3OYxPHTmAhp12C8=
  cloudlet:names:
    page: site_page:8000
  cloudlet:backup:
    every: 12h
  cloudlet:backupPassword:
    secure: v1:IQYf7bIIBB7QJbn2:5DvRwo/VrLsdeXMNFywCL2Q1iBRj2U3r9NXu+NKCXoJpGshD2A==
  cloudlet:authority:
    secure: v1:h5QUctEGmcDlyrS/:zBHojaIkNnoBsq4fje+deHp/wmwU33EaQzDFWB9wqdVL8v9g2MKA9TMU3tZ8LrLB2gGUi06jYgmhmdmWLFNi/vYEJr+pI6NcoHP3QtWf1ldkyDoYvUTP8NdGeR7H4gFMULDvl26FKt4vlUx0nyJDWM9b73sV/CglvbbQLb44Zu1f5GLZm/UEIfNjQ8OFoPi5VcGpUdMUL/C0+RSJwy6Ynmq7Zb3IQ3CxEyCLkupsGy7WkHQdDrA6O0M2/tw7viHWz54xdRt+Bt6MLX8CWgIn6ufnPAgxf3Mro5XIx7QA8II/oeCWNtm0bEnYpE1K4wVq6udcHB6P2CWYEMgcCU7WdjCe4Ewtnlx5ULVp7gTuWTzGPXBvcellIfpxmqqgeBuRcZYdoY74JOOiSLEScbgsIhQjZcmtkxrXhtl3HSz3UEw7mMq8pws2v1PQCHsWEGPcHcLhjmRL300sjiGTQATT1GccXlsfyFkI98U9lAb6A3FxD2YeqxHMYCZ0n6VS+Iz1H2xyDWGf1crdSxNApNmqbJkStpFGkeoXJpvY1gDFXsAmBDvKm2ewFVsKtg8uyB2G5bq3XTC30UiOExIFG/SnOWuviC52ykZZQdLSNIBVcCi59yKGTvTD/ov+u6Fj+6vyswOzlxSKPeE0MQWgp/tZn9SmibMIFJCVMmgHQQZRd4Btn1T8/joXBPvMPcypsvZv9pk6Hu1QQqawlZtXAetv8hkkJASs3fZKJ5i9nYM16oYRd9CDoLG6gHLj7FcCvmwHgvbfPjMKX6b1gW6orCj9+joU8fKxHW/GI/HX1G0KkooIqbkwA6JNULln2zGTRuKvcVtloKSaGxnHfOSAbxekKl7dUTnck/ZLGI222FswRE+yBUxAdw8RqNGVEam9vg18ApKfOllfzD5480uIroxFKhd87y0YJer2HZ2yqtGz4ah0hIbTADcKhPw1O4Gnm+vP76mHyf7xgE6Wqk9Iz6UiA2Sn5xUh6poD+3sYLprbxjr5L8zI2nog41+jzJ7khEVqWAO77MYJEKuNSrQlDb5sJErzBcAkgMmVdq3cB91GMnbUa0qUKEH0p3n7pq9M4wycQmvkOxfzr4slUiorz+hkizwvh/SxIV0bTSvejyjqGkKdz0tCY0komdUY/eGXCZzCd+KAajdboXSgSdXfocM6WzltBdPo/d8UFbnA1UvXIF5fwStwWjE26j9IyJh/TTdlP0+amPEbQJHFAh00Wp5+v2mzSsL38WbEYu/unvL9sePbAzw2ItTyCaRRFBXmBQrdm4HC6gKCKBakY2dJJK4zZ8Hr7Ui9E2tiY/vKVLFoJwIiI0GXrKuW0j9dzVicx3uYl/QEWMYXuxhumI+l1nnjfptnXprXreTOh56RgQNaGWETYV3wTJsTWIrKRXmjWmz5epopZ9V2g/SI824NiGi9e+IrCdCnnS8vojvocmaOJ/PHi3NW0YyfNv4Rj9f/HBL7guOuxBq1gqDmP+X/vz/2JdKDeLvLvTjcSC0G7cTTTLoVlxRb88/02UkgiPKFxk9fShQVnRybYWw+LYE5IVtLQHhLxgKZhNo1PZv/hOvA7g73EzUjIZtdcpMBER6jOp4vjcD57FnA71le+5bvilZ306GDiRFV1tEi+1uahW/0NUsZhR/0js8RIu4rfHleWkUQA88V31CwQjmlQC1laSeGHfeK5j0UPe5HZmjzOyzCOWQ4LCKPMKjDNWJRWoTSzBtdkTY4HctWrjasBJC7izged80zZbr+9RafCaBo1+30+s/GQOu/4EmeNQQvYBJJr9q+wnhoEa8zWNh5anAJCaO2oQnPkkroN53Q6M5tUM6JGaTmZAMb0cJqIez5XWLQWXc+4QtsUY+HmLwXvzhp+RF28C0Lj8fka9sAAFmTjp/ezsMI6WioP2wd3dRZJy9eWDvMDImPe6c1SSZI0vlJwYP8IzHtcQ/oWYemLOuQ0LMVEe1VMkGhF8LV9MSwy5bQsjC7Ambs53mYhTaxmBjJ0J0xphu4mkn/AncbJbVgVAia/UHQ/x+2IeMftUVIUXxy49FPpV6mvZHd7xXTRWvkzaN8FMmfa0x+PUBh3xJlurg/2Cr5K/Fk49Y+zWtCn6xrhGVi7uFPMflLqeV1k8d+qabkVOHWvDKni09/fLYT1BvtmQu1qC4RmIlIp0supkv/K5MklQCD4r9OIK67tRGYPmyNq/e08lFoyFGWFtjBimhykK+e3qZPWRPlhSb2atRgGeJXwAJe7VPfaTy2HNH/iTuFy3F+snD4NIrsaluR1ZrI0K2lV45oppZvD7deMwsVZVjfRmNNb4fhETnUbjoEwT7dz1g4LGa8Ineq+4oPg1QjshBuWiHOP6w1FGJ2OwDHK2b009W30yLXw0PBy6T34mpxqeV5RSYZUTtgW51o9RsHqzlR/DpVe47kroP1Q9eDu26kcugf8Lhiol3Dt3DjidzGsqdpetPUEHGvAX8K3BZvTYMRJCDHsoeC/R0z96ewU4ajjRgXCRadiuCVOc1UfQNwXk7ItaVEONfZpA7OaXVii7ASmp7u2iYtC2AS2tFJnmCP+PE8CvAlNTyCZKPJSkxuuL9jLi3+7YsbH9d1KkxDowMTUdxpYZ3NGencjoDBsjX0qiehtYxGHxyNzRchqMgIZNQKIbv3bZRmcUCaEEQskWt4JADnY4f2zt0tm8kzKmvtCLB+agtb9GSlS1BnjEea6roeyXG3HjgjVa2SiTLvdbx+fYPuHRQ08j9RSZ0GiPfvM1NuFItwAuoiDQHrtsIaLmxmfQwUqBLwCnGXwYQtU61gt+TrmGn2/6onoNAJrCq0tsDQLcMAOJsNxlPeikAdbgfCx1xFnzjnRzQVsKCmngzfYm5+HPSKNwmSeiBJkX8OwtACN3UBbnkCz+4CaBgcq9oHYRTkUFhG40cK4K6wVsNNQCAVpz2osPjoG80DKkq9XujZDLxYFdpDP4ZS4KW8HIi0O+fZZHv+JWJEqemlNcxyMKg721agCrq4d6RXEcHQ/C2i3VinoOqngxxvkvdxefeDDvkhYlKr6sQ1aLXOJF14rDxNbnxuwR0XsOMV28/nJjIFrh+ZrIl4fOc/5XltXoLDc6Z4GkWtFo/VjhPnjFsQf7r1sECLp+EIIa3FvFTl344kcwmEm8YKmRIInz7PBfCH9Cg3dWsJ+VubqyNWLvx49Gd7W54vOZL2NNzwD2wy1CgI7lfRZ2xe1qHNMSxd5SkPy+lAp5jOInOgUMNHJB/6viUBbUjyTdYnnOHy1UVR0v6omgyseP0Bv9xqWgAoqFfUF4rDGD5UPYVoO42FjJ6NpTFkH9xejSszBlq3pOh4ONyhgEGtGsUT0+mG9QIYXDtMF3GZkRZm1N5q9jw1l+PLQxalbAVbXdvTuE48D64+8/KqoOiFD3dYLoix/mHRksR/CqNP21j25oQvQg9DxW0Qv1uh4Q15ft/l26ttD087aneYB2+0T5bDX+rsWLaEvHZ+7i22s2LuiHEy/Y83zISPDrIGLIPpBo9JJ/3IUWJaEo/xsPjHcMs2Ahf/lqLnPwQTS1v+9mqYTWYnjKQw1yl1Lr3D3n9riAoZ56jcY89YReK+P+MUdDhumiZUmaurobT4b98pHcVSvsHsFoQw7T9P2wuMDmPhYkNp/PHN62V7+qgQ9PVn3c7CzXUuM5VCwPYwvDY8zhDxK63cSS6hjny03l2tdV6Tuy9G8RQIEUXOnb+QQwwGhiHZMMO3oqJv6KUwNlw7+/E+hZwi8udoMTkCq8+S0i603lMjUWhhrOGAkbeQGf5bgi9BuOy5jl7imIxJqniw2cxhYyi8zh4Dp8x/72RpZ4nuihRH3L4BI5pt08xQsHREubYFDvQV55yMOMT2oLIN5v4RHYsPb0e9RzRKNLsZkuonYFqK6rWXO7fLrKDXG60UEPC75N+H9Ky18PE0ri6QBhwocwQJiB8JDiB44n3s40kc//aHN/Cln1k5OdD3aT/xppUwGfPXptBQtlGqZFpl+xHD++/Oa3ItocZ1Qt3s552KfHLZ3LCSTzETjx6IiqKgwXAhVt7GqiWeq9UHB9vNMJ98wQTGZAw05YM3ACcvNrH7fwe1X11YAO0f+aCYlL4UqMRrS8y23YoFVDJkVjFyUuP8VLXHGNsKHlVEdEJPt3BsIdQHxDh/df2CJCOFZiOZqEKFiA0M30tLA2zZ2AGRqdgR2HRQ3M0/989YjN7W43sUvTgJZwj6u/MybFm7Uhj3vegJgZ/EyB1MdYH7mg+eLCvWlvFnX5wCBkmufnPFg2Z2NXHkZvN+0r6DRabxCQe+EhticqktAYPbuxwWb1/+VYrsUhVPjzlfF5fwdm0MpUJmjBIE4y4iNUllZ/CS429HOt5jUT1reuunTfJK2tFgcytrBdmLRFl2MAodjop2EKuimhPtDZwyq+SHO6I+8LiNhjp+pKQfYXolqYa4Xe+/9+b/Vh+VIkz3xeQGQfRTybwixfsLCyPSq6akC6sAH1Oh3ZNnLWYFKhoXK//jlmObno5uVkpqEvTltb8mZQVYP4iQh60s0elsmOvYhiU/7BlrF5gWHPS0uFHASzQuTNx8UZ22K4VoWrmaT7N6zs5E9VHKOKXQUxIkRW4HolcDNFQO8Q+3meO0KHiqVuPD3yaqdtGNZZ74QrlYLOb0ZlTklKUXceVOvWi7hLxOdVOiVdJ3AvSbi8Kgsi8YX77TM19EY/7ODF5sAM2yqxE5CZV+cQo4npqhf3oFQLwNjrhKGPTlM5QIU0bVRUDpPy+5WdzVf7i229eeQ/V9UDuODqrK80jZCUCOcA2425+yDjjXRkicONnJgi9WCRSMHOKIH0du0ZH0aksBp115wDtvZA7ih2eHDTJQCwbGAgXtv2p3IgF3YAgq7FYXmqyRnBdTIpP/fBRAqjUdFZh1Q4d4kKPJFgKFwdO9gVxFM+IAN+Sk9fq/ilk4WKhWHZOpXn9mGKnfu1HSOUjzjBLOmsIC2X0/8kztWkM39xSzra8vCzCq80XzUDiDpRmqH6jN6llSEbQUbmK3cJZB6KiFSOiUi9ps7uiAMNUS8U6d674ZSgiu0p0gBnv+5o7DqXexL+lkHJOMgPF/gaqJ+tL4BPdSZc24p4jDQ8cdOF6Ny9stpepP1TUttqA5dtDL9v3rjtWWxEwtjZZzg8Ct903OU1CAdN3mPSS8PfBQOmBSHxglnsG1kmSqeG6xhu6QW6N6z+PvEYOznkTseC1d0Mut0pE0BFsAQvKH6oeQ6Qm422qvPNNGnbxpRiPR1oSa8SNj4SecQ1TjnPTAhVe3fDtjg8AVqMOknhV09KyD5xSFPLN8jQlUbD2EFE3u5XtvFKQRnkMRfWk+EXGmvlZEFlSKrIZ3G5U5xd3Oa88x9jt6XUnqWQfgZ+aEGInEm0A3ADjokc4ycnXP9VRQeqx7cfFxHeIR8bNpIsl8GHOEIaFVBZZOu2Kp17f1lwogvqKMOMpQ6HG4qMCt3qFy2GLPNio=
encryptionsalt: v1:KA6NQnHbwmQ=:v1:7Z+LyTlcDyM0TkIy:fDhInr6DyF0Txzlkurhe2sQKHJ3VPQ==
