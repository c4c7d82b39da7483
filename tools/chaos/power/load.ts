// The keyed load of the power test. Its producers have the default guarantees and outlive the nodes, so they
// retry what a power failure has left unanswered.
import { Consumer, Producer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError, type ErrorName, type Prng } from '@tidemark/core';
import { eventually, until } from '../../../test/eventually.ts';
import { Ledger, valueOf, type Entry, type StoredRecord } from './ledger.ts';

const KIB = 1_024;
const TICK_MS = 4;
const MAX_UNANSWERED = 1_000;
const SMALL_BYTES = 100;
/** A batch with such a record is too large for the journal, and syncs its segment. */
const LARGE_BYTES = 300 * KIB;
const TICKS_PER_LARGE_RECORD = 60;
/** A flood keeps few records in flight, so that its batches are small enough for the journal. */
const FLOOD = { recordBytes: 8 * KIB, unanswered: 150 };
const COMPACTED_KEYS = 200;
const SMALL_SEGMENTS = { 'segment.bytes': `${1_024 * KIB}`, 'file.delete.delay.ms': '0' };
const CONSTANT_COMPACTION = {
  'cleanup.policy': 'compact',
  'segment.ms': '400',
  'min.cleanable.dirty.ratio': '0.01',
};

/** A topic from its creation to its deletion. */
class Topic {
  readonly name: string;
  readonly partitions: number;
  readonly configs: Readonly<Record<string, string>>;
  readonly ledger: Ledger;
  readonly producer: Producer<string, Uint8Array>;
  unanswered = 0;

  constructor(brokers: readonly string[], name: string, partitions: number, isCompacted = false) {
    this.name = name;
    this.partitions = partitions;
    this.configs = { ...SMALL_SEGMENTS, ...(isCompacted && CONSTANT_COMPACTION) };
    this.ledger = new Ledger(isCompacted);
    // The first records of a new topic may be sent while all nodes are down.
    this.producer = new Producer({ brokers, config: { 'bootstrap.timeout.ms': 120_000 } });
  }
}

export class PowerLoad {
  acknowledged = 0;
  readonly #brokers: readonly string[];
  readonly #admin: Admin;
  readonly #prng: Prng;
  readonly #orders: Topic;
  readonly #compacted: Topic;
  #recreated: Topic;
  /** Set while `#recreated` is being replaced, and takes no records. */
  #recreation: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isFlooding = false;
  #nextId = 0;
  readonly #errors = new Set<string>();

  constructor(brokers: readonly string[], admin: Admin, partitions: number, prng: Prng) {
    this.#brokers = brokers;
    this.#admin = admin;
    this.#prng = prng;
    this.#orders = new Topic(brokers, 'orders', partitions);
    this.#compacted = new Topic(brokers, 'compacted', 6, true);
    this.#recreated = new Topic(brokers, 'recreated', 30);
  }

  get topicNames(): string[] {
    return this.#topics.map(({ name }) => name);
  }

  get #topics(): Topic[] {
    return [this.#orders, this.#compacted, this.#recreated];
  }

  async createTopics(): Promise<void> {
    for (const topic of this.#topics) await this.#create(topic);
  }

  start(): void {
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS);
  }

