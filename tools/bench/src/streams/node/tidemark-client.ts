// `Producer` and `Consumer` of `@tidemark/client`. The producer is idempotent with acks=all.
import type { ClientLibrary } from '../../client-library.ts';
import { type StreamClient, type Target } from './stream-client.ts';

/** Holds a partition's share of one call in `bulk`, which kafkajs also sends as one batch. */
const BATCH_BYTES = 128 * 1_024;

export function tidemarkClient({ Producer, Consumer }: ClientLibrary, target: Target): StreamClient {
  const { addresses, topic, acks } = target;
  const brokers = [...addresses];
  const partitions = Array.from({ length: target.partitions }, (_, partition) => ({ topic, partition }));
  return {
    target,
    maxPendingSends: Infinity,
    openWriter: () => {
      const producer = new Producer({ brokers, config: { acks, 'linger.ms': 0, 'batch.size': BATCH_BYTES } });
      return Promise.resolve({
        send: (records) => Promise.all(records.map((record) => producer.send({ topic, ...record }))),
        close: () => producer.close(),
      });
    },
    countRecords: async () => {
      const consumer = new Consumer({ brokers });
      const ends = await consumer.endOffsets(partitions);
      await consumer.close();
      return ends.reduce((sum, { offset }) => sum + offset, 0);
    },
    openReader: (onValue) => {
      const consumer = new Consumer({ brokers, config: { 'auto.offset.reset': 'earliest' } });
      consumer.assign(partitions);
      const running = consumer.run({ eachMessage: ({ value }) => onValue(value!) });
      return Promise.resolve({ close: () => Promise.all([consumer.close(), running]) });
    },
  };
}
