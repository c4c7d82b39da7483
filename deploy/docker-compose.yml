# Three nodes, each both broker and controller. Run from the root of the repository:
#
#   docker compose -f deploy/docker-compose.yml up -d --build --wait
#   docker compose -f deploy/docker-compose.yml exec node1 tidemark cluster info
#
# The console is at http://127.0.0.1:9293/, and on the ports 9393 and 9493 for the other brokers.
#
# Clients on this machine connect to 127.0.0.1:19290, 19390 or 19490, clients in the network `tidemark` to node1:9290. The two listeners
# advertise different addresses, so that each client gets addresses that it can reach. Kafka clients connect to 127.0.0.1:9092 on this machine
# and to node1:9092 in the network. The client ports serve gRPC and HTTP: docs/guides/http.md.
#
#   --profile watch    Prometheus on 127.0.0.1:9090, Grafana on 127.0.0.1:3000
#   --profile scale    a fourth node, which is only a broker
#   --profile tiered   an S3 store (SeaweedFS) for tiered topics and backups; first put STORE_URL=s3://tidemark into deploy/.env
#   --profile outbox   two relays for the outbox in your PostgreSQL database; first put OUTBOX_DATABASE_URL=... into deploy/.env
#
# Ports are bound to 127.0.0.1, because anyone who can connect can administer the cluster. For a cluster with TLS, authentication and
# ACLs, see docs/operations/production.md.
name: tidemark

x-node: &node
  image: ${TIDEMARK_IMAGE:-tidemark:local}
  restart: unless-stopped
  # Longer than controlled.shutdown.timeout.ms, so that a node can hand over its leaderships.
  stop_grace_period: 45s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  # A node sizes its heap and its buffers by this limit: docs/operations/memory.md.
  mem_limit: ${TIDEMARK_MEMORY:-1g}
  cpus: ${TIDEMARK_CPUS:-2}
  pids_limit: 200
  networks: [tidemark]
  logging: &logging
    driver: json-file
    options: { max-size: 10m, max-file: '3' }

x-settings: &settings
  TIDEMARK_CLUSTER_ID: ${TIDEMARK_CLUSTER:-tidemark-compose}
  TIDEMARK_CONTROLLER_QUORUM_VOTERS: 1@node1:9291,2@node2:9291,3@node3:9291
  # The store of the profile `tiered`. With a URL, the brokers back up the cluster there, and warn if they cannot.
  TIDEMARK_REMOTE_LOG_STORAGE_URL: ${STORE_URL:-}
  # Encrypts the passwords of users in these backups. At least 16 characters.
  TIDEMARK_REMOTE_BACKUP_SECRET: ${BACKUP_SECRET:-}
  TIDEMARK_REMOTE_LOG_STORAGE_S3_ENDPOINT: http://store:8333
  TIDEMARK_REMOTE_LOG_STORAGE_S3_ACCESS_KEY_ID: &store-key tidemark
  TIDEMARK_REMOTE_LOG_STORAGE_S3_SECRET_ACCESS_KEY: &store-secret ${STORE_SECRET:-only-for-trials}
  # The HTTP API on the client ports, and the web pages that may use it, such as HTTP_ORIGINS=http://localhost:5173. These two have the
  # prefix KAFKA_ so that this file still works with an image of 0.1.0, which ignores such variables and refuses unknown TIDEMARK_ ones.
  KAFKA_CLIENT_HTTP_ENABLE: ${HTTP_API:-true}
  KAFKA_CLIENT_HTTP_ALLOWED_ORIGINS: ${HTTP_ORIGINS:-}
  # For commands run with `exec`.
  TIDEMARK_BROKERS: node1:9290,node2:9290,node3:9290

