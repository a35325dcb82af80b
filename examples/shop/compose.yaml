x-shop: &shop
  build: .
  image: shop
  environment:
    DATABASE_URL: postgres://postgres:${PASSWORD:-example}@db/postgres
  depends_on:
    db:
      condition: service_healthy
  restart: always

services:
  db:
    image: postgres:15
    environment:
      POSTGRES_PASSWORD: ${PASSWORD:-example}
    volumes:
      - data:/var/lib/postgresql/data
      - ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    healthcheck:
      test: pg_isready --username postgres
      interval: 2s
    restart: always
  web:
    <<: *shop
    command: web
    ports:
      - 127.0.0.1:8000:8000
  worker:
    <<: *shop
    command: worker

volumes:
  data:
