import os
from bugsink.settings.default import *
SECRET_KEY = "only-for-this-test-0123456789-abcdefghijklmnopqrstuvwxyz"
DATABASES["default"] = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "postgres", "HOST": os.getenv("PGHOST", "db")}
SNAPPEA = {"TASK_ALWAYS_EAGER": True}
BUGSINK = {"BASE_URL": "http://app:8000", "PHONEHOME": False}
