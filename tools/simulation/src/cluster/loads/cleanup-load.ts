// A workload for log cleanup, with a compacted topic and one with a short retention. Records have no
// timestamps or unusual ones, wall clocks jump by a day, and readers use the brokers' in-memory data. After
// the producers have stopped, every replica must contain one record per key with its original timestamp, and
// no expired records.

import { type BrokerConfig, topicConfigOf, type TopicConfig } from '@tidemark/config';
import type { LeaderEpoch, Offset, PartitionIndex, TopicId, TopicName } from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import { BatchBuilder, compressionTypes, RecordCursor } from '@tidemark/record';
import { simCodecs as codecs } from '../../ports/sim-codecs.ts';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { openReplicas, partitionStatesOf } from '../checkers/replica-checks.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import type { PartitionMetadata } from '../nodes/simulated-node.ts';
import { leaderOf } from './record-client.ts';
import { tryCreateTopic } from './try-create-topic.ts';

export interface CleanupLoadOptions {
  /** Average time between two batches for a topic in milliseconds. */
  readonly pauseMs: number;
  /** Whether each batch draws a codec. Default: false. */
  readonly compresses?: boolean | undefined;
}

const COMPACTED = 'compacted';
const EXPIRING = 'expiring';
const NO_LIMIT_TEXT = '9223372036854775807';
/** The dirty ratio never exceeds 1, so only max.compaction.lag.ms triggers compaction. */
const overrides: Readonly<Record<string, ReadonlyMap<string, string>>> = {
  [COMPACTED]: new Map([
    // DeleteRecords requires the policy `delete`.
    ['cleanup.policy', 'compact,delete'],
    ['retention.ms', '-1'],
    ['delete.retention.ms', NO_LIMIT_TEXT],
    ['max.compaction.lag.ms', '1500'],
    ['min.cleanable.dirty.ratio', '1'],
  ]),
  [EXPIRING]: new Map([['retention.ms', '1000']]),
};
/** Intervals of the brokers' cleanup tasks in milliseconds. */
export const cleanupIntervals = { retentionMs: 500, cleanMs: 300 };

export const isCleanupTopic = (topic: string): boolean => Object.hasOwn(overrides, topic);

/** The configuration of a topic of this workload. Undefined for other topics. */
export function cleanupConfig(broker: BrokerConfig, topic: string): TopicConfig | undefined {
  const own = isCleanupTopic(topic) ? overrides[topic] : undefined;
  return own === undefined ? undefined : topicConfigOf(broker, own);
}

/** Every timestamp is this value plus a whole number of seconds. */
const FIRST_TIMESTAMP = 1_800_000_000_001;
const KEYS = 5;
const TIMEOUT_MS = 400;

interface Found {
  readonly offset: number;
  readonly key: string;
  readonly timestampMs: number;
}

export class CleanupLoad {
  readonly #world: SimWorld;
  readonly #pauseMs: number;
  readonly #compresses: boolean;
  readonly #prng: SimPrng;
  readonly #builder = new BatchBuilder({ capacityBytes: 512 });
  #isStopped = false;
  #isLooking = false;
  #missing: string | undefined = 'a check of the logs that remove records';

  constructor(world: SimWorld, { pauseMs, compresses = false }: CleanupLoadOptions, prng: SimPrng) {
    this.#world = world;
    this.#pauseMs = pauseMs;
    this.#compresses = compresses;
    this.#prng = prng;
  }

  start(): void {
    for (const topic of [COMPACTED, EXPIRING]) {
      this.#create(topic);
      this.#work(topic);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * What the latest check found: records that should have been removed, or failed lookups. Reading this
   * starts the next check.
   */
  get missing(): string | undefined {
    if (!this.#isLooking) {
      this.#isLooking = true;
      void this.#check().then((missing) => {
        this.#missing = missing;
        this.#isLooking = false;
      });
    }
    return this.#missing;
  }

  #create(topic: string): void {
    const { clock, hosts } = this.#world;
    const { node } = hosts[this.#prng.below(hosts.length)]!;
    const again = (): void => void clock.after(50, () => this.#create(topic));
    if (this.#isStopped || partitionStatesOf(this.#world, topic).length > 0) return;
    if (node?.holdsRecords !== true) again();
    else tryCreateTopic(clock, node, topic, 1, again);
  }

  #work(topic: string): void {
    this.#world.clock.after((this.#prng.below(2_000) * this.#pauseMs) / 1_000, () => {
      if (this.#isStopped) return;
      this.#send(topic);
      this.#work(topic);
    });
  }

