// The data plane workload: a topic with three replicas per partition, and producers and consumers for each
// partition. At the end all replicas must be identical and contain all records that must not be lost.

import { partitionName, type Offset, type PartitionIndex } from '@tidemark/core';
import { batchBaseOffset, batchLeaderEpoch, batchSizeBytes } from '@tidemark/record';
import { describeReplica, type UnifiedLog } from '@tidemark/replica';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { RecordHistory } from '../checkers/record-history.ts';
import { openReplicas, partitionStatesOf, RECORD_TOPIC } from '../checkers/replica-checks.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import type { PartitionMetadata } from '../nodes/simulated-node.ts';
import { RecordConsumer, RecordProducer, readRecordValues, type ClientLink } from './record-client.ts';
import { RecordDeleter } from './record-deleter.ts';
import { tryCreateTopic } from './try-create-topic.ts';

export interface RecordLoadOptions {
  readonly partitions: number;
  readonly producersPerPartition: number;
  /** Number of partitions, starting with the first, that also have a producer with acks=1. */
  readonly weakPartitions: number;
  /** Average time between two batches of a producer in milliseconds. */
  readonly pauseMs: number;
  /**
   * Producers alternate between work and rest. In an idle partition, the leader's knowledge of its followers
   * does not change.
   */
  readonly turn: { readonly workMs: number; readonly restMs: number };
  /** Average time between two deletions in a partition in milliseconds. Undefined: no deletions. */
  readonly deletePauseMs?: number | undefined;
  readonly link: ClientLink;
  /** Maximum number of records in a batch. Default: 3. */
  readonly batchRecords?: number | undefined;
  /** Whether each producer draws a codec. Default: false. */
  readonly compresses?: boolean | undefined;
}

export class RecordLoad {
  readonly #world: SimWorld;
  readonly #history: RecordHistory;
  readonly #options: RecordLoadOptions;
  readonly #prng: SimPrng;
  readonly #producers: RecordProducer[] = [];
  readonly #consumers: RecordConsumer[] = [];
  readonly #deleters: RecordDeleter[] = [];
  #isCreated = false;
  #isStopped = false;

