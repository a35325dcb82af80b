"""Manages a project that has only Django's own sessions. With CONTROL=1, the whole command runs in one transaction."""

import os
from contextlib import nullcontext

from django.conf import settings
from django.core.management import execute_from_command_line
from django.db import transaction

settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "USER": "postgres", "NAME": "postgres"}},
    INSTALLED_APPS=["django.contrib.sessions"],
)

with transaction.atomic() if os.environ["CONTROL"] == "1" else nullcontext():
    execute_from_command_line()
