ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends nginx && rm -rf /var/lib/apt/lists/*
COPY nginx.conf /etc/nginx/
CMD ["nginx"]
