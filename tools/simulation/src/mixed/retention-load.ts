// Writes a topic without settings of its own, and commits offsets for groups that are never used again. Each
// record and offset must stay unless all brokers with replicas were given a file that removes it.

import type { MetadataImage } from '@tidemark/controller';
import {
  FIRST_METADATA_VERSION_LEVEL,
  type Offset,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { type Generation, type GroupId, NO_MEMBER_ID } from '@tidemark/group';
import type { PartitionLog } from '@tidemark/log';
import { BatchBuilder, RecordCursor } from '@tidemark/record';
import { RecordAges } from '../cluster/checkers/record-ages.ts';
import { openReplicas, partitionStatesOf, RECORD_TOPIC } from '../cluster/checkers/replica-checks.ts';
import { leaderOf } from '../cluster/loads/record-client.ts';
import { metadataOf } from '../cluster/nodes/production-image.ts';
import { simCodecs } from '../ports/sim-codecs.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import {
  allows,
  type BrokerFile,
  type Removal,
  SHORT_OFFSETS_MS,
  SHORT_RETENTION_MS,
  SMALL_RETENTION_BYTES,
} from './broker-files.ts';
import { COMMAND_TIMEOUT_MS, holdersIn, type MixedCluster } from './mixed-cluster.ts';

export const DEFAULTS_TOPIC = 'defaults';
export const DEFAULTS_PARTITIONS = 3;

const RECORD_PAUSE_MS = 50;
const COMMIT_PAUSE_MS = 500;
const KEYS = 3;
const VALUE = new Uint8Array(100);
/** A batch with one record. */
const MAX_BYTES_PER_OFFSET = 180;
/** A removal that was allowed when it began may take this long, in ms. */
const GRACE_MS = 500;
/** The clocks of two coordinators differ by less, in ms. */
const CLOCK_ERROR_MS = 2_000;
/** A new coordinator waits for up to two minutes before it expires offsets. */
const MAX_EXPIRY_DELAY_MS = 130_000;
const COMMITTED = { topic: RECORD_TOPIC, partition: 0 as PartitionIndex };

interface WatchedPartition {
  readonly ages: RecordAges;
  /** The log may start here. */
  removableEnd: number;
  /** Records below it may be missing. */
  compactableEnd: number;
}

export class RetentionLoad {
  readonly #cluster: MixedCluster;
  readonly #prng: SimPrng;
  readonly #partitions: readonly WatchedPartition[];
  readonly #builder = new BatchBuilder({ capacityBytes: 256 });
  /** When some node last had a reason to remove data in this way, in monotonic time. */
  readonly #allowedMs = new Map<Removal, number>();
  /** The groups with an acknowledged offset, and when it was sent. */
  readonly #commits = new Map<GroupId, number>();

