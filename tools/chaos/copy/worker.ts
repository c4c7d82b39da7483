// Copies records from one topic to another, in transactions. Arguments: addresses of the brokers, the two
// topics, and the transactional ID. Prints `committed N` or `aborted REASON` for each transaction, and to
// stderr which records it reads. It runs until it is killed or fenced (exit code 3).
import { randomUUID } from 'node:crypto';
import { Consumer, Producer, ProducerFenced } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';

const FENCED = 3;
const [addresses = '', from = '', to = '', id = ''] = process.argv.slice(2);
const brokers = addresses.split(',');
const consumer = new Consumer({
  brokers,
  groupId: `copy-to-${to}`,
  config: {
    'isolation.level': 'read_committed',
    'enable.auto.commit': false,
    'auto.offset.reset': 'earliest',
    'group.protocol': 'classic',
    'session.timeout.ms': 6_000,
  },
});
consumer.subscribe([from]);
const producer = new Producer({
  brokers,
  config: { 'transactional.id': id, 'transaction.timeout.ms': 10_000 },
  onError: () => undefined,
});

for (let count = 1; ; count++) {
  const records = await consumer.poll({ timeoutMs: 1_000 });
  if (records.length === 0) continue;
  log(`read ${spans(records)}`);
  const headers = { transaction: `${randomUUID()} ${records.length}` };
  try {
    await producer.transaction(async (transaction) => {
      for (const { partition, valueBytes: value } of records) {
        void transaction.send({ topic: to, partition, value, headers });
      }
      await transaction.sendOffsets(consumer);
      if (count % 10 === 0) throw new Error('on purpose');
    });
    process.stdout.write(`committed ${records.length}\n`);
    log('committed');
  } catch (error) {
    const reason = error instanceof TidemarkError ? error.error : (error as Error).message;
    process.stdout.write(`aborted ${reason}\n`);
    log(`aborted: ${String(error)}`);
    if (error instanceof ProducerFenced) process.exit(FENCED);
    consumer.seekToCommitted();
  }
}

function log(what: string): void {
  process.stderr.write(`${new Date().toISOString()} ${id} (${process.pid}) ${what}\n`);
}

/** For example `0: 10-19, 1: 7-7`. */
function spans(records: readonly { readonly partition: number; readonly offset: number }[]): string {
  const found = new Map<number, { readonly first: number; last: number }>();
  for (const { partition, offset } of records) {
    const span = found.get(partition);
    if (span === undefined) found.set(partition, { first: offset, last: offset });
    else span.last = offset;
  }
  return [...found].map(([partition, { first, last }]) => `${partition}: ${first}-${last}`).join(', ');
}
