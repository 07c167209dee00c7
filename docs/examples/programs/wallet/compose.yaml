services:
  db:
    image: postgres:15
    environment:
      POSTGRES_HOST_AUTH_METHOD: trust
    healthcheck:
      test: [CMD, pg_isready, -h, localhost]
      interval: 5s
  api:
    image: wallet
    build: .
    command: python3 wallet.py
    restart: always
    environment:
      DATABASE_URL: postgres://postgres@db/postgres
    volumes: ["./wallet.py:/app/wallet.py"]
    ports: ["8000:8000"]
    depends_on:
      db: { condition: service_healthy }
