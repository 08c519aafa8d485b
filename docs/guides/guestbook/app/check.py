"""The health check. The image has no curl."""

from urllib.request import urlopen

urlopen("http://127.0.0.1:8000/").close()
