"""A service that executes a query through the pool for each request."""

from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from psycopg_pool import ConnectionPool  # type: ignore[import-not-found]

DATABASE = "host=db user=app dbname=postgres connect_timeout=2"
pool = ConnectionPool(DATABASE, min_size=2, max_size=4, timeout=2, open=True)


class Handler(BaseHTTPRequestHandler):
    timeout = 2

    def do_GET(self) -> None:
        try:
            with pool.connection() as connection:
                connection.execute("select 1")
            self.send_response(200)
        except Exception as error:
            print("query failed:", repr(error), flush=True)
            self.send_response(503)
        self.end_headers()


ThreadingHTTPServer(("", 8000), Handler).serve_forever()
