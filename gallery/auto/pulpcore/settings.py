import os
SECRET_KEY = "only-for-this-simulated-test"
DB_ENCRYPTION_KEY = os.environ.get("KEY_FILE", "/db.key")
CONTENT_ORIGIN = "http://content:24816"
ANALYTICS = False
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "postgres", "HOST": os.environ.get("PGHOST", "db")}}
WORKING_DIRECTORY = FILE_UPLOAD_TEMP_DIR = "/tmp"
# Machines share no disk, so the artifacts are in S3, as in Pulp's storage guide
MEDIA_ROOT = ""
STORAGES = {
    "default": {"BACKEND": "storages.backends.s3.S3Storage", "OPTIONS": {
        "endpoint_url": "http://s3:9000", "bucket_name": "pulp", "addressing_style": "path",
        "region_name": "us-east-1", "access_key": "minioadmin", "secret_key": "minioadmin"}},
    "staticfiles": {"BACKEND": "django.contrib.staticfiles.storage.StaticFilesStorage"},
}
# Each request checks the password, and the default hasher takes a real half second for that
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