  constructor(cluster: MixedCluster, prng: SimPrng) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#partitions = Array.from({ length: DEFAULTS_PARTITIONS }, (_, partition) => ({
      ages: new RecordAges(cluster.world, DEFAULTS_TOPIC, partition),
      removableEnd: 0,
      compactableEnd: 0,
    }));
  }

  start(): void {
    this.#cluster.onStep(() => this.#observe());
    this.#repeat(RECORD_PAUSE_MS, () => this.#produce());
    this.#repeat(COMMIT_PAUSE_MS, () => this.#commit());
  }

  /** Looks for compacted records and expired offsets. Nothing may fail meanwhile. */
  async audit(): Promise<void> {
    const { clock, violations } = this.#cluster.world;
    for (const { id, log, partition, highWatermark } of this.#replicas()) {
      const from = Math.max(log.logStartOffset, this.#partitions[partition]!.compactableEnd);
      const gap = await clock.settle(firstGap(log, from, highWatermark));
      if (gap === undefined) continue;
      const what = `${log.name}: node ${id} has lost offset ${gap}, but not all brokers with replicas compact`;
      violations.report('removed-too-early', what);
    }
    const allowedMs = this.#allowedMs.get('offsets') ?? -Infinity;
    for (const [groupId, sentMs] of this.#commits) {
      const mayExpire = sentMs + SHORT_OFFSETS_MS - CLOCK_ERROR_MS <= allowedMs + GRACE_MS;
      if (!mayExpire && this.#hasOffset(groupId) === false)
        violations.report('removed-too-early', `the offset of ${groupId} has expired`);
    }
  }

  /** Waits until retention has removed all present records, if `file` demands that. */
  async expectRemovals(file: BrokerFile): Promise<void> {
    // Compaction keeps a log small, and merges old segments with new ones.
    if (allows(file, 'compaction') || !(allows(file, 'age') || allows(file, 'size'))) return;
    const ends = this.#partitions.map(({ ages }) => ages.end);
    await this.#cluster.until('removed-record-kept', () => {
      const kept = this.#replicas().find(({ log, partition }) => log.logStartOffset < ends[partition]!);
      return kept && `the retention of ${kept.log.name} on node ${kept.id}`;
    });
  }

  /** Waits until the oldest offset has expired, if `file` demands that. */
  async expectExpiry(file: BrokerFile): Promise<void> {
    const [oldest] = this.#commits.keys();
    if (!allows(file, 'offsets') || oldest === undefined) return;
    const missing = () => (this.#hasOffset(oldest) === false ? undefined : `the expiry of ${oldest}`);
    await this.#cluster.until('removed-record-kept', missing, MAX_EXPIRY_DELAY_MS);
  }

  #observe(): void {
    const { world, nowMs } = this.#cluster;
    for (const { node } of world.hosts) {
      if (node?.replicas === undefined) continue;
      const image = metadataOf(node.image);
      const holders = [...holdersIn(image)];
      for (const removal of ['age', 'size', 'compaction', 'offsets'] as const)
        if (this.#isAllowed(image, holders, removal)) this.#allowedMs.set(removal, nowMs);
    }
    const may = (removal: Removal): boolean =>
      nowMs - (this.#allowedMs.get(removal) ?? -Infinity) <= GRACE_MS;
    for (const watched of this.#partitions) {
      const { ages } = watched;
      ages.observe();
      if (may('compaction')) watched.compactableEnd = ages.end;
      watched.removableEnd = Math.max(
        watched.removableEnd,
        may('age') ? ages.endOfOlder(SHORT_RETENTION_MS) : 0,
        may('size') ? ages.end - SMALL_RETENTION_BYTES / MAX_BYTES_PER_OFFSET : 0,
      );
    }
    for (const { id, log, partition } of this.#replicas()) {
      const { removableEnd, compactableEnd } = this.#partitions[partition]!;
      const end = Math.floor(Math.max(removableEnd, compactableEnd));
      if (log.logStartOffset <= end) continue;
      const what = `${log.name}: node ${id} starts at ${log.logStartOffset}, but a broker with replicas was told to keep the records from ${end} on`;
      world.violations.report('removed-too-early', what);
    }
  }

  /** At the first level, the metadata has no settings of brokers, so each acts on its own file. */
  #isAllowed(image: MetadataImage, holders: readonly number[], removal: Removal): boolean {
    const agrees = (id: number): boolean =>
      this.#cluster.filesOf(id, image).some((file) => allows(file, removal));
    if (image.metadataVersion === FIRST_METADATA_VERSION_LEVEL) return holders.some(agrees);
    return holders.length > 0 && holders.every(agrees);
  }

  #replicas() {
    const { world } = this.#cluster;
    return partitionStatesOf(world, DEFAULTS_TOPIC).flatMap((state) =>
      openReplicas(world, state).map((replica) => ({ ...replica, partition: state.partition })),
    );
  }

  /** Undefined while the group has no coordinator. */
  #hasOffset(groupId: GroupId): boolean | undefined {
    for (const { node } of this.#cluster.world.hosts) {
      const response = node?.groups?.fetchOffsets(groupId, [COMMITTED]);
      if (response?.ok === true) return response.offsets[0]!.committed !== undefined;
    }
    return undefined;
  }

  /** Ignores the outcome, because the checks only look at the logs. */
  #produce(): void {
    const { world } = this.#cluster;
    const partition = this.#prng.below(DEFAULTS_PARTITIONS) as PartitionIndex;
    const found = leaderOf(world, DEFAULTS_TOPIC, partition, this.#prng);
    if (found === undefined || found.host.isPaused) return;
    this.#builder.reset();
    this.#builder.append(Math.ceil(world.clock.wallMs()), Buffer.from(`${this.#prng.below(KEYS)}`), VALUE);
    const address = {
      topic: DEFAULTS_TOPIC as TopicName,
      topicId: found.place.topicId as TopicId,
      partition,
    };
    const partitions = [{ address, currentLeaderEpoch: undefined, bytes: this.#builder.build().slice() }];
    found.host.node?.producePath?.produce({ acks: 'all', timeoutMs: COMMAND_TIMEOUT_MS, partitions });
  }

  /** Only the coordinator accepts it. */
  #commit(): void {
    const { world, nowMs } = this.#cluster;
    const groupId = `idle-${Math.floor(nowMs)}` as GroupId;
    for (const host of world.hosts) {
      const { node, isPaused } = host;
      if (node?.serving === undefined || isPaused) continue;
      const { response } = node.groups!.send<'commitOffsets'>({
        type: 'commitOffsets',
        groupId,
        memberId: NO_MEMBER_ID,
        instanceId: undefined,
        generation: -1 as Generation,
        offsets: [{ ...COMMITTED, offset: 0, leaderEpoch: -1, metadata: '' }],
      });
      void response.then((sent) => {
        if (host.node === node && sent.ok && sent.partitions[0]!.outcome.ok)
          this.#commits.set(groupId, nowMs);
      });
    }
  }

  #repeat(pauseMs: number, work: () => void): void {
    this.#cluster.world.clock.after(1 + this.#prng.below(2 * pauseMs), () => {
      work();
      this.#repeat(pauseMs, work);
    });
  }
}

/**
 * The first offset in the range that has no record. Undefined also if retention removes the range meanwhile.
 */
async function firstGap(log: PartitionLog, from: number, upTo: Offset): Promise<number | undefined> {
  if (from >= upTo) return undefined;
  const read = await log.read(from as Offset, { maxBytes: 1024 * 1024, upTo, atLeastOne: true });
  if (!read.ok) return undefined;
  const cursor = new RecordCursor({ codecs: simCodecs });
  let next = from;
  for (const part of read.parts) {
    cursor.load(part, from);
    while (cursor.next()) if (cursor.offset !== next++) return next - 1;
  }
  return undefined;
}
