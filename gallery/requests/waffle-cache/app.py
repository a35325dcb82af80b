"""Turns feature switches on, and reports their state. Like Django's admin, it saves a switch in a transaction."""

import django
from django.conf import settings
from django.core.management import execute_from_command_line
from django.db import transaction
from django.http import HttpRequest, JsonResponse
from django.urls import path

settings.configure(
    ALLOWED_HOSTS=["web"],
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": "redis://cache"}},
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "USER": "postgres", "NAME": "postgres"}},
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "waffle"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
)
django.setup()

from waffle import switch_is_active
from waffle.models import Switch


def feature(request: HttpRequest, name: str) -> JsonResponse:
    if request.method == "PUT":
        with transaction.atomic():
            Switch.objects.update_or_create(name=name, defaults={"active": True})
        return JsonResponse({})
    return JsonResponse({"active": switch_is_active(name)})


urlpatterns = [path("features/<name>", feature)]
execute_from_command_line()
