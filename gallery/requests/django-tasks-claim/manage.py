"""Runs Django's commands for the shop, with its tasks in SQLite."""

from django.conf import settings
from django.core.management import execute_from_command_line

settings.configure(
    ALLOWED_HOSTS=["web"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}},
    INSTALLED_APPS=["django_tasks", "django_tasks.backends.database"],
    ROOT_URLCONF="shop",
    SECRET_KEY="test",
    TASKS={"default": {"BACKEND": "django_tasks.backends.database.DatabaseBackend"}},
)
execute_from_command_line()
