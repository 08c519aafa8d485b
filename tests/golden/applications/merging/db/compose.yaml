services:
  db:
    image: db
    environment: ["WHO=${WHO}", ONLY]
    volumes: ["./data:/data", "../two:/two"]
