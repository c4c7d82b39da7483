// The smallest useful shard: counters that expire. A node with a coordinator for them shows that
// `runtime/coordinator` needs only a shard and a topic. Replica 2 exists only in the metadata, so the test
// controls when the high watermark advances.

import {
  CoordinatedPartition,
  Coordinator,
  defaultCoordinatorLimits,
  StateMemory,
} from '@tidemark/coordinators';
import {
  DeadlineQueue,
  failure,
  TimelineMap,
  type BrokerId,
  type DecodedShardRecord,
  type EncodedRecord,
  type Failure,
  type PartitionIndex,
  type RequestId,
  type Shard,
  type ShardOutput,
  type ShardTime,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import { ReplicaNode, SELF, type TopicPlan } from '../../replica/test/replica-node.ts';

export const COUNTERS = '__counters' as TopicName;
export const COMMIT_TIMEOUT_MS = 5_000;

interface Count {
  readonly total: number;
  /** Wall clock time at which the counter is removed. */
  readonly expiresMs: number;
}

interface CounterRecord {
  readonly name: string;
  readonly count: Count | undefined;
}

export interface CounterTypes {
  readonly request: {
    readonly requestId: RequestId;
    readonly name: string;
    readonly add: number;
    readonly keepMs: number;
  };
  readonly record: CounterRecord;
  readonly reply: {
    readonly requestId: RequestId;
    readonly response: { readonly ok: true; readonly total: number } | Failure;
  };
}

type Output = ShardOutput<CounterTypes>;

class CounterShard implements Shard<CounterTypes> {
  readonly skipsReplaced: boolean;
  /** The names in all replayed records. */
  readonly replayed: string[] = [];
  readonly #counts = new TimelineMap<Count>(() => 64);
  /** In wall clock time. */
  readonly #deadlines = new DeadlineQueue();

  constructor(skipsReplaced: boolean) {
    this.skipsReplaced = skipsReplaced;
  }

  get sizeBytes(): number {
    return this.#counts.sizeBytes;
  }

  encode({ name, count }: CounterRecord): EncodedRecord {
    const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
    return { key: bytes(name), value: count === undefined ? null : bytes(JSON.stringify(count)) };
  }

  decode(key: Uint8Array, value: Uint8Array | null): DecodedShardRecord<CounterRecord> {
    const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
    const count = value === null ? undefined : (JSON.parse(text(value)) as Count);
    return { ok: true, record: { name: text(key), count } };
  }

  nameOf({ name }: CounterRecord): string {
    return `counter ${name}`;
  }

  replay({ name, count }: CounterRecord, offset: number): void {
    this.replayed.push(name);
    this.#counts.set(offset, name, '', count);
    this.#deadlines.set(name, count?.expiresMs ?? Infinity);
  }

  committed(highWatermark: number): Output {
    this.#counts.commit(highWatermark);
    return { records: [], replies: [], nextDeadlineMs: Infinity };
  }

  revertTo(endOffset: number): void {
    for (const name of this.#counts.revertTo(endOffset)) this.#restoreDeadline(name);
  }

  activate(time: ShardTime): Output {
    return this.#output(time);
  }

  handle({ requestId, name, add, keepMs }: CounterTypes['request'], time: ShardTime): Output {
    if (add === 0) {
      const error = failure('INVALID_REQUEST', 'add must not be 0');
      return this.#output(time, [], [{ requestId, response: error }]);
    }
    const total = (this.#counts.latest(name).get('')?.total ?? 0) + add;
    const expiresMs = time.timestampMs + keepMs;
    const output = this.#output(
      time,
      [{ name, count: { total, expiresMs } }],
      [{ requestId, response: { ok: true, total } }],
    );
    return { ...output, nextDeadlineMs: Math.min(output.nextDeadlineMs, time.nowMs + keepMs) };
  }

  tick(time: ShardTime): Output {
    const records: CounterRecord[] = [];
    for (;;) {
      const name = this.#deadlines.takeDue(time.timestampMs);
      if (name === undefined) return this.#output(time, records);
      records.push({ name, count: undefined });
    }
  }

  writeFailed(records: readonly CounterRecord[], _failed: Failure, time: ShardTime): Output {
    for (const { name } of records) this.#restoreDeadline(name);
    return this.#output(time);
  }

  read(name: string): number | undefined {
    return this.#counts.committed(name).get('')?.total;
  }

  #restoreDeadline(name: string): void {
    this.#deadlines.set(name, this.#counts.latest(name).get('')?.expiresMs ?? Infinity);
  }

  #output(time: ShardTime, records: Output['records'] = [], replies: Output['replies'] = []): Output {
    return {
      records,
      replies,
      nextDeadlineMs: time.nowMs + this.#deadlines.nextDeadlineMs - time.timestampMs,
    };
  }
}

