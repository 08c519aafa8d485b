#!/bin/sh
exec gunicorn --bind 0.0.0.0:8000 --threads 4 --timeout 120 ihatemoney.wsgi:application