  /** Ignores the outcome, because the checks only compare the logs. */
  #send(topic: string): void {
    const found = leaderOf(this.#world, topic, 0, this.#prng);
    const replicas = found?.host.node?.replicas;
    if (found === undefined || replicas === undefined || found.host.isPaused) return;
    const { topicId, leaderEpoch } = found.place;
    const address = {
      topic: topic as TopicName,
      topicId: topicId as TopicId,
      partition: 0 as PartitionIndex,
    };
    const currentLeaderEpoch = leaderEpoch as LeaderEpoch;
    if (topic === COMPACTED && this.#prng.chance(20)) {
      const { log, highWatermark } = replicas.partition(topic, address.partition) ?? {};
      if (log === undefined || highWatermark === undefined) return;
      const span = Math.max(1, highWatermark - log.logStartOffset);
      const beforeOffset = (log.logStartOffset + this.#prng.below(span)) as Offset;
      void replicas.deleteRecords([{ address, beforeOffset }], TIMEOUT_MS);
      return;
    }
    const partitions = [{ address, currentLeaderEpoch, bytes: this.#batch(topic) }];
    void found.host.node!.producePath!.produce({ acks: 'leader', timeoutMs: TIMEOUT_MS, partitions })
      .outcomes;
  }

  #batch(topic: string): Uint8Array {
    const builder = this.#builder;
    builder.reset();
    const isTimed = topic === COMPACTED && this.#prng.chance(2);
    for (let left = 1 + this.#prng.below(3); left > 0; left--) {
      const timestampMs = isTimed ? FIRST_TIMESTAMP + 1_000 * this.#prng.below(100_000) : -1;
      const value = this.#prng.chance(4) ? null : new Uint8Array(this.#prng.below(60));
      builder.append(timestampMs, Buffer.from(`k${this.#prng.below(KEYS)}`), value);
    }
    const compression = this.#compresses ? this.#prng.pick(compressionTypes) : 'none';
    return builder.build({ compression, codecs }).slice();
  }

  async #check(): Promise<string | undefined> {
    for (const topic of [COMPACTED, EXPIRING]) {
      const [partitionState] = partitionStatesOf(this.#world, topic);
      // The topic was never created, so nothing was sent.
      if (partitionState === undefined) continue;
      const missing = await this.#checkPartition(partitionState);
      if (missing !== undefined) return missing;
    }
    return undefined;
  }

  async #checkPartition(partitionState: PartitionMetadata): Promise<string | undefined> {
    const replicas = openReplicas(this.#world, partitionState);
    if (replicas.length < partitionState.replicas.length) return `a replica of ${partitionState.topic}`;
    for (const { id, log } of replicas) {
      const where = `${partitionState.topic} on node ${id}`;
      const kept = log.logEndOffset - log.logStartOffset;
      if (partitionState.topic === EXPIRING && kept > 0)
        return `the removal of ${kept} expired offsets of ${where}`;
      const records = await recordsOf(log, (what) =>
        this.#world.violations.report('unreadable-batch', `${where}: ${what}`),
      );
      if (records === undefined) return `reading ${where}`;
      this.#checkTimes(where, records);
      const keys = new Set(records.map(({ key }) => key));
      if (keys.size < records.length)
        return `compaction of ${where}: ${records.length} records of ${keys.size} keys`;
      const largest = Math.max(-1, ...records.map(({ timestampMs }) => timestampMs));
      const expected = largest < 0 ? undefined : records.find(({ timestampMs }) => timestampMs === largest);
      const found = await log.maxTimestamp().catch(() => undefined);
      if (found?.offset !== expected?.offset) {
        return `the largest timestamp of ${where}: found ${found?.offset} instead of ${expected?.offset}`;
      }
    }
    return undefined;
  }

  #checkTimes(where: string, records: readonly Found[]): void {
    const changed = records.find(
      ({ timestampMs }) => timestampMs !== -1 && (timestampMs - FIRST_TIMESTAMP) % 1_000 !== 0,
    );
    if (changed === undefined) return;
    const what = `${where}: the record at ${changed.offset} has timestamp ${changed.timestampMs}, which was never sent`;
    this.#world.violations.report('timestamp-changed', what);
  }
}

/** All records from the log start offset on. Undefined if the log cannot be read at the moment. */
async function recordsOf(
  log: PartitionLog,
  onUnreadable: (what: string) => void,
): Promise<readonly Found[] | undefined> {
  const records: Found[] = [];
  const cursor = new RecordCursor({ codecs });
  const upTo = log.logEndOffset;
  for (let offset = log.logStartOffset; offset < upTo;) {
    const result = await Promise.resolve(log.read(offset, { maxBytes: 4_096, upTo, atLeastOne: true })).catch(
      () => undefined,
    );
    if (result?.ok !== true) return undefined;
    if (result.sizeBytes === 0) break;
    for (const part of result.parts) {
      cursor.load(part, offset);
      while (cursor.next()) {
        const key = Buffer.from(cursor.key() ?? []).toString();
        records.push({ offset: cursor.offset, key, timestampMs: cursor.timestampMs });
      }
      if (cursor.failure !== undefined) onUnreadable(cursor.failure.message);
    }
    offset = result.nextOffset;
  }
  return records;
}
