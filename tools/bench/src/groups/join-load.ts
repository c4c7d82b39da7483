// The same as load/JoinLoad.java, with Tidemark's own client: `join-load.js SERVERS TOPIC PROTOCOL TIMES`.
import { setTimeout as delay } from 'node:timers/promises';
import { Consumer, Producer } from '@tidemark/client';

const MEMBERS = 12;
const BETWEEN_RECORDS_MS = 20;
/**
 * The group has settled after this number of checks in a row in which every member had a record within
 * `CALM_MS`.
 */
const CALM_CHECKS = 25;
const CALM_MS = 500;
const SETTLED_WITHIN_MS = 90_000;
const VALUE = Buffer.alloc(100);

const [servers = '', topic = '', protocol, times] = process.argv.slice(2) as [
  string?,
  string?,
  ('classic' | 'consumer')?,
  string?,
];
const brokers = servers.split(',');
/** When a record of each partition was last received, and the longest time between two of them. */
const readMs: number[] = [];
const unreadMs: number[] = [];

class Member {
  readonly #startedMs = performance.now();
  readonly #consumer = new Consumer({
    brokers,
    groupId: `group-${protocol}`,
    config: { 'group.protocol': protocol, 'auto.offset.reset': 'latest' },
  });
  readonly #run: Promise<void>;
  #isClosed = false;
  firstRecordMs = 0;
  lastMs = 0;
  longestMs = 0;

  constructor() {
    this.#consumer.subscribe([topic]);
    this.#run = this.#read();
  }

  get assigned(): number {
    return this.#consumer.assignment.length;
  }

  async end(): Promise<void> {
    this.#isClosed = true;
    await this.#run;
    await this.#consumer.close();
  }

  async #read(): Promise<void> {
    while (!this.#isClosed) {
      const records = await this.#consumer.poll({ timeoutMs: 100 });
      if (records.length === 0) continue;
      const nowMs = performance.now();
      if (this.lastMs === 0) this.firstRecordMs = nowMs - this.#startedMs;
      else this.longestMs = Math.max(this.longestMs, nowMs - this.lastMs);
      this.lastMs = nowMs;
      for (const partition of new Set(records.map((record) => record.partition))) {
        unreadMs[partition] = Math.max(unreadMs[partition] ?? 0, nowMs - (readMs[partition] ?? nowMs));
        readMs[partition] = nowMs;
      }
    }
  }
}

/** Waits until each partition has one member, each member has partitions, and all of them read. */
async function settle(members: readonly Member[], partitions: number): Promise<void> {
  const startMs = performance.now();
  for (let calm = 0; calm < CALM_CHECKS; calm++) {
    await delay(BETWEEN_RECORDS_MS);
    const nowMs = performance.now();
    if (nowMs - startMs > SETTLED_WITHIN_MS) throw new Error('the group does not settle');
    const isReading = members.every(({ lastMs }) => lastMs > 0 && nowMs - lastMs < CALM_MS);
    const assigned = members.reduce((sum, member) => sum + member.assigned, 0);
    if (!isReading || assigned !== partitions) calm = 0;
  }
}

const producer = new Producer({ brokers });
const partitions = (await producer.partitionsFor(topic)).length;
const writer = setInterval(() => {
  for (let partition = 0; partition < partitions; partition++)
    void producer.send({ topic, partition, value: VALUE });
}, BETWEEN_RECORDS_MS);
const members = Array.from({ length: MEMBERS }, () => new Member());
for (let left = Number(times); left > 0; left--) {
  await settle(members, partitions);
  for (const member of members) member.longestMs = 0;
  unreadMs.length = 0;
  const joining = new Member();
  await settle([...members, joining], partitions);
  const pauseMs = Math.max(...members.map(({ longestMs }) => longestMs));
  const { firstRecordMs } = joining;
  process.stdout.write(`${JSON.stringify({ firstRecordMs, pauseMs, unreadMs: Math.max(...unreadMs) })}\n`);
  await joining.end();
}
clearInterval(writer);
await Promise.all(members.map((member) => member.end()));
await producer.close();
