#!/usr/bin/env bash
# Restarts the nodes of a compose project one at a time with the image and settings in the compose file. It restarts a node only when no
# writes are rejected without it. `docker compose up -d` alone would recreate all nodes at once.
#
#   deploy/rolling-update.sh [SERVICE...]      default: node1 node2 node3
#
# COMPOSE_FILE and COMPOSE_PROJECT_NAME work as in docker compose. If a node does not become healthy, the script ends and leaves the
# remaining nodes unchanged.
set -euo pipefail
export COMPOSE_FILE=${COMPOSE_FILE:-$(dirname "$0")/docker-compose.yml}
nodes=("$@")
[ ${#nodes[@]} -gt 0 ] || nodes=(node1 node2 node3)

for node in "${nodes[@]}"; do
  id=$(docker compose exec -T "$node" printenv TIDEMARK_NODE_ID)
  echo "$node: waiting until it can be restarted"
  docker compose exec -T "$node" tidemark cluster can-restart "$id" --wait
  docker compose up -d --no-deps --wait "$node"
done
echo "all nodes are updated"
echo "after a change of the version, finish with: docker compose exec ${nodes[0]} tidemark cluster upgrade"
