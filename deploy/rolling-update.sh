#!/usr/bin/env bash
# Restarts the nodes of a compose project one at a time with the image and settings in the compose file. It restarts a node only when no
# writes are rejected without it. `docker compose up -d` alone would recreate all nodes at once.
#
#   deploy/rolling-update.sh [SERVICE...]      default: node1 node2 node3
#
# COMPOSE_FILE and COMPOSE_PROJECT_NAME work as in docker compose. If a node does not become healthy, the script ends and leaves the
# remaining nodes unchanged.
#
#   WAIT_SECONDS=600      how long to wait until a node can be restarted, and then until it is healthy
#   ALLOW_UNAVAILABLE=1   also restart nodes that partitions or the quorum cannot do without, for example a topic with a single replica
set -euo pipefail
export COMPOSE_FILE=${COMPOSE_FILE:-$(dirname "$0")/docker-compose.yml}
nodes=("$@")
[ ${#nodes[@]} -gt 0 ] || nodes=(node1 node2 node3)
wait_seconds=${WAIT_SECONDS:-600}
check=(--wait --timeout "${wait_seconds}s")
[ "${ALLOW_UNAVAILABLE:-0}" != 1 ] || check+=(--allow-unavailable)

for node in "${nodes[@]}"; do
  id=$(docker compose exec -T "$node" printenv TIDEMARK_NODE_ID)
  echo "$node: waiting until it can be restarted"
  # The command is that of the running version. In the first one, --timeout does not end the wait.
  if ! docker compose exec -T "$node" timeout $((wait_seconds + 10)) tidemark cluster can-restart "$id" "${check[@]}"; then
    echo "$node cannot be restarted safely: it and the remaining nodes are unchanged. To accept unavoidable downtime, set ALLOW_UNAVAILABLE=1." >&2
    exit 3
  fi
  docker compose up -d --no-deps --wait --wait-timeout "$wait_seconds" "$node"
done
echo "all nodes are updated"
echo "after a change of the version, finish with: docker compose exec ${nodes[0]} tidemark cluster upgrade"
