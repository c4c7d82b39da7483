// The clients of one partition of the tiering workload. They call the replica managers directly, and never
// repeat a batch.

import type { Offset, ProducerEpoch, ProducerId } from '@tidemark/core';
import { BatchBuilder, type BuildOptions, readBatchHeader } from '@tidemark/record';
import type { Partition, ReplicaManager, TransactionPartition } from '@tidemark/replica';
import { RecordAges } from '../cluster/checkers/record-ages.ts';
import type { SimHost } from '../cluster/nodes/sim-host.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import { isAborting, TieredHistory } from './tiered-history.ts';
import { type TieredTopicOptions, TOTAL_RETENTION } from './tiering-options.ts';

interface Target {
  readonly host: SimHost;
  readonly replicas: ReplicaManager;
  readonly replica: Partition;
}

const TIMEOUT_MS = 400;
const MAX_OPEN_TRANSACTIONS = 2;
const MAX_TRANSACTION_MS = 300;
const MAX_BACKDATING_MS = 100;

export class TieredPartition {
  readonly history: TieredHistory;
  readonly address: TransactionPartition;
  readonly #world: SimWorld;
  readonly #prng: SimPrng;
  readonly #ages: RecordAges;
  readonly #builder = new BatchBuilder({ capacityBytes: 256 });
  readonly #openTransactions = new Set<number>();
  #count = 0;
  #position = 0;
  /** Of the reader that reads everything once more after healing. */
  readonly #audit = { position: 0, isReading: false };

  constructor(world: SimWorld, address: TransactionPartition, options: TieredTopicOptions, prng: SimPrng) {
    this.#world = world;
    this.address = address;
    this.#prng = prng;
    this.#ages = new RecordAges(world, address.topic, address.partition);
    this.history = new TieredHistory(
      (checker, what) => world.violations.report(checker, `${address.topic}-${address.partition}: ${what}`),
      options,
    );
  }

  observe(): void {
    this.#ages.observe();
    this.history.aged(this.#ages.endOfOlder(TOTAL_RETENTION.ms - MAX_BACKDATING_MS));
    for (const { host, replicas, replica } of this.#targets())
      this.history.checkReplica(host.id, replica, replicas.image.remoteTopic(replica.topicId)?.prefix);
  }

  produce(): void {
    const leader = this.#leader();
    if (leader === undefined) return;
    const batch = this.#batch();
    const partitions = [{ address: this.address, currentLeaderEpoch: undefined, bytes: batch.slice() }];
    const { outcomes } = leader.host.node!.producePath!.produce({
      acks: 'all',
      timeoutMs: TIMEOUT_MS,
      partitions,
    });
    this.#onResponse(leader, outcomes, ([outcome]) => {
      if (outcome?.receipt === undefined) return;
      this.#world.work.batches++;
      this.#world.work.records += readBatchHeader(batch).recordCount;
      this.history.acknowledged(outcome.receipt.baseOffset, batch);
    });
  }

  /** Takes the part of the coordinator, so that the outcome is known when the records are written. */
  transact(): void {
    if (this.#openTransactions.size >= MAX_OPEN_TRANSACTIONS) return;
    const { clock } = this.#world;
    const producer = { producerId: ++this.#count as ProducerId, producerEpoch: 0 as ProducerEpoch };
    const committed = !isAborting(producer.producerId);
    const marker = { ...producer, committed, coordinatorEpoch: 0, transactionVersion: 0 } as const;
    let baseSequence = 0;
    const append = (): void => {
      const bytes = this.#batch({ ...producer, baseSequence, isTransactional: true });
      const header = readBatchHeader(bytes);
      baseSequence += header.recordCount;
      this.#leader()?.replica.append(bytes, [{ at: 0, ...header }]);
      clock.after(this.#prng.below(MAX_TRANSACTION_MS / 2), this.#prng.chance(2) ? append : end);
    };
    const end = (): void => {
      if (!this.#openTransactions.has(producer.producerId)) return;
      clock.after(TIMEOUT_MS / 2, end);
      const leader = this.#leader();
      if (leader === undefined) return;
      this.#onResponse(leader, leader.replicas.appendMarker(this.address, marker, TIMEOUT_MS), (failed) => {
        if (failed === undefined) this.#openTransactions.delete(producer.producerId);
      });
    };
    this.#openTransactions.add(producer.producerId);
    append();
  }

  deleteRecords(): void {
    const leader = this.#leader();
    if (leader === undefined) return;
    const { log, highWatermark, leaderEpoch } = leader.replica;
    const boundaries = [log.localLogStartOffset, log.remoteEndOffset, highWatermark];
    const before = this.#prng.chance(4) ? this.#prng.pick(boundaries) : this.#anyOffset(leader.replica);
    this.history.deleting(before);
    const deleting = leader.replicas.deleteRecords(
      [{ address: this.address, beforeOffset: before }],
      TIMEOUT_MS,
    );
    this.#onResponse(leader, deleting, ([outcome]) => {
      if (outcome!.failure === undefined) this.history.deleted(before, leaderEpoch);
    });
  }

