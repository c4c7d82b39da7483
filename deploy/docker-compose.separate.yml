# Three controllers and three brokers on separate nodes. Use this if brokers are added and removed often, or if their load must not delay
# metadata changes.
#
#   docker compose -f deploy/docker-compose.separate.yml up -d --build --wait
#
# The console is at http://127.0.0.1:9293/, and on the ports 9393 and 9493 for the other brokers.
#
# Clients on this machine connect to 127.0.0.1:19290, 19390 or 19490, clients in the network `tidemark` to broker4:9290. Kafka
# clients connect to 127.0.0.1:9092 on this machine and to broker4:9092 in the network. Controllers store
# no partitions and need little memory. They accept quorum and admin commands at controller1:9290.
name: tidemark-separate

x-node: &node
  image: ${TIDEMARK_IMAGE:-tidemark:local}
  restart: unless-stopped
  # Longer than controlled.shutdown.timeout.ms, so that a broker can hand over its leaderships.
  stop_grace_period: 45s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  pids_limit: 200
  networks: [tidemark]
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: '3' }

x-controller: &controller
  mem_limit: ${TIDEMARK_CONTROLLER_MEMORY:-512m}
  cpus: ${TIDEMARK_CONTROLLER_CPUS:-1}

x-broker: &broker
  mem_limit: ${TIDEMARK_MEMORY:-1g}
  cpus: ${TIDEMARK_CPUS:-2}

x-settings: &settings
  TIDEMARK_CLUSTER_ID: ${TIDEMARK_CLUSTER:-tidemark-separate}
  TIDEMARK_CONTROLLER_QUORUM_VOTERS: 1@controller1:9291,2@controller2:9291,3@controller3:9291
  # For commands run with `exec`. Brokers forward requests to the active controller if necessary.
  TIDEMARK_BROKERS: broker4:9290,broker5:9290,broker6:9290

services:
  controller1:
    <<: [*node, *controller]
    build:
      context: ..
      dockerfile: deploy/Dockerfile
      args:
        REVISION: ${TIDEMARK_REVISION:-unknown}
    hostname: controller1
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 1
      TIDEMARK_PROCESS_ROLES: controller
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://controller1:9290,PEER://controller1:9291,HTTP://controller1:9292
    volumes: [controller1:/var/lib/tidemark]

  controller2:
    <<: [*node, *controller]
    hostname: controller2
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 2
      TIDEMARK_PROCESS_ROLES: controller
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://controller2:9290,PEER://controller2:9291,HTTP://controller2:9292
    volumes: [controller2:/var/lib/tidemark]

  controller3:
    <<: [*node, *controller]
    hostname: controller3
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 3
      TIDEMARK_PROCESS_ROLES: controller
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://controller3:9290,PEER://controller3:9291,HTTP://controller3:9292
    volumes: [controller3:/var/lib/tidemark]

  broker4:
    <<: [*node, *broker]
    hostname: broker4
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 4
      TIDEMARK_PROCESS_ROLES: broker
      TIDEMARK_LISTENERS: CLIENT://0.0.0.0:9290,CLIENT_HOST://0.0.0.0:19290,KAFKA://0.0.0.0:9092,KAFKA_HOST://0.0.0.0:19092,PEER://0.0.0.0:9291,HTTP://0.0.0.0:9292,CONSOLE://0.0.0.0:9293
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://broker4:9290,CLIENT_HOST://127.0.0.1:${TIDEMARK_PORT_1:-19290},KAFKA://broker4:9092,KAFKA_HOST://127.0.0.1:${TIDEMARK_KAFKA_PORT_1:-9092},PEER://broker4:9291,HTTP://broker4:9292,CONSOLE://127.0.0.1:${TIDEMARK_CONSOLE_PORT_1:-9293}
    ports:
      [
        '127.0.0.1:${TIDEMARK_PORT_1:-19290}:19290',
        '127.0.0.1:${TIDEMARK_HTTP_PORT_1:-19292}:9292',
        '127.0.0.1:${TIDEMARK_KAFKA_PORT_1:-9092}:19092',
        '127.0.0.1:${TIDEMARK_CONSOLE_PORT_1:-9293}:9293',
      ]
    volumes: [broker4:/var/lib/tidemark]

  broker5:
    <<: [*node, *broker]
    hostname: broker5
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 5
      TIDEMARK_PROCESS_ROLES: broker
      TIDEMARK_LISTENERS: CLIENT://0.0.0.0:9290,CLIENT_HOST://0.0.0.0:19290,KAFKA://0.0.0.0:9092,KAFKA_HOST://0.0.0.0:19092,PEER://0.0.0.0:9291,HTTP://0.0.0.0:9292,CONSOLE://0.0.0.0:9293
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://broker5:9290,CLIENT_HOST://127.0.0.1:${TIDEMARK_PORT_2:-19390},KAFKA://broker5:9092,KAFKA_HOST://127.0.0.1:${TIDEMARK_KAFKA_PORT_2:-9093},PEER://broker5:9291,HTTP://broker5:9292,CONSOLE://127.0.0.1:${TIDEMARK_CONSOLE_PORT_2:-9393}
    ports:
      [
        '127.0.0.1:${TIDEMARK_PORT_2:-19390}:19290',
        '127.0.0.1:${TIDEMARK_HTTP_PORT_2:-19392}:9292',
        '127.0.0.1:${TIDEMARK_KAFKA_PORT_2:-9093}:19092',
        '127.0.0.1:${TIDEMARK_CONSOLE_PORT_2:-9393}:9293',
      ]
    volumes: [broker5:/var/lib/tidemark]

  broker6:
    <<: [*node, *broker]
    hostname: broker6
    environment:
      <<: *settings
      TIDEMARK_NODE_ID: 6
      TIDEMARK_PROCESS_ROLES: broker
      TIDEMARK_LISTENERS: CLIENT://0.0.0.0:9290,CLIENT_HOST://0.0.0.0:19290,KAFKA://0.0.0.0:9092,KAFKA_HOST://0.0.0.0:19092,PEER://0.0.0.0:9291,HTTP://0.0.0.0:9292,CONSOLE://0.0.0.0:9293
      TIDEMARK_ADVERTISED_LISTENERS: CLIENT://broker6:9290,CLIENT_HOST://127.0.0.1:${TIDEMARK_PORT_3:-19490},KAFKA://broker6:9092,KAFKA_HOST://127.0.0.1:${TIDEMARK_KAFKA_PORT_3:-9094},PEER://broker6:9291,HTTP://broker6:9292,CONSOLE://127.0.0.1:${TIDEMARK_CONSOLE_PORT_3:-9493}
    ports:
      [
        '127.0.0.1:${TIDEMARK_PORT_3:-19490}:19290',
        '127.0.0.1:${TIDEMARK_HTTP_PORT_3:-19492}:9292',
        '127.0.0.1:${TIDEMARK_KAFKA_PORT_3:-9094}:19092',
        '127.0.0.1:${TIDEMARK_CONSOLE_PORT_3:-9493}:9293',
      ]
    volumes: [broker6:/var/lib/tidemark]

networks:
  tidemark:

volumes:
  controller1:
  controller2:
  controller3:
  broker4:
  broker5:
  broker6:
