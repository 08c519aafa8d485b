# yaml-language-server: $schema=docs/Pulumi.schema.json
# The simulated lab on your computer. Its secrets are encrypted with lab/passphrase, which anyone
# can read. So they protect nothing; do not use them elsewhere.
config:
  # Each phone is a container. SSH reaches it through a port of your computer.
  cloudlet:phones:
    phone-1: {address: 10.213.1.11, role: manager, ssh: {host: 127.0.0.1, port: 2201}}
    phone-2: {address: 10.213.1.12, role: manager, ssh: {host: 127.0.0.1, port: 2202}}
    phone-3: {address: 10.213.1.13, role: manager, ssh: {host: 127.0.0.1, port: 2203}}
    phone-4:
      address: 10.213.1.14
      role: worker
      ssh: {host: 127.0.0.1, port: 2204}
      labels: {storage: "true"} # the database's volume stays on this phone
  cloudlet:ssh: {user: cloudlet, privateKeyFile: .cloudlet/labs/dev/id_ed25519, allowPasswords: cable}
  cloudlet:wifi: {ssid: cloudlet, forget: [ut-public]}
  cloudlet:stacks:
    portainer: {file: stacks/portainer.yml}
    go_coffee: {file: stacks/go_coffee.yml}
  # Not mesh: a container uses your computer's kernel, which may lack ip_vs.
  cloudlet:routing: host
  cloudlet:entryAddress: 127.0.0.1
  # All simulated phones share one disk, so backups on each other would protect nothing.
  cloudlet:backup: false
  cloudlet:engine: {registryMirror: "http://10.213.1.2:5000"}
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
