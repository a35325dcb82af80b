"""Applies the migrations of dstack's server, up to the revision that the argument names."""

import os
import sys

from alembic import command
from alembic.config import Config

os.environ["DSTACK_DATABASE_URL"] = "postgresql+asyncpg://postgres@/postgres"
os.environ["DSTACK_SERVER_DIR"] = "/tmp/dstack"

config = Config()
config.set_main_option("script_location", "dstack._internal.server:migrations")
config.set_main_option("recursive_version_locations", "true")
command.upgrade(config, sys.argv[1])
