// A compacted topic with keys that come and go. After each series of changes, its content must equal that of
// a map with the same changes.
import { Consumer, Producer } from '@tidemark/client';
import { eventually } from '../../../../test/eventually.ts';
import type { Workload } from '../workload.ts';

export const TABLE = 'soak-table';
const AT = { topic: TABLE, partition: 0 };
/** A key is written once, overwritten after this many rounds, and deleted after as many again. */
const ROUNDS = 5;
const KEYS_PER_ROUND = 50;

export async function startCompaction(load: Workload): Promise<void> {
  await load.options.soak.admin.topics.create({
    name: TABLE,
    partitions: 1,
    configs: { 'cleanup.policy': 'compact' },
  });
  const ledger = load.ledger('compaction');
  const producer = new Producer(load.client);
  const expected = new Map<string, string>();
  const set = (round: number, value: string | null): Promise<{ readonly offset: number }>[] =>
    Array.from({ length: round < 0 ? 0 : KEYS_PER_ROUND }, (_, index) => {
      const key = `${round}-${index}`;
      apply(expected, key, value);
      return eventually(`a write of ${key}`, () => producer.send({ ...AT, key, value }), Infinity);
    });
  load.every(20_000, () =>
    ledger.write(async (round) => {
      const written = await Promise.all([
        ...set(round, 'first'),
        ...set(round - ROUNDS, 'second'),
        ...set(round - 2 * ROUNDS, null),
      ]);
      const table = await readTable(load, Math.max(...written.map(({ offset }) => offset)));
      const keys = new Set([...table.keys(), ...expected.keys()]);
      const wrong = [...keys].filter((key) => table.get(key) !== expected.get(key));
      if (wrong.length > 0)
        load.options.report(
          `wrong-table: after round ${round}, ${TABLE} has ${wrong.length} wrong keys, such as ${wrong[0]!}`,
        );
      ledger.see(round);
    }),
  );
}

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

function apply(table: Map<string, string>, key: string, value: string | null): void {
  if (value === null) table.delete(key);
  else table.set(key, value);
}

/**
 * Reads up to the last acknowledged write. The end offset of the partition could be lower, because it can
 * come from a leader that was just replaced.
 */
async function readTable({ client }: Workload, lastOffset: number): Promise<Map<string, string>> {
  const table = new Map<string, string>();
  const consumer = new Consumer(client);
  try {
    consumer.assign([{ ...AT, position: 'start' }]);
    for await (const { key, value, offset } of consumer.records()) {
      apply(table, text(key!), value && text(value));
      if (offset >= lastOffset) break;
    }
    return table;
  } finally {
    await consumer.close();
  }
}