  constructor(world: SimWorld, history: RecordHistory, options: RecordLoadOptions, prng: SimPrng) {
    this.#world = world;
    this.#history = history;
    this.#options = options;
    this.#prng = prng;
    const {
      partitions,
      producersPerPartition,
      weakPartitions,
      link,
      batchRecords = 3,
      compresses = false,
    } = options;
    let id = 0;
    for (let partition = 0; partition < partitions; partition++) {
      const isWeak = partition < weakPartitions;
      for (let each = isWeak ? -1 : 0; each < producersPerPartition; each++) {
        const acks = each < 0 ? 'leader' : 'all';
        const partitionState = {
          topic: RECORD_TOPIC,
          partition,
          id: ++id,
          acks,
          link,
          batchRecords,
          compresses,
        } as const;
        this.#producers.push(new RecordProducer(world, history, partitionState, prng.fork(`producer ${id}`)));
      }
      const forked = prng.fork(`consumer ${partition}`);
      const consumer = new RecordConsumer(world, history, RECORD_TOPIC, partition, forked);
      this.#consumers.push(consumer);
      const partitionState = { topic: RECORD_TOPIC, partition, link, consumer };
      this.#deleters.push(
        new RecordDeleter(world, history, partitionState, prng.fork(`deleter ${partition}`)),
      );
    }
  }

  start(): void {
    this.#create();
    const { pauseMs } = this.#options;
    for (const producer of this.#producers) {
      this.#every(pauseMs, () => {
        if (this.#isCreated && !this.#isResting) producer.produce();
      });
    }
    for (const consumer of this.#consumers) {
      this.#every(pauseMs, () => {
        if (this.#isCreated) consumer.poll();
      });
    }
    this.#startDeleters();
  }

  #startDeleters(): void {
    const { deletePauseMs } = this.#options;
    if (deletePauseMs === undefined) return;
    for (const deleter of this.#deleters) {
      this.#every(deletePauseMs, () => {
        if (this.#isCreated) deleter.delete();
      });
    }
  }

  get #isResting(): boolean {
    const { workMs, restMs } = this.#options.turn;
    return this.#world.clock.monotonicMs() % (workMs + restMs) > workMs;
  }

  /** Stops new batches. Batches in progress are retried until they are acknowledged. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Makes every producer send one more batch, also after `stop`. */
  produceOnce(): void {
    if (this.#isCreated) for (const producer of this.#producers) producer.produce();
  }

  /** The acknowledgement that a producer waits for, or undefined. */
  get unacknowledged(): string | undefined {
    const busy = this.#producers.find(({ isIdle }) => !isIdle);
    return busy && `an acknowledgement for a producer of ${busy.name} (${busy.lastFailure})`;
  }

  /** Why the replicas are not identical or the producers are not done yet, or undefined. */
  get missing(): string | undefined {
    const { unacknowledged } = this;
    if (unacknowledged !== undefined) return unacknowledged;
    for (const partitionState of this.#partitionStates()) {
      const name = partitionName(partitionState.topic, partitionState.partition);
      if (partitionState.isr.length < partitionState.replicas.length)
        return `in-sync replicas of ${name}: ${partitionState.isr.join()}`;
      const replicas = openReplicas(this.#world, partitionState);
      if (replicas.length < partitionState.replicas.length) return `a replica of ${name}`;
      const ends = replicas.map(({ log, highWatermark }) => `${log.logEndOffset}/${highWatermark}`);
      if (new Set(ends).size > 1 || replicas[0]!.highWatermark !== replicas[0]!.log.logEndOffset) {
        return `an end of ${name}: ${ends.join(' ')}`;
      }
    }
    return undefined;
  }

  /** The state of every replica. */
  describe(): string {
    return this.#partitionStates()
      .map((partitionState) => this.#described(partitionState))
      .join('; ');
  }

  /** Call this when `missing` is undefined. */
  async check(): Promise<void> {
    for (const partitionState of this.#partitionStates()) {
      const name = partitionName(partitionState.topic, partitionState.partition);
      let first:
        | { readonly id: number; readonly bytes: string; readonly parts: readonly Uint8Array[] }
        | undefined;
      const replicas = openReplicas(this.#world, partitionState).map(({ id, replica }) => ({
        id,
        log: replica.log,
      }));
      // A failed leader's followers may have deleted records that its successor kept. That deletion was never
      // acknowledged.
      const start = Math.max(...replicas.map(({ log }) => log.logStartOffset)) as Offset;
      // A duplicated request may still arrive and be appended during this read.
      const ends = replicas.map(({ id, log }) => ({ id, log, end: log.logEndOffset }));
      for (const { id, log, end } of ends) {
        const parts = await readAll(log, start, end);
        // A read from the object store takes seconds, in which a move can remove the replica.
        const { replicas: assigned } = this.#partitionStates()[partitionState.partition]!;
        if (!assigned.some((each) => each === id)) continue;
        const bytes = Buffer.concat(parts).toString('base64');
        if (first === undefined) {
          first = { id, bytes, parts };
          const { values, baseOffset, gapAt } = readRecordValues(parts);
          if (gapAt !== undefined) {
            this.#world.violations.report('offset-gap', `${name}: offset ${gapAt} is missing on node ${id}`);
          }
          this.#history.check(name, values.length === 0 ? end : baseOffset, values);
        } else if (first.bytes !== bytes) {
          const other = firstOther(parts, first.parts);
          this.#world.violations.report(
            'replica-mismatch',
            `${name} differs between nodes ${id} and ${first.id}: ${other}`,
          );
        }
      }
    }
  }

  #described({ topic, partition, leader, leaderEpoch, isr, replicas }: PartitionMetadata): string {
    const ends = this.#world.hosts.flatMap(({ id, node }) => {
      if (node === undefined) return [];
      const found = node.replicas?.partition(topic, partition as PartitionIndex);
      if (found === undefined) return [`${id}: none`];
      const { roleState, logEndOffset, flushedOffset, highWatermark } = describeReplica(found);
      const why = 'rejection' in roleState ? (roleState.rejection?.message ?? '') : '';
      const state = roleState.role === 'follower' ? roleState.state : '';
      return [
        `${id}: ${roleState.role} ${state} ${found.leaderEpoch} ${logEndOffset}/${flushedOffset}/${highWatermark} ${why}`,
      ];
    });
    return `${partition}: leader ${leader} in ${leaderEpoch}, isr ${isr.join()} of ${replicas.join()}: ${ends.join(', ')}`;
  }

  #partitionStates(): readonly PartitionMetadata[] {
    return partitionStatesOf(this.#world, RECORD_TOPIC);
  }

  /** Retries until the topic exists. Repeated creations are rejected. */
  #create(): void {
    const { clock, hosts } = this.#world;
    const { node } = hosts[this.#prng.below(hosts.length)]!;
    const again = (): void => void clock.after(50, () => this.#create());
    if (this.#partitionStates().length > 0) {
      this.#isCreated = true;
      return;
    }
    if (this.#isStopped) return;
    if (node?.holdsRecords !== true) {
      again();
      return;
    }
    tryCreateTopic(clock, node, RECORD_TOPIC, this.#options.partitions, again);
  }

  #every(pauseMs: number, work: () => void): void {
    this.#world.clock.after((this.#prng.below(2_000) * pauseMs) / 1_000, () => {
      if (this.#isStopped) return;
      work();
      this.#every(pauseMs, work);
    });
  }
}

async function readAll(log: UnifiedLog, start: Offset, end: Offset): Promise<readonly Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for (let offset = start; offset < end;) {
    const read = await log.read(offset, { maxBytes: 1024 * 1024, upTo: end, atLeastOne: true });
    if (!read.ok || read.nextOffset === offset) break;
    parts.push(...read.parts);
    offset = read.nextOffset;
  }
  return parts;
}

/** Describes the first batch in which two logs differ. */
function firstOther(parts: readonly Uint8Array[], others: readonly Uint8Array[]): string {
  const [batches, wanted] = [batchesIn(parts), batchesIn(others)];
  const isOther = (batch: Uint8Array, at: number): boolean => Buffer.compare(batch, wanted[at]!) !== 0;
  const found = batches.slice(0, wanted.length).findIndex(isOther);
  const at = found < 0 ? Math.min(batches.length, wanted.length) : found;
  return `${described(batches[at])}, not ${described(wanted[at])}`;
}

function batchesIn(parts: readonly Uint8Array[]): readonly Uint8Array[] {
  const batches: Uint8Array[] = [];
  for (const part of parts) {
    for (let at = 0; at < part.length; at += batchSizeBytes(part, at)) {
      batches.push(part.subarray(at, at + batchSizeBytes(part, at)));
    }
  }
  return batches;
}

function described(batch: Uint8Array | undefined): string {
  if (batch === undefined) return 'nothing';
  return `${readRecordValues([batch]).values.join(' ')} at ${batchBaseOffset(batch)} of epoch ${batchLeaderEpoch(batch)}`;
}
