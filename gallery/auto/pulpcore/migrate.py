import os
os.environ.update(PULP_SETTINGS=os.path.abspath("settings.py"), KEY_FILE=os.path.abspath("db.key"),
                  DJANGO_SETTINGS_MODULE="pulpcore.app.settings")
import django
from django.core.management import call_command
django.setup()
call_command("migrate", interactive=False)
call_command("reset-admin-password", password="password")
