#!/usr/bin/env bash
# kafkajs 2.2.4: after one lost response, an idempotent producer stores a record twice and loses a later one, although each `send()` has a
# single record, is awaited, and succeeds.
#
# kafkajs calls the partitioner again for each retry, so a record without a key goes to the next partition. It also takes back the sequence
# number of the first attempt, which the broker has stored. The next record for that partition gets this number, and the broker acknowledges it
# as a duplicate without storing it. A key or a partition in each record avoids both.
#
# The producer of kafkajs runs here with a stub broker that handles sequence numbers as Kafka does, and whose first response is lost.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$folder" kafkajs@2.2.4 >/dev/null

cat >send.js <<'JS'
const assert = require('node:assert');
const createProducer = require('kafkajs/src/producer');
const { KafkaJSConnectionError } = require('kafkajs/src/errors');

const nothing = async () => {};
const logger = { namespace: () => logger, debug: nothing, warn: nothing, error: nothing };

async function run(name, fields) {
  const logs = [[], []];
  let requests = 0;
  const broker = {
    nodeId: 0,
    initProducerId: async () => ({ producerId: '7', producerEpoch: 0 }),
    produce: async ({ topicData: [{ topic, partitions }] }) => {
      const [{ partition, firstSequence, messages }] = partitions;
      const log = logs[partition];
      assert.ok(firstSequence <= log.length);
      if (firstSequence === log.length) log.push(messages[0].value);
      if (++requests === 1) throw new KafkaJSConnectionError('Connection error: read ECONNRESET');
      return { topics: [{ topicName: topic, partitions: [{ partition, errorCode: 0, baseOffset: String(firstSequence) }] }] };
    },
  };
  const cluster = {
    connect: nothing,
    isConnected: () => true,
    refreshMetadata: nothing,
    refreshMetadataIfNecessary: nothing,
    addMultipleTargetTopics: nothing,
    findControllerBroker: async () => broker,
    findBroker: async () => broker,
    findTopicPartitionMetadata: () => logs.map((_, partitionId) => ({ partitionId, leader: 0 })),
    findLeaderForPartitions: (_topic, partitions) => ({ 0: partitions.map(Number) }),
  };
  const producer = createProducer({ cluster, logger, idempotent: true });
  await producer.connect();
  for (const value of ['a', 'b', 'c']) await producer.send({ topic: 'orders', acks: -1, messages: [{ ...fields, value }] });
  console.log(`${name}: ${logs.flat().sort().join(', ')}`);
}

(async () => {
  await run('without a key', {});
  await run('with a key', { key: 'ann' });
  await run('with a partition', { partition: 0 });
})();
JS

seen=$(node send.js)
expected='without a key: a, a, c
with a key: a, b, c
with a partition: a, b, c'
echo "$seen"
[ "$seen" = "$expected" ] || { echo "the behavior has changed; before it was:"; echo "$expected"; exit 1; }
