"""As in the public image, the password reaches the program unchanged."""

import os

ADMIN_PASSWORD = os.environ["ADMIN_PASSWORD"]
SECRET_KEY = os.environ["SECRET_KEY"]
SQLALCHEMY_DATABASE_URI = "sqlite:////database/ihatemoney.db"
