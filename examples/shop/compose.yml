# The shop, and the three nodes of deploy/docker-compose.yml. In this folder, run:
#
#   docker compose up --build
#
# Then open http://127.0.0.1:8000/. `docker compose down -v` removes the shop, the cluster and their data.
name: shop

include:
  - ../../deploy/docker-compose.yml

x-service: &service
  restart: unless-stopped
  networks: [tidemark]
  environment: &environment
    TIDEMARK_BROKERS: node1:9290,node2:9290,node3:9290
  depends_on:
    setup: { condition: service_completed_successfully }

x-database: &database
  DATABASE_URL: postgresql://shop:only-for-trials@postgres/shop

# The context is the whole repository, because Tidemark's libraries are not in the registries yet.
x-build: &build
  context: ../..
  dockerfile: examples/shop/Dockerfile

services:
  web:
    <<: *service
    build: { <<: *build, target: web }
    environment: { <<: [*environment, *database] }
    ports: ['127.0.0.1:${SHOP_PORT:-8000}:8000']

  # Moves the rows of the outbox to the cluster.
  relay:
    <<: *service
    image: ${TIDEMARK_IMAGE:-tidemark:local}
    command: [outbox, relay, '--listen=0.0.0.0:9292']
    environment:
      <<: [*environment, *database]
      READY_URL: http://127.0.0.1:9292/healthz

  billing:
    <<: *service
    build: { <<: *build, target: billing }

  mailer:
    <<: *service
    build: { <<: *build, target: mailer }
    environment:
      <<: *environment
      MAIL_URL: http://mail-provider:8025/

  mail-provider:
    <<: *service
    build: { <<: *build, target: mail-provider }
    init: true
    ports: ['127.0.0.1:${MAIL_PORT:-8025}:8025']

  postgres:
    image: postgres:17
    restart: unless-stopped
    networks: [tidemark]
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: only-for-trials }
    volumes: [postgres:/var/lib/postgresql/data]
    healthcheck:
      # Over TCP, because the server that initializes the database listens only on its socket.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=shop]
      interval: 2s
      start_period: 2m

  # Creates the outbox, the topics and the queue. It changes nothing the second time.
  setup:
    image: ${TIDEMARK_IMAGE:-tidemark:local}
    networks: [tidemark]
    environment: { <<: [*environment, *database] }
    entrypoint: [sh, -c, 'tidemark outbox install && tidemark topic apply -f /manifest.yml -y']
    volumes: [./manifest.yml:/manifest.yml:ro]
    depends_on:
      postgres: { condition: service_healthy }
      node1: { condition: service_healthy }
      node2: { condition: service_healthy }
      node3: { condition: service_healthy }

volumes:
  postgres:
