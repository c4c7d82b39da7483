// Compares the topics of a copy job: the copies must have the same records in the same order, and every
// transaction must be complete.
import { createHash } from 'node:crypto';
import { Consumer } from '@tidemark/client';

export interface TopicContent {
  readonly records: number;
  /** Hash of the values in order, by partition. */
  readonly hashes: readonly string[];
  /** Transactions of which only a part can be read. */
  readonly torn: readonly string[];
}

/** A transaction of a dead worker ends within 10 s. Coordinators and consumers need time to recover, too. */
const TIMEOUT_MS = 60_000;
/** Time in which surplus records would arrive. */
const QUIET_MS = 5_000;

/**
 * Reads the committed records from the start, until there are at least `expected` and no more follow, or none
 * arrives for a minute.
 */
export async function contentOf(
  brokers: readonly string[],
  topic: string,
  partitions: number,
  expected: number,
): Promise<TopicContent> {
  const consumer = new Consumer({ brokers, config: { 'isolation.level': 'read_committed' } });
  const hashes = Array.from({ length: partitions }, () => createHash('sha256'));
  const transactions = new Map<string, number>();
  let records = 0;
  try {
    consumer.assign(hashes.map((_, partition) => ({ topic, partition, position: 'start' as const })));
    for (let newestMs = performance.now(); ;) {
      const some = await consumer.poll({ timeoutMs: 500 });
      const nowMs = performance.now();
      if (some.length > 0) newestMs = nowMs;
      if (nowMs - newestMs > (records >= expected ? QUIET_MS : TIMEOUT_MS)) break;
      for (const record of some) {
        records += 1;
        hashes[record.partition]!.update(record.valueBytes!).update('\n');
        const transaction = record.header('transaction');
        if (transaction === undefined) continue;
        const name = Buffer.from(transaction!).toString();
        transactions.set(name, (transactions.get(name) ?? 0) + 1);
      }
    }
  } finally {
    await consumer.close();
  }
  const torn = [...transactions]
    .filter(([name, count]) => Number(name.split(' ')[1]) !== count)
    .map(([name, count]) => `${topic}: ${count} records of transaction ${name}`);
  return { records, hashes: hashes.map((hash) => hash.digest('hex')), torn };
}
