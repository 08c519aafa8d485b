"""The guestbook's web API."""

import socket
import tomllib
from pathlib import Path

from flask import Flask, request
from tasks import query

app = Flask(__name__)
settings = tomllib.loads(Path("/settings/web.toml").read_text(encoding="utf-8"))


@app.get("/")
def read() -> dict:
    """Returns the newest entries."""
    entries = query("SELECT text, words FROM entries ORDER BY id DESC LIMIT 20")
    return {"title": settings["title"], "entries": entries, "replica": socket.gethostname()}


@app.post("/")
def sign() -> dict:
    """Adds an entry."""
    query("INSERT INTO entries (text) VALUES (:text)", text=request.form["text"])
    return {"replica": socket.gethostname()}
