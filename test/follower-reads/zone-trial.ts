// One topic on three brokers in three zones, with a producer and a consumer in each zone.
import { setTimeout as pause } from 'node:timers/promises';
import { Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import type { LocalCluster, LocalNode } from '@tidemark/launcher';
import { ZoneConsumer } from './zone-consumer.ts';

const PARTITIONS = 6;
const RECORD_BYTES = 200;
const LOAD_INTERVAL_MS = 50;
const QUIET_RECORDS = 48;
const QUIET_INTERVAL_MS = 120;
const TIMEOUT_MS = 60_000;

export const zoneOf = (brokerId: number): string => `zone-${brokerId}`;

export class ZoneTrial {
  readonly #cluster: LocalCluster;
  readonly #topic: string;
  readonly #admin: Admin;
  readonly #producer: Producer;
  /** By the broker in their zone. */
  readonly #consumers = new Map<number, ZoneConsumer>();
  /** By the number in the record. */
  readonly #acknowledgedMs: number[] = [];
  #sent = 0;

  constructor(cluster: LocalCluster, topic: string) {
    this.#cluster = cluster;
    this.#topic = topic;
    this.#admin = new Admin({ brokers: cluster.addresses() });
    this.#producer = new Producer({ brokers: cluster.addresses() });
  }

  /** `command` lacks the topic and the rack. */
  async start(command: readonly string[], hasRacks: boolean): Promise<void> {
    await this.#admin.topics.create({ name: this.#topic, partitions: PARTITIONS, replicationFactor: 3 });
    await this.load(pause(500));
    for (const { id } of this.#cluster.nodes) {
      this.#consumers.set(id, new ZoneConsumer([...command, this.#topic, zoneOf(hasRacks ? id : -id)]));
    }
    await this.load(this.#caughtUp());
  }

  /** Produces until `work` is done, and then until the consumers have read these records. */
  async load(work: Promise<unknown>): Promise<void> {
    const sending: Promise<void>[] = [];
    const timer = setInterval(() => {
      for (let left = 2 * PARTITIONS; left > 0; left--) sending.push(this.#send());
    }, LOAD_INTERVAL_MS);
    await work.then(() => this.#caughtUp()).finally(() => clearInterval(timer));
    await Promise.all(sending);
    await this.#caughtUp();
  }

  /** The part of the bytes consumed during `work` that came from another zone, according to the brokers. */
  async crossZoneShare(work: () => Promise<void>): Promise<number> {
    const read = () => Promise.all([this.#fetchedBytes('same'), this.#fetchedBytes('other')]);
    const [sameBefore, otherBefore] = await read();
    await work();
    const [same, other] = await read();
    return (other - otherBefore) / (same - sameBefore + other - otherBefore);
  }

  /** How much later than the consumer in the leader's zone the other two get single records, sorted. */
  async addedLatenciesMs(): Promise<readonly number[]> {
    const partitions = await this.#partitions();
    const numbers = Array.from({ length: QUIET_RECORDS }, (_, at) => this.#sent + at);
    while (this.#sent <= numbers.at(-1)!) await this.#send().then(() => pause(QUIET_INTERVAL_MS));
    await this.#caughtUp();
    const latencies = numbers.flatMap((number) => {
      const near = this.#consumers.get(partitions[number % PARTITIONS]!.leaderId)!;
      return [...this.#consumers.values()]
        .filter((each) => each !== near)
        .map(({ arrivedMs }) => arrivedMs.get(number)! - near.arrivedMs.get(number)!);
    });
    return latencies.sort((one, other) => one - other);
  }

  /** Each broker stays down until all consumers have continued without it. */
  async restartBrokers(stop: (node: LocalNode) => Promise<unknown>): Promise<void> {
    for (const node of this.#cluster.nodes) {
      await stop(node);
      await pause(500);
      await this.#caughtUp().finally(() => node.start());
      await until('replicas are not in sync', async () =>
        (await this.#partitions()).every(({ inSyncReplicas }) => inSyncReplicas.length === 3),
      );
      await pause(2_000);
      await this.#caughtUp();
    }
  }

  /** The longest time from an acknowledgement to a consumer, for the records from `first` on. */
  longestDelayMs(first: number): number {
    return [...this.#consumers.values()]
      .flatMap(({ arrivedMs }) => [...arrivedMs].filter(([number]) => number >= first))
      .reduce((most, [number, atMs]) => Math.max(most, atMs - this.#acknowledgedMs[number]!), 0);
  }

  get totals() {
    const consumers = [...this.#consumers.values()];
    return {
      sent: this.#sent,
      duplicates: consumers.reduce((sum, { duplicates }) => sum + duplicates, 0),
      errors: consumers.flatMap(({ errors }) => errors),
    };
  }

  async close(): Promise<void> {
    for (const consumer of this.#consumers.values()) consumer.kill();
    await Promise.all([this.#producer.close(), this.#admin.close()]);
  }

  async #send(): Promise<void> {
    const number = this.#sent++;
    const value = `${number}`.padStart(RECORD_BYTES, '0');
    await this.#producer.send({ topic: this.#topic, partition: number % PARTITIONS, value });
    this.#acknowledgedMs[number] = performance.now();
  }

  /** Waits until every consumer has every record that was sent before the call. */
  async #caughtUp(): Promise<void> {
    const numbers = Array.from({ length: this.#sent }, (_, number) => number);
    for (const [id, { arrivedMs }] of this.#consumers) {
      await until(`the consumer in ${zoneOf(id)} lacks records`, () =>
        numbers.every((number) => arrivedMs.has(number)),
      );
    }
  }

  async #partitions() {
    const [topic] = await this.#admin.topics.describeMany([this.#topic]);
    return topic!.partitions;
  }

  async #fetchedBytes(rack: 'same' | 'other'): Promise<number> {
    const series = `tidemark_rack_fetched_bytes_total{client_rack="${rack}"} `;
    let sum = 0;
    for (const address of this.#cluster.addresses('HTTP')) {
      const page = await (await fetch(`http://${address}/metrics`)).text();
      sum += Number.parseInt(page.split(series)[1]!, 10);
    }
    return sum;
  }
}

async function until(problem: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
  const endMs = performance.now() + TIMEOUT_MS;
  while (!(await isDone())) {
    if (performance.now() > endMs) throw new Error(`${problem} after ${TIMEOUT_MS / 1_000} s`);
    await pause(100);
  }
}
