# "I hate money" from PyPI. The test puts one release with its libraries into packages/, and gives
# an image with Python as the base.
ARG BASE
FROM ${BASE}
COPY ihatemoney.cfg /etc/ihatemoney/
COPY packages /packages
ENV PYTHONPATH=/packages
CMD ["python3", "-m", "gunicorn", "--bind", "0.0.0.0:8000", "ihatemoney.wsgi:application"]