  /** Reads on from a leader or a follower, and sometimes seeks. */
  read(): void {
    const target = this.#prng.chance(2) ? this.#leader() : this.#anyOf(this.#targets());
    if (target === undefined) return;
    if (this.#prng.chance(8) || this.#position < target.replica.log.logStartOffset)
      this.#position = this.#anyOffset(target.replica);
    this.#fetch(target, this.#position, (next) => (this.#position = next));
  }

  lookUp(): void {
    const leader = this.#leader();
    if (leader === undefined) return;
    const { clock } = this.#world;
    const timestampMs = Math.floor(clock.wallMs()) - this.#prng.below(Math.ceil(clock.monotonicMs()));
    const { logStartOffset } = leader.replica.log;
    const query = { kind: 'timestamp', timestampMs } as const;
    const listing = leader.replicas.listOffsets([
      { address: this.address, currentLeaderEpoch: undefined, query },
    ]);
    this.#onResponse(leader, listing, ([outcome]) => {
      if (outcome!.offset >= 0) this.history.lookedUp(timestampMs, outcome!.offset, logStartOffset);
    });
  }

  /** What the run still waits for after healing. Reading this continues the audit. */
  get missing(): string | undefined {
    const name = `${this.address.topic}-${this.address.partition}`;
    const leader = this.#leader();
    if (leader === undefined) return `a leader of ${name}`;
    const { log, lastStableOffset, inSyncReplicas } = leader.replica;
    if (inSyncReplicas.length < this.#targets().length) return `the in-sync replicas of ${name}`;
    if (this.#openTransactions.size > 0 || lastStableOffset < log.nextOffset)
      return `the last stable offset of ${name}, which is ${lastStableOffset} of ${log.nextOffset}`;
    this.history.checkEnd(lastStableOffset);
    const audit = this.#audit;
    audit.position = Math.max(audit.position, log.logStartOffset);
    if (audit.position >= lastStableOffset) return undefined;
    if (!audit.isReading) {
      audit.isReading = true;
      this.#fetch(leader, audit.position, (position) => Object.assign(audit, { position, isReading: false }));
    }
    return `a read of ${name} at offset ${audit.position}`;
  }

  #fetch(target: Target, offset: number, onPosition: (offset: number) => void): void {
    const { host, replicas, replica } = target;
    const remoteEnd = replica.log.remote?.state.endOffset ?? 0;
    const isCommitted = !this.#prng.chance(4);
    const maxBytes = this.#prng.pick([1, 300, 4_096]);
    const { response } = replicas.fetch({
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes,
      isolationLevel: isCommitted ? 'read_committed' : 'read_uncommitted',
      location: { rack: replicas.image.broker(host.id)?.rack ?? '', client: 'tiering' },
      partitions: [
        {
          address: this.address,
          currentLeaderEpoch: replica.leaderEpoch,
          fetchOffset: offset as Offset,
          maxBytes,
        },
      ],
    });
    this.#onResponse(target, response, (fetched) => {
      const outcome = 'outcomes' in fetched ? fetched.outcomes[0] : undefined;
      onPosition(Math.max(offset, outcome?.nextOffset ?? 0));
      if (outcome === undefined) return;
      const batches = { offset, parts: outcome.parts, aborted: isCommitted ? outcome.aborted : undefined };
      this.history.observed(`a fetch from node ${host.id}`, batches, remoteEnd);
    });
  }

  /** The responses of a process that has ended are lost. */
  #onResponse<T>({ host, replicas }: Target, response: Promise<T>, handle: (response: T) => void): void {
    void response.then((value) => {
      if (host.node?.replicas === replicas) handle(value);
    });
  }

  #targets(): readonly Target[] {
    const { topic, topicId, partition } = this.address;
    return this.#world.hosts.flatMap((host) => {
      const replicas = host.node?.replicas;
      const replica = replicas?.partition(topic, partition);
      return replica?.topicId === topicId && !host.isPaused ? [{ host, replicas: replicas!, replica }] : [];
    });
  }

  /** It may be deposed. */
  #leader(): Target | undefined {
    return this.#anyOf(this.#targets().filter(({ replica }) => replica.isLeader));
  }

  #anyOf(targets: readonly Target[]): Target | undefined {
    return targets.length === 0 ? undefined : this.#prng.pick(targets);
  }

  #anyOffset({ log: { logStartOffset }, highWatermark }: Partition): Offset {
    return (logStartOffset + this.#prng.below(Math.max(1, highWatermark - logStartOffset))) as Offset;
  }

  /** Timestamps are out of order between batches, and equal within one. */
  #batch(options?: BuildOptions): Uint8Array {
    const timestampMs = Math.floor(this.#world.clock.wallMs()) - this.#prng.below(MAX_BACKDATING_MS);
    this.#builder.reset();
    for (let left = 1 + this.#prng.below(3); left > 0; left--)
      this.#builder.append(timestampMs, null, Buffer.from(`${++this.#count}`));
    return this.#builder.build(options).slice();
  }
}