  /** Stops sending. The records that were sent are still retried. */
  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#isFlooding = false;
  }

  /** Writes at full speed until `stop`, and resolves when about `bytes` are acknowledged. */
  async flood(bytes: number): Promise<void> {
    await this.#recreation;
    this.#isFlooding = true;
    let left = bytes;
    const write = async (): Promise<void> => {
      while (this.#isFlooding) {
        await this.#send(this.#recreated, FLOOD.recordBytes);
        left -= FLOOD.recordBytes;
      }
    };
    for (let writer = 0; writer < FLOOD.unanswered; writer++) void write();
    await until(() => left <= 0);
  }

  /** Begins to delete a topic and to create it again. That continues after a power failure. */
  recreateTopic(): void {
    this.#recreation ??= this.#recreate().finally(() => (this.#recreation = undefined));
  }

  /** Waits for the outcome of all sends, reads all topics, and returns what is wrong. Call `stop` first. */
  async check(): Promise<string[]> {
    await this.#recreation;
    const problems: string[] = [];
    for (const topic of this.#topics) {
      await topic.producer.flush();
      const differences = topic.ledger.compare(await readTopic(this.#brokers, topic));
      problems.push(...differences.map((text) => `${topic.name}: ${text}`));
    }
    return [...problems, ...this.#errors];
  }

  async close(): Promise<void> {
    this.stop();
    await Promise.all(this.#topics.map(({ producer }) => producer.close({ timeoutMs: 0 })));
  }

  #tick(): void {
    if (this.#topics.some(({ unanswered }) => unanswered > MAX_UNANSWERED)) return;
    for (let count = 0; count < 6; count++) void this.#send(this.#orders, SMALL_BYTES);
    if (this.#prng.below(TICKS_PER_LARGE_RECORD) === 0) void this.#send(this.#orders, LARGE_BYTES);
    // Each cleaning empties the journal, which a flood is meant to fill.
    if (!this.#isFlooding)
      void this.#send(this.#compacted, SMALL_BYTES, `key ${this.#prng.below(COMPACTED_KEYS)}`);
    if (this.#recreation === undefined) void this.#send(this.#recreated, SMALL_BYTES);
  }

  async #send(topic: Topic, sizeBytes: number, key = `key ${this.#nextId}`): Promise<void> {
    const entry: Entry = { id: this.#nextId++, key, sizeBytes };
    topic.ledger.add(entry);
    topic.unanswered++;
    try {
      const { partition, offset } = await topic.producer.send({
        topic: topic.name,
        key,
        value: valueOf(entry),
      });
      entry.receipt = { partition, offset };
      this.acknowledged++;
    } catch (error) {
      if (this.#errors.size < 5) this.#errors.add(`${topic.name}: a send has failed: ${String(error)}`);
    } finally {
      topic.unanswered--;
    }
  }

  async #recreate(): Promise<void> {
    const { name, partitions, producer } = this.#recreated;
    await producer.close();
    await change(`delete ${name}`, 'UNKNOWN_TOPIC_OR_PARTITION', () => this.#admin.topics.delete(name));
    this.#recreated = new Topic(this.#brokers, name, partitions);
    await this.#create(this.#recreated);
  }

  #create({ name, partitions, configs }: Topic): Promise<void> {
    const create = () => this.#admin.topics.create({ name, partitions, configs });
    return change(`create ${name}`, 'TOPIC_ALREADY_EXISTS', create);
  }
}

/** Repeats a change until it succeeds, or until the error `done` shows that an earlier attempt has. */
async function change(what: string, done: ErrorName, attempt: () => Promise<unknown>): Promise<void> {
  await eventually(what, () =>
    attempt().catch((error: unknown) => {
      if (error instanceof TidemarkError && error.error === done) return true;
      throw error;
    }),
  );
}

async function readTopic(brokers: readonly string[], { name, partitions }: Topic): Promise<StoredRecord[]> {
  const consumer = new Consumer({ brokers });
  try {
    const places = Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition }));
    const ends = (await consumer.endOffsets(places)).filter(({ offset }) => offset > 0);
    // Compaction keeps the last record of a partition, because no later one replaces it.
    const unread = new Map(ends.map(({ partition, offset }) => [partition, offset - 1]));
    consumer.assign(places.map((place) => ({ ...place, position: 'start' as const })));
    const records: StoredRecord[] = [];
    while (unread.size > 0) {
      const polled = await consumer.poll({ timeoutMs: 60_000 });
      if (polled.length === 0) throw new Error(`${unread.size} partitions of ${name} cannot be read`);
      for (const record of polled) {
        records.push(record);
        if (record.offset === unread.get(record.partition)) unread.delete(record.partition);
      }
    }
    return records;
  } finally {
    await consumer.close();
  }
}
