config:
  cloudlet:phones:
    phone-1:
      address: 10.213.93.11
      role: manager
      ssh:
        host: 127.0.0.93
        port: 2201
      labels: {}
  cloudlet:ssh:
    user: cloudlet
    privateKeyFile: @FOLDER@/key
  cloudlet:wifi:
    ssid: cloudlet
    forget:
    - ut-public
  cloudlet:stacks:
    page:
      file: @FOLDER@/page.yml
    notes:
      compose: @FOLDER@/notes.yml
  cloudlet:routing: host
  cloudlet:entryAddress: 127.0.0.93
  cloudlet:engine:
    registryMirror: http://10.213.93.2:5000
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
encryptionsalt: v1:KA6NQnHbwmQ=:v1:7Z+LyTlcDyM0TkIy:fDhInr6DyF0Txzlkurhe2sQKHJ3VPQ==
