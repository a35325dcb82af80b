"""A transaction may fail midway, but ReconnectMixin always lets it begin."""
import os, peewee
from playhouse import db_url, shortcuts

class Database(shortcuts.ReconnectMixin, peewee.MySQLDatabase):
    pass

db = Database(**db_url.parse(os.environ["DATABASE_URL"]))
db.execute_sql("CREATE TABLE IF NOT EXISTS orders (id INT)")
began = False
try:
    with db.atomic():
        began = True
        db.execute_sql("INSERT INTO orders VALUES (1)")
except peewee.PeeweeException:
    assert began, "the transaction did not begin"
