# A small stack for faults: it starts in moments, and its data must outlive each of them.
services:
  web:
    image: docker.io/juangonzalout/go-coffeeshop-product:latest
    deploy: {replicas: 2}

  keeper:
    image: docker.io/juangonzalout/go-coffeeshop-product:latest
    volumes: ["data:/data"]
    deploy:
      placement:
        constraints: ["node.labels.storage == true"]

volumes:
  data:
