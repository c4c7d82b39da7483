# Scrapes the nodes of docker-compose.yml. For other deployments, list the HTTP listeners of all nodes, including controllers.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: tidemark
    static_configs:
      - targets: ['node1:9292', 'node2:9292', 'node3:9292']
    # The fourth node of `--profile scale` and the nodes of docker-compose.separate.yml, discovered through DNS when they exist.
    dns_sd_configs:
      - names: [node4, controller1, controller2, controller3, broker4, broker5, broker6]
        type: A
        port: 9292
        refresh_interval: 15s
  # The relays of `--profile outbox`.
  - job_name: tidemark-outbox
    dns_sd_configs:
      - names: [outbox]
        type: A
        port: 9292
        refresh_interval: 15s
