"""As in the public image, the password reaches the program unchanged."""

import os

ADMIN_PASSWORD = os.environ["ADMIN_PASSWORD"]
SECRET_KEY = os.environ["SECRET_KEY"]
SQLALCHEMY_DATABASE_URI = "sqlite:////database/ihatemoney.db"
ACTIVATE_ADMIN_DASHBOARD = os.environ.get("ACTIVATE_ADMIN_DASHBOARD", "False") == "True"
ACTIVATE_DEMO_PROJECT = os.environ.get("ACTIVATE_DEMO_PROJECT", "True") == "True"
ALLOW_PUBLIC_PROJECT_CREATION = os.environ.get("ALLOW_PUBLIC_PROJECT_CREATION", "True") == "True"
