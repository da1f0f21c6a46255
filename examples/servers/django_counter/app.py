"""A Django counter in SQLite. ``python app.py`` creates the database, and gunicorn serves it."""

import os
from contextlib import nullcontext

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection, models, transaction
from django.http import HttpResponse
from django.urls import path

DATABASE = {
    "ENGINE": "django.db.backends.sqlite3",
    "NAME": "db.sqlite3",
    "OPTIONS": {
        # With FULL, a power loss can undo a commit: the journal's deletion is not synced.
        "init_command": "PRAGMA synchronous=EXTRA",
        "transaction_mode": "IMMEDIATE",  # a transaction takes the write lock before it reads
    },
}
settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], DATABASES={"default": DATABASE})
application = get_wsgi_application()


class Counter(models.Model):
    value = models.IntegerField(default=0)

    class Meta:
        app_label = "shop"


def add(request, amount):
    with transaction.atomic() if os.environ.get("ATOMIC") else nullcontext():
        counter = Counter.objects.get()
        counter.value += amount
        counter.save()
    return HttpResponse()


def read(request):
    return HttpResponse(str(Counter.objects.get().value))


urlpatterns = [path("add/<int:amount>", add), path("read", read)]

if __name__ == "__main__":
    with connection.schema_editor() as editor:
        editor.create_model(Counter)
    Counter.objects.create()
