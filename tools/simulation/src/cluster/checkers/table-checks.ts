// Checks compacted topics after healing, as tables with the last committed value of each key. Every replica
// must have the same table, without deleted keys and aborted records, and no transaction may stay open. All
// replicas are read, because each can become the leader.

import { type Offset, partitionName } from '@tidemark/core';
import { type PartitionLog } from '@tidemark/log';
import { AbortedFilter, type Codecs, RecordCursor } from '@tidemark/record';
import { type SimWorld } from '../nodes/sim-world.ts';
import { type PartitionMetadata } from '../nodes/simulated-node.ts';
import { openReplicas, partitionStatesOf } from './replica-checks.ts';

export const TABLE_TOPIC = 'table';
/** Also has a retention time. */
export const EXPIRING_TABLE_TOPIC = 'expiring-table';
/** The value of all records of aborted transactions. */
export const ABORTED_VALUE = 'aborted';

type Table = ReadonlyMap<string, string>;

export class TableChecks {
  readonly #world: SimWorld;
  readonly #topics: readonly string[];
  /** Keys of `TABLE_TOPIC` that must have a value. */
  readonly #written = new Set<string>();
  /** Topics and keys whose deletion was acknowledged. */
  readonly #deleted = new Set<string>();
  #missing: string | undefined = 'a comparison of the compacted topics';
  #isChecking = false;

  constructor(world: SimWorld, topics: readonly string[]) {
    this.#world = world;
    this.#topics = topics;
  }

  written(topic: string, key: string): void {
    if (topic === TABLE_TOPIC) this.#written.add(key);
  }

  deleting(topic: string, key: string): void {
    if (topic === TABLE_TOPIC) this.#written.delete(key);
  }

  deleted(topic: string, key: string): void {
    this.#deleted.add(`${topic} ${key}`);
  }

  /** Why the replicas could not be compared yet. Reading this starts the next attempt. */
  get missing(): string | undefined {
    if (this.#missing !== undefined && !this.#isChecking) {
      this.#isChecking = true;
      void this.#checkAll().then((missing) => {
        this.#missing = missing;
        this.#isChecking = false;
      });
    }
    return this.#missing;
  }

  async #checkAll(): Promise<string | undefined> {
    for (const partitionState of this.#topics.flatMap((topic) => partitionStatesOf(this.#world, topic))) {
      const missing = await this.#check(partitionState);
      if (missing !== undefined) return missing;
    }
    return undefined;
  }

  async #check(partitionState: PartitionMetadata): Promise<string | undefined> {
    const name = partitionName(partitionState.topic, partitionState.partition);
    const replicas = openReplicas(this.#world, partitionState);
    const endOffset = replicas[0]?.log.nextOffset;
    const isSettled = (): boolean =>
      replicas.every(({ log, highWatermark }) => highWatermark === endOffset && log.nextOffset === endOffset);
    const count = partitionState.replicas.length;
    if (replicas.length < count || partitionState.isr.length < count || !isSettled())
      return `all replicas of ${name}`;
    // Retention removes whole segments, and these differ between replicas.
    const startOffset = Math.max(...replicas.map(({ log }) => log.logStartOffset)) as Offset;
    const tables: Table[] = [];
    for (const { id, log, highWatermark } of replicas) {
      const stable = log.lastStableOffset(highWatermark);
      if (stable < highWatermark) {
        const what = `${name} on node ${id} waits at offset ${stable} for the end of a transaction that has ended`;
        this.#world.violations.report('transaction-never-ends', what);
      }
      const table = await readTable(log, startOffset);
      if (table === undefined || !isSettled()) return `reading ${name} on node ${id}`;
      this.#checkTable(partitionState.topic, `${name} on node ${id}`, table);
      tables.push(table);
    }
    for (const [at, table] of tables.entries()) {
      const next = (at + 1) % count;
      const key = [...table.keys()].find((each) => tables[next]!.get(each) !== table.get(each));
      if (key === undefined) continue;
      const what = `${name}: node ${replicas[at]!.id} has a value for ${JSON.stringify(key)} that node ${replicas[next]!.id} does not have`;
      this.#world.violations.report('replica-mismatch', what);
    }
    return undefined;
  }

  #checkTable(topic: string, where: string, table: Table): void {
    const { report } = this.#world.violations;
    for (const [key, value] of table) {
      if (value === ABORTED_VALUE)
        report('aborted-record-visible', `${where} has the aborted value of ${key}`);
      if (this.#deleted.has(`${topic} ${key}`))
        report('deleted-record-back', `${where} has the deleted ${key}`);
    }
    const lost = topic === TABLE_TOPIC ? [...this.#written].find((key) => !table.has(key)) : undefined;
    if (lost !== undefined) report('lost-write', `${where} lacks the acknowledged ${lost}`);
  }
}

/**
 * Undefined if the log cannot be read at the moment, or if the cleaner has removed tombstones in the
 * meantime.
 */
async function readTable(log: PartitionLog, startOffset: Offset): Promise<Table | undefined> {
  const table = new Map<string, string>();
  const cursor = new RecordCursor({ codecs: {} as Codecs });
  const { logEndOffset: upTo, purgeCount } = log;
  for (let offset = startOffset; offset < upTo;) {
    const read = await log.readCommitted(offset, { maxBytes: 64 * 1024, upTo, atLeastOne: true });
    if (!read.ok) return undefined;
    if (read.sizeBytes === 0) break;
    const filter = new AbortedFilter(read.aborted);
    for (const part of read.parts) {
      cursor.load(part, offset, filter);
      while (cursor.next()) {
        const [key, value] = [Buffer.from(cursor.key()!).toString('latin1'), cursor.value()];
        if (value === null) table.delete(key);
        else table.set(key, Buffer.from(value).toString('latin1'));
      }
    }
    offset = read.nextOffset;
  }
  return log.purgeCount === purgeCount ? table : undefined;
}
