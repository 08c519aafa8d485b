# "I hate money" from PyPI. The test puts one release with its libraries into packages/.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends python3 >/dev/null \
    && rm -rf /var/lib/apt/lists/*
COPY ihatemoney.cfg /etc/ihatemoney/
COPY packages /packages
ENV PYTHONPATH=/packages
CMD ["python3", "-m", "gunicorn", "--bind", "0.0.0.0:8000", "ihatemoney.wsgi:application"]
