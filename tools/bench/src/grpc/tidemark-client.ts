// `Producer` and `Consumer` of `@tidemark/client`. With acks=all, the producer is idempotent by default.
import type { ClientLibrary } from '../client-library.ts';
import type { StreamClient, Target } from './stream-client.ts';

/** Holds a partition's share of one call in `bulk`, which kafkajs also sends as one batch. */
const BATCH_BYTES = 128 * 1_024;

export function tidemarkClient(
  { Producer, Consumer }: ClientLibrary,
  { addresses, topic, acks }: Target,
): StreamClient {
  const brokers = [...addresses];
  return {
    maxPendingSends: Infinity,
    openWriter: () => {
      const producer = new Producer({ brokers, config: { acks, 'linger.ms': 0, 'batch.size': BATCH_BYTES } });
      return Promise.resolve({
        send: (records) =>
          Promise.all(records.map(({ partition, value }) => producer.send({ topic, partition, value }))),
        close: () => producer.close(),
      });
    },
    openReader: (onValue) => {
      const config = { 'auto.offset.reset': 'earliest', 'enable.auto.commit': false };
      const consumer = new Consumer({ brokers, groupId: topic, config });
      consumer.subscribe([topic]);
      const running = consumer.run({ eachMessage: ({ value }) => onValue(value!) });
      return Promise.resolve({ close: () => Promise.all([consumer.close(), running]) });
    },
  };
}
