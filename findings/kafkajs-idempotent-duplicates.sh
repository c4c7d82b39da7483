#!/usr/bin/env bash
# kafkajs 2.2.4: an idempotent or transactional producer can write a record twice in one successful `send()`.
#
# A send to several partitions becomes one request per broker. If one request fails, kafkajs retries without waiting for the others, and includes
# every broker that has not answered yet. A slow broker then confirms the first request and gets the same records again, with the next sequence
# numbers, so it cannot recognize them as duplicates. Separate calls of `send()` for each partition avoid it.
#
# The producer of kafkajs, with its own sequence numbers and locks, runs here with two stub brokers that only accept the next sequence number.
# The leader of partition 1 rejects its first request with NOT_ENOUGH_REPLICAS. The leader of partition 0 never fails; if it is slow, it answers
# after the retry has reached the other one. In the output, `a@1` is the record `a`, written with sequence number 1.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$folder" kafkajs@2.2.4 >/dev/null

cat >send.js <<'JS'
const assert = require('node:assert');
const createProducer = require('kafkajs/src/producer');
const { createErrorFromCode } = require('kafkajs/src/protocol/error');

const NOT_ENOUGH_REPLICAS = 19;
const nothing = async () => {};
const logger = { namespace: () => logger, debug: nothing, warn: nothing, error: nothing };

async function run(name, { slow, transactionalId, separate }) {
  const logs = [[], []];
  let rejected = false;
  let onRetry;
  const retried = new Promise((resolve) => (onRetry = resolve));
  // Broker n is the leader of partition n.
  const brokers = logs.map((log, nodeId) => ({
    nodeId,
    initProducerId: async () => ({ producerId: '7', producerEpoch: 0 }),
    addPartitionsToTxn: nothing,
    endTxn: nothing,
    produce: async ({ producerId, producerEpoch, topicData: [{ topic, partitions }] }) => {
      if (nodeId === 1 && !rejected) {
        rejected = true;
        throw createErrorFromCode(NOT_ENOUGH_REPLICAS);
      }
      const [{ partition, firstSequence, messages }] = partitions;
      assert.deepStrictEqual([producerId, producerEpoch, firstSequence], ['7', 0, log.length]);
      log.push(...messages.map(({ value }, index) => `${value}@${firstSequence + index}`));
      if (nodeId === 1) onRetry();
      else if (slow) await retried;
      return { topics: [{ topicName: topic, partitions: [{ partition, errorCode: 0, baseOffset: String(firstSequence) }] }] };
    },
  }));
  const cluster = {
    connect: nothing,
    isConnected: () => true,
    refreshMetadata: nothing,
    refreshMetadataIfNecessary: nothing,
    addMultipleTargetTopics: nothing,
    findControllerBroker: async () => brokers[0],
    findGroupCoordinator: async () => brokers[0],
    findBroker: async ({ nodeId }) => brokers[nodeId],
    findTopicPartitionMetadata: () => brokers.map(({ nodeId }) => ({ partitionId: nodeId, leader: nodeId })),
    findLeaderForPartitions: (_topic, partitions) => Object.fromEntries(partitions.map((partition) => [partition, [Number(partition)]])),
  };
  const producer = createProducer({ cluster, logger, idempotent: true, transactionalId });
  await producer.connect();
  const sender = transactionalId ? await producer.transaction() : producer;
  const a = { partition: 0, value: 'a' };
  const b = { partition: 1, value: 'b' };
  const calls = separate ? [[a], [b]] : [[a, b]];
  await Promise.all(calls.map((messages) => sender.send({ topic: 'orders', acks: -1, messages })));
  if (transactionalId) await sender.commit();
  console.log(`${name}: ${logs.flat().join(', ')}`);
}

(async () => {
  await run('idempotent, fast broker', {});
  await run('idempotent, slow broker', { slow: true });
  await run('transaction, slow broker', { slow: true, transactionalId: 'app' });
  await run('separate calls, slow broker', { slow: true, separate: true });
})();
JS

seen=$(node send.js)
expected='idempotent, fast broker: a@0, b@0
idempotent, slow broker: a@0, a@1, b@0
transaction, slow broker: a@0, a@1, b@0
separate calls, slow broker: a@0, b@0'
echo "$seen"
[ "$seen" = "$expected" ] || { echo "the behavior has changed; before it was:"; echo "$expected"; exit 1; }
