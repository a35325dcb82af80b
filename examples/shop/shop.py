"""A web service that accepts orders, and a worker that ships them. docs/deployment.md finds its defect."""

import os
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import psycopg2

database = psycopg2.connect(os.environ["DATABASE_URL"])


class Orders(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        try:
            with database, database.cursor() as sql:
                sql.execute("INSERT INTO orders DEFAULT VALUES RETURNING id")
                (order,) = sql.fetchone()
                sql.execute("INSERT INTO jobs VALUES (%s)", [order])
        except psycopg2.Error as error:
            sys.exit(str(error))  # The next start connects again.
        self.send_response(201)
        self.end_headers()
        self.wfile.write(b'{"id": %d}' % order)


def ship_orders() -> None:
    with database, database.cursor() as sql:
        sql.execute("DELETE FROM jobs RETURNING order_id")
        orders = sql.fetchall()
        database.commit()  # The defect: the jobs are gone before they are done.
        for order in orders:
            time.sleep(0.2)  # Prints the label.
            sql.execute("INSERT INTO shipments VALUES (%s)", order)


if sys.argv[1] == "web":
    HTTPServer(("", 8000), Orders).serve_forever()
while True:
    ship_orders()
    time.sleep(0.5)
