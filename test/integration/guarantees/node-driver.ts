// Our Node client.
import { connect, Consumer, Producer, stringDeserializer } from '@tidemark/client';
import { libraryUser } from '../queues/queue-users.ts';
import type { Defer, Driver } from './driver.ts';

const READING = { 'isolation.level': 'read_committed', 'auto.offset.reset': 'earliest' } as const;

export function nodeDriver(brokers: readonly string[], defer: Defer): Driver {
  const tidemark = connect(brokers, { onError: () => undefined });
  defer(() => tidemark.close({ timeout: 0 }));
  return {
    openWriter(topic) {
      const producer = new Producer({ brokers });
      defer(() => producer.close({ timeoutMs: 0 }));
      return Promise.resolve((value) => producer.send({ topic, value }));
    },
    async tryWrite(topic, value, acks) {
      const config = { acks: acks === 'all' ? 'all' : '1', retries: 0, 'enable.idempotence': false } as const;
      await using producer = new Producer({ brokers, config });
      await producer.send({ topic, value });
    },
    async follow(topic, seen) {
      const consumer = new Consumer({ brokers, config: READING, valueDeserializer: stringDeserializer });
      await consumer.assignAll([topic]);
      const reading = (async () => {
        for await (const { value } of consumer) seen.push(value!);
      })();
      defer(() => Promise.all([consumer.close(), reading]));
    },
    async copyNext(input, outputs) {
      await using producer = new Producer({ brokers, config: { 'transactional.id': input } });
      const config = { ...READING, 'group.id': input, 'enable.auto.commit': false, 'max.poll.records': 1 };
      await using consumer = new Consumer({ brokers, config });
      consumer.subscribe([input]);
      const [record] = await consumer.poll({ timeoutMs: 120_000 });
      await producer.transaction(async (transaction) => {
        await transaction.sendOffsets(consumer);
        for (const topic of outputs) await transaction.send({ topic, value: record!.value });
      });
    },
    jobs: libraryUser(tidemark),
  };
}
