"""An application with one task and the default settings."""

from celery import Celery

app = Celery("tasks", broker="redis://redis", backend="redis://redis")


@app.task
def add(left: int, right: int) -> int:
    return left + right
