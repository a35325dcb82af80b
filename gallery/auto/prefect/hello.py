"""The work of a deployment."""
from prefect import flow, task


@task
def greet(name: str) -> str:
    return f"Good morning, {name}"


@flow
def hello() -> str:
    return greet("Ann")
