"""Accepts orders, and writes their invoices in the background."""

from pathlib import Path

from django.http import HttpRequest, JsonResponse
from django.urls import path
from django_tasks import task

INVOICES = Path("invoices.txt")


@task()
def write_invoice(order: int) -> None:
    with INVOICES.open("a") as file:
        print(order, file=file)


def order(request: HttpRequest, number: int) -> JsonResponse:
    if request.method == "POST":
        write_invoice.enqueue(number)
        return JsonResponse({})
    invoices = INVOICES.read_text().split() if INVOICES.exists() else []
    return JsonResponse({"invoices": invoices.count(str(number))})


urlpatterns = [path("orders/<int:number>", order)]
