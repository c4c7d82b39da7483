// A Kafka client: idempotent producers that are replaced regularly, and a consumer group.
import { readFileSync } from 'node:fs';
import { Kafka, logLevel, Partitioners, type Producer } from 'kafkajs';
import { USER } from '../soak-cluster.ts';
import { PARTITIONS, type Workload } from '../workload.ts';

const TOPIC = 'soak-kafka';
const RECORDS_PER_PRODUCER = 50;

export async function startKafka(load: Workload): Promise<void> {
  const { admin, cluster } = load.options.soak;
  await admin.topics.create({ name: TOPIC, partitions: PARTITIONS.length });
  const ledger = load.ledger('kafka');
  const kafka = new Kafka({
    brokers: cluster.nodes.map(({ server }) => server.listeners.KAFKA!),
    ssl: { ca: readFileSync(load.client.config['ssl.truststore.location']) },
    sasl: { mechanism: 'scram-sha-256', ...USER },
    logLevel: logLevel.NOTHING,
    retry: { maxRetryTime: 1_000, retries: 30 },
  });

  let producer: Producer | undefined;
  const send = async (number: number): Promise<void> => {
    const used =
      producer ?? kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
    const isNew = producer === undefined;
    // After an error, kafkajs would use the sequence number of the failed record again, so the producer is
    // replaced.
    producer = undefined;
    try {
      if (isNew) await used.connect();
      // Without a partition, kafkajs chooses another one for each retry, which stores the record twice and
      // loses a later one.
      await used.send({
        topic: TOPIC,
        messages: [{ partition: number % PARTITIONS.length, value: `${number}` }],
      });
      if (number % RECORDS_PER_PRODUCER > 0) producer = used;
    } finally {
      if (producer === undefined) void used.disconnect().catch(load.onError);
    }
  };
  load.every(1_000, () => ledger.write(send));

  const positions = PARTITIONS.map(() => 0);
  load.forever(1_000, async () => {
    const retry = { restartOnFailure: () => Promise.resolve(false) };
    const consumer = kafka.consumer({ groupId: TOPIC, sessionTimeout: 10_000, retry });
    const crash = new Promise((resolve) =>
      consumer.on(consumer.events.CRASH, ({ payload }) => resolve(payload.error)),
    );
    try {
      await consumer.connect();
      await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
      await consumer.run({
        autoCommitInterval: 5_000,
        eachMessage: ({ partition, message }) => {
          // A group reads again what it had not committed.
          if (Number(message.offset) >= positions[partition]!) {
            positions[partition] = Number(message.offset) + 1;
            ledger.see(Number(String(message.value)));
          }
          return Promise.resolve();
        },
      });
      throw await crash;
    } finally {
      await consumer.disconnect();
    }
  });
}