class CounterPartition extends CoordinatedPartition<CounterTypes> {
  readonly #shard: CounterShard;

  constructor(options: ConstructorParameters<typeof CoordinatedPartition>[0], shard: CounterShard) {
    super(options, shard);
    this.#shard = shard;
  }

  get replayed(): readonly string[] {
    return this.#shard.replayed;
  }

  read(name: string): number | string | undefined {
    return this.rejection()?.error ?? this.#shard.read(name);
  }
}

export class CounterNode extends ReplicaNode {
  #coordinator: Coordinator<CounterTypes, CounterPartition> | undefined;
  #topicId: TopicId | undefined;
  readonly bugs: unknown[] = [];
  /** See `Shard`. Takes effect after a restart. */
  skipsReplaced = false;

  static override async start(plan: TopicPlan = {}): Promise<CounterNode> {
    const node = new CounterNode();
    await node.open();
    node.#topicId = await node.createTopic(COUNTERS, plan);
    await node.clock.advance(10);
    return node;
  }

  get coordinator(): Coordinator<CounterTypes, CounterPartition> {
    return this.#coordinator!;
  }

  get partition(): Partition {
    return this.replicas.partition(COUNTERS, 0 as PartitionIndex)!;
  }

  protected override beforeStart(): void {
    this.#coordinator = new Coordinator<CounterTypes, CounterPartition>({
      self: SELF,
      clock: this.clock,
      codecs: {} as Codecs,
      limits: defaultCoordinatorLimits,
      memory: new StateMemory({
        self: SELF,
        clock: this.clock,
        image: () => this.replicas.image,
        capacityBytes: Infinity,
      }),
      topic: COUNTERS,
      keyName: 'counter',
      commitTimeout: { ms: COMMIT_TIMEOUT_MS, setting: 'counter.timeout.ms' },
      image: () => this.replicas.image,
      open: (options) => new CounterPartition(options, new CounterShard(this.skipsReplaced)),
      onError: (cause, doing) => this.errors.push(`${doing}: ${String(cause)}`),
      onFatal: (cause) => this.bugs.push(cause),
    });
    this.#coordinator.follow(this.replicas);
  }

  override async close(): Promise<void> {
    this.#coordinator?.close();
    await super.close();
    if (this.bugs.length > 0) throw this.bugs[0];
  }

  async restart(): Promise<void> {
    await this.close();
    await this.open();
    await this.clock.advance(10);
  }

  /** Changes the first partition as the controller would. */
  decide(what: { readonly isr?: readonly number[]; readonly leader?: number }): void {
    const isr = what.isr as BrokerId[] | undefined;
    const leader = what.leader as BrokerId | undefined;
    const partition = 0 as PartitionIndex;
    this.change({ type: 'partitionChange', topicId: this.#topicId!, partition, isr, leader });
  }

  /** Adds to a counter. `seen` is the total or the error, once there is one. */
  add(name: string, add: number, keepMs = 3_600_000): { seen: number | string | undefined } {
    const outcome: { seen: number | string | undefined } = { seen: undefined };
    void this.coordinator.send(name, { name, add, keepMs }).response.then((response) => {
      outcome.seen = response.ok ? response.total : response.error;
    });
    return outcome;
  }

  /** The committed total, or the error. */
  read(name: string): number | string | undefined {
    const found = this.coordinator.find(name);
    return 'error' in found ? found.error : found.read(name);
  }
}
