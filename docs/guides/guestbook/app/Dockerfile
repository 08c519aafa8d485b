FROM python:3.15-slim
WORKDIR /app
COPY requirements.txt .
RUN pip install --no-cache-dir -r requirements.txt
COPY --chown=nobody . .
USER nobody
CMD ["gunicorn", "--preload", "--bind=:8000", "--workers=2", "web:app"]
