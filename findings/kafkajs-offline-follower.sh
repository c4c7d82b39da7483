#!/usr/bin/env bash
# kafkajs 2.2.4: a consumer with `rackId` keeps a preferred read replica that the metadata lists as offline.
#
# The check for offline replicas looks for the leader's ID instead of the follower's. So the partition is not read until the follower returns or
# the preference expires after `metadataMaxAge` (5 minutes), although the leader is available. A short `metadataMaxAge` limits the pause.
#
# The function that selects the broker runs here with the metadata that Kafka returns while broker 2 is down.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$folder" kafkajs@2.2.4 >/dev/null

cat >select.js <<'JS'
const ConsumerGroup = require('kafkajs/src/consumer/consumerGroup');

const partition = { partitionId: 0, leader: 1, replicas: [1, 2, 3], isr: [1, 3], offlineReplicas: [2] };
const group = {
  logger: { debug() {} },
  cluster: { findTopicPartitionMetadata: () => [partition] },
  preferredReadReplicasPerTopicPartition: { orders: { 0: { nodeId: 2, expireAt: Date.now() + 300000 } } },
};
const selected = ConsumerGroup.prototype.findReadReplicaForPartitions.call(group, 'orders', [0]);
console.log(`leader: 1; offline: 2; fetches from: ${Object.keys(selected)}`);
JS

seen=$(node select.js)
expected='leader: 1; offline: 2; fetches from: 2'
echo "$seen"
[ "$seen" = "$expected" ] || { echo "the behavior has changed; before it was:"; echo "$expected"; exit 1; }
