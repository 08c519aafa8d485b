# Debian's Go is too old for stacks/shop. So cloudlet/simulator/images/compiling.py puts this computer's Go beside
# this file, and the certificates with which this computer downloads Go modules.
ARG BASE
FROM $BASE
COPY root /
ENV PATH=/usr/local/go/bin:/usr/bin:/bin GOTOOLCHAIN=local
LABEL cloudlet.lab.stand-in="this computer's Go for docker.io/library/golang"
