"""Stands in for the API of a supplier."""

from flask import Flask

app = Flask(__name__)


@app.get("/prices/<name>")
def price(name: str) -> tuple[dict, dict]:
    return {"name": name, "price": 10}, {"Cache-Control": "max-age=60"}
