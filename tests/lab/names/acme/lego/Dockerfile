# Stands in for goacme/lego where it cannot be pulled. tests/support/lab/acme.py compiles the program.
FROM scratch
COPY lego /
ENTRYPOINT ["/lego"]
