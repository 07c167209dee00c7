FROM python:3.11
RUN pip install flask psycopg2-binary
WORKDIR /app
COPY wallet.py .