services:
  node1:
    <<: *node
    build:
      context: ..
      dockerfile: deploy/Dockerfile
      args:
        REVISION: ${TIDEMARK_REVISION:-unknown}
    hostname: node1
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 1
      TIDEMARK_LISTENERS: CLIENT://0.0.0.0:9290,CLIENT_HOST://0.0.0.0:19290,KAFKA://0.0.0.0:9092,KAFKA_HOST://0.0.0.0:19092,PEER://0.0.0.0:9291,HTTP://0.0.0.0:9292,CONSOLE://0.0.0.0:9293
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://node1:9290,CLIENT_HOST://127.0.0.1:${TIDEMARK_PORT_1:-19290},KAFKA://node1:9092,KAFKA_HOST://127.0.0.1:${TIDEMARK_KAFKA_PORT_1:-9092},PEER://node1:9291,HTTP://node1:9292,CONSOLE://127.0.0.1:${TIDEMARK_CONSOLE_PORT_1:-9293}
    ports:
      [
        '127.0.0.1:${TIDEMARK_PORT_1:-19290}:19290',
        '127.0.0.1:${TIDEMARK_HTTP_PORT_1:-19292}:9292',
        '127.0.0.1:${TIDEMARK_KAFKA_PORT_1:-9092}:19092',
        '127.0.0.1:${TIDEMARK_CONSOLE_PORT_1:-9293}:9293',
      ]
    volumes: [node1:/var/lib/tidemark]

  node2:
    <<: *node
    hostname: node2
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 2
      TIDEMARK_LISTENERS: CLIENT://0.0.0.0:9290,CLIENT_HOST://0.0.0.0:19290,KAFKA://0.0.0.0:9092,KAFKA_HOST://0.0.0.0:19092,PEER://0.0.0.0:9291,HTTP://0.0.0.0:9292,CONSOLE://0.0.0.0:9293
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://node2:9290,CLIENT_HOST://127.0.0.1:${TIDEMARK_PORT_2:-19390},KAFKA://node2:9092,KAFKA_HOST://127.0.0.1:${TIDEMARK_KAFKA_PORT_2:-9093},PEER://node2:9291,HTTP://node2:9292,CONSOLE://127.0.0.1:${TIDEMARK_CONSOLE_PORT_2:-9393}
    ports:
      [
        '127.0.0.1:${TIDEMARK_PORT_2:-19390}:19290',
        '127.0.0.1:${TIDEMARK_HTTP_PORT_2:-19392}:9292',
        '127.0.0.1:${TIDEMARK_KAFKA_PORT_2:-9093}:19092',
        '127.0.0.1:${TIDEMARK_CONSOLE_PORT_2:-9393}:9293',
      ]
    volumes: [node2:/var/lib/tidemark]

  node3:
    <<: *node
    hostname: node3
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 3
      TIDEMARK_LISTENERS: CLIENT://0.0.0.0:9290,CLIENT_HOST://0.0.0.0:19290,KAFKA://0.0.0.0:9092,KAFKA_HOST://0.0.0.0:19092,PEER://0.0.0.0:9291,HTTP://0.0.0.0:9292,CONSOLE://0.0.0.0:9293
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://node3:9290,CLIENT_HOST://127.0.0.1:${TIDEMARK_PORT_3:-19490},KAFKA://node3:9092,KAFKA_HOST://127.0.0.1:${TIDEMARK_KAFKA_PORT_3:-9094},PEER://node3:9291,HTTP://node3:9292,CONSOLE://127.0.0.1:${TIDEMARK_CONSOLE_PORT_3:-9493}
    ports:
      [
        '127.0.0.1:${TIDEMARK_PORT_3:-19490}:19290',
        '127.0.0.1:${TIDEMARK_HTTP_PORT_3:-19492}:9292',
        '127.0.0.1:${TIDEMARK_KAFKA_PORT_3:-9094}:19092',
        '127.0.0.1:${TIDEMARK_CONSOLE_PORT_3:-9493}:9293',
      ]
    volumes: [node3:/var/lib/tidemark]

  node4:
    <<: *node
    profiles: [scale]
    hostname: node4
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 4
      TIDEMARK_PROCESS_ROLES: broker
      TIDEMARK_LISTENERS: CLIENT://0.0.0.0:9290,CLIENT_HOST://0.0.0.0:19290,KAFKA://0.0.0.0:9092,KAFKA_HOST://0.0.0.0:19092,PEER://0.0.0.0:9291,HTTP://0.0.0.0:9292,CONSOLE://0.0.0.0:9293
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://node4:9290,CLIENT_HOST://127.0.0.1:${TIDEMARK_PORT_4:-19590},KAFKA://node4:9092,KAFKA_HOST://127.0.0.1:${TIDEMARK_KAFKA_PORT_4:-9095},PEER://node4:9291,HTTP://node4:9292,CONSOLE://127.0.0.1:${TIDEMARK_CONSOLE_PORT_4:-9593}
    ports:
      [
        '127.0.0.1:${TIDEMARK_PORT_4:-19590}:19290',
        '127.0.0.1:${TIDEMARK_HTTP_PORT_4:-19592}:9292',
        '127.0.0.1:${TIDEMARK_KAFKA_PORT_4:-9095}:19092',
        '127.0.0.1:${TIDEMARK_CONSOLE_PORT_4:-9593}:9293',
      ]
    volumes: [node4:/var/lib/tidemark]
    depends_on:
      node1: { condition: service_healthy }

  outbox:
    <<: *node
    profiles: [outbox]
    deploy: { replicas: 2 }
    mem_limit: 512m
    command: [outbox, relay, '--listen=0.0.0.0:9292', '--keep=${OUTBOX_KEEP:-1d}']
    environment:
      DATABASE_URL: ${OUTBOX_DATABASE_URL:-}
      TIDEMARK_BROKERS: node1:9290,node2:9290,node3:9290
      READY_URL: http://127.0.0.1:9292/healthz
    extra_hosts: ['host.docker.internal:host-gateway']
    depends_on:
      node1: { condition: service_started }

  store:
    image: chrislusf/seaweedfs:4.18
    profiles: [tiered]
    restart: unless-stopped
    mem_limit: 1g
    networks: [tidemark]
    environment:
      AWS_ACCESS_KEY_ID: *store-key
      AWS_SECRET_ACCESS_KEY: *store-secret
    entrypoint: [/bin/sh, -c]
    # Creates the bucket as soon as the server runs. Only the S3 gateway listens on the network.
    command:
      - |
        until wget -q -O /dev/null http://127.0.0.1:8888/buckets/tidemark/; do
          sleep 1
          echo 's3.bucket.create -name tidemark' | weed shell -master=127.0.0.1:9333 -filer=127.0.0.1:8888
        done &
        exec weed server -dir=/data -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=256 \
          -volume.max=0 -s3 -s3.ip.bind=0.0.0.0 -s3.port.iceberg=0
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:8888/buckets/tidemark/ && wget -q -O /dev/null http://127.0.0.1:8333/healthz
      interval: 5s
      start_period: 2m
    volumes: [store:/data]
    logging: *logging

  prometheus:
    image: prom/prometheus:v3.5.0
    profiles: [watch]
    restart: unless-stopped
    mem_limit: 512m
    networks: [tidemark]
    ports: ['127.0.0.1:${PROMETHEUS_PORT:-9090}:9090']
    volumes:
      - ./prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
    logging: *logging

  grafana:
    image: grafana/grafana:12.1.1
    profiles: [watch]
    restart: unless-stopped
    mem_limit: 512m
    networks: [tidemark]
    ports: ['127.0.0.1:${GRAFANA_PORT:-3000}:3000']
    environment:
      # Grafana can only be reached from this machine. Set a password before you change this.
      GF_AUTH_ANONYMOUS_ENABLED: 'true'
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/tidemark.json
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/etc/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    depends_on: [prometheus]
    logging: *logging

networks:
  tidemark:

volumes:
  node1:
  node2:
  node3:
  node4:
  store:
  prometheus:
  grafana:
