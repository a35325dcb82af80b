"""Shows the prices of a supplier, and caches them in files for a minute."""

import hishel
from flask import Flask

app = Flask(__name__)
client = hishel.CacheClient(storage=hishel.FileStorage(ttl=60))


@app.get("/products/<name>")
def product(name: str) -> dict:
    return client.get(f"http://supplier:8000/prices/{name}").json()
