// Invariants for all replicas of record and group partitions. There is one leader per epoch. Replicas that
// may become leader have all committed records on disk and no deleted ones, and they were never truncated
// below the high watermark. A replica's high watermark never decreases (P8, P10). Checks run whenever a
// leadership starts or its high watermark advances, because a violation is often visible only for a few
// milliseconds. They also run periodically, for partitions without a leader.

import { OFFSETS_TOPIC, partitionName, type Offset, type PartitionIndex } from '@tidemark/core';
import { isCompacted, type PartitionLog } from '@tidemark/log';
import type { Partition } from '@tidemark/replica';
import { type PartitionMetadata } from '../nodes/simulated-node.ts';
import { type RecordHistory } from './record-history.ts';
import { type SimWorld } from '../nodes/sim-world.ts';

export const RECORD_TOPIC = 'records';

/** An open replica on a running node. */
export interface OpenReplica {
  readonly id: number;
  /** Changes when the disk is replaced. */
  readonly directoryId: string;
  /** Identifies the replica while it is open. */
  readonly replica: Partition;
  readonly log: PartitionLog;
  readonly highWatermark: Offset;
  readonly isLeader: boolean;
  readonly leaderEpoch: number;
}

/**
 * Uses the newest image, because a newly elected controller may not have replayed all committed records yet.
 */
export function partitionStatesOf(world: SimWorld, topic: string): readonly PartitionMetadata[] {
  return world.furthest()?.partitionsOf(topic) ?? [];
}

export function openReplicas(
  world: SimWorld,
  { topic, partition, replicas }: PartitionMetadata,
): readonly OpenReplica[] {
  const open: OpenReplica[] = [];
  for (const { id, key, node } of world.hosts) {
    if (node === undefined || !replicas.includes(id)) continue;
    const replica = node.replicas?.partition(topic, partition as PartitionIndex);
    if (replica === undefined) continue;
    const { localLog: log, highWatermark, isLeader, leaderEpoch } = replica;
    open.push({ id, directoryId: key.directoryId, replica, log, highWatermark, isLeader, leaderEpoch });
  }
  return open;
}

/** Observations of one partition. */
interface SeenPartition {
  readonly name: string;
  /** The highest high watermark of any leader. */
  committed: number;
  /** Leaders by leader epoch. */
  readonly leaders: Map<number, number>;
  /** By directory ID: the offset below which the replica has stored an acknowledged deletion. */
  readonly deleted: Map<string, number>;
}

export class ReplicaChecks {
  readonly #world: SimWorld;
  readonly #history: Pick<RecordHistory, 'deletedBefore'>;
  readonly #partitions = new Map<string, SeenPartition[]>();
  /** The highest high watermark seen for each open replica. */
  readonly #highWatermarks = new WeakMap<object, number>();
  /** The newest image so far. */
  #imageOffset = -1;

  constructor(world: SimWorld, history: Pick<RecordHistory, 'deletedBefore'>) {
    this.#world = world;
    this.#history = history;
    world.onCommitted((topic, partition) => {
      if (topic !== RECORD_TOPIC && topic !== OFFSETS_TOPIC) return;
      const partitionState = this.#partitionStates(topic)[partition];
      if (partitionState !== undefined) this.#check(partitionState);
    });
  }

  observe(): void {
    for (const topic of [RECORD_TOPIC, OFFSETS_TOPIC]) {
      for (const partitionState of this.#partitionStates(topic)) this.#check(partitionState);
    }
  }

  /**
   * None while all nodes that know the newest metadata are down. Older metadata can contain replicas that
   * have left the ISR since.
   */
  #partitionStates(topic: string): readonly PartitionMetadata[] {
    const offset = this.#world.furthest()?.image.offset ?? -1;
    if (offset < this.#imageOffset) return [];
    this.#imageOffset = offset;
    return partitionStatesOf(this.#world, topic);
  }

  /** Only open replicas can be checked. */
  #check(partitionState: PartitionMetadata): void {
    const seen = this.#seen(partitionState);
    const replicas = openReplicas(this.#world, partitionState);
    let { committed } = seen;
    for (const { id, replica, log, highWatermark, isLeader, leaderEpoch } of replicas) {
      // It may have to copy the partition again.
      const mayRestart =
        isCompacted(log.config) && !partitionState.isr.includes(id) && !partitionState.elr.includes(id);
      if (mayRestart) this.#highWatermarks.delete(replica);
      this.#knows(seen.name, id, replica, highWatermark);
      if (isLeader) this.#leads(seen, leaderEpoch, id);
      if (isLeader && leaderEpoch === partitionState.leaderEpoch)
        committed = Math.max(committed, highWatermark);
    }
    seen.committed = committed;
    const deletedBefore = this.#history.deletedBefore(seen.name);
    for (const replica of replicas) {
      const { id, log } = replica;
      this.#keepsDeletion(seen, replica, deletedBefore);
      this.#checkFlushed(seen, replica);
      const mayLead = partitionState.isr.includes(id) || partitionState.elr.includes(id);
      if (mayLead && log.durableLogStartOffset < deletedBefore) {
        this.#world.violations.report(
          'deleted-record-back',
          `${seen.name}: node ${id} can become leader and would start at ${log.durableLogStartOffset} after a crash, but the deletion below ${deletedBefore} was acknowledged`,
        );
      }
      if (!mayLead || log.flushedOffset >= committed) continue;
      this.#world.violations.report(
        log.isQuiet ? 'in-sync-behind' : 'high-watermark-cut',
        `${seen.name}: node ${id} can become leader, but has only ${log.flushedOffset} of ${committed} committed offsets on its disk`,
      );
    }
  }

  /**
   * The other checks trust `flushedOffset`, which follows `syncedOffset`. If that is wrong, records are lost
   * only when the power of all replicas fails at that moment.
   */
  #checkFlushed({ name }: SeenPartition, { id, log }: OpenReplica): void {
    if (!log.isQuiet || log.syncedOffset !== log.nextOffset) return;
    const host = this.#world.hosts.find((each) => each.id === id)!;
    const { writtenBytes, syncedBytes } = host.fileSizes(name, '.log');
    // The files have more than the log after a failed append, and less while segments are replaced.
    if (syncedBytes >= Math.min(writtenBytes, log.sizeBytes)) return;
    const what = `${name}: node ${id} reports all ${log.sizeBytes} bytes as synced, but has synced only ${syncedBytes}`;
    this.#world.violations.report('flushed-without-sync', what);
  }

  /**
   * Applies to all replicas, because a node is rarely in sync at its restart, and a fetch soon hides the
   * loss.
   */
  #keepsDeletion({ name, deleted }: SeenPartition, replica: OpenReplica, deletedBefore: number): void {
    const { id, directoryId, log } = replica;
    const stored = deleted.get(directoryId) ?? 0;
    deleted.set(directoryId, Math.max(stored, Math.min(log.durableLogStartOffset, deletedBefore)));
    if (log.logStartOffset >= stored || log.logEndOffset === log.logStartOffset) return;
    const what = `${name}: node ${id} starts at ${log.logStartOffset}, but had stored the deletion below ${stored}`;
    this.#world.violations.report('deleted-record-back', what);
  }

  #seen({ topic, partition }: PartitionMetadata): SeenPartition {
    let partitions = this.#partitions.get(topic);
    if (partitions === undefined) this.#partitions.set(topic, (partitions = []));
    return (partitions[partition] ??= {
      name: partitionName(topic, partition),
      committed: 0,
      leaders: new Map(),
      deleted: new Map(),
    });
  }

  #knows(name: string, id: number, replica: object, highWatermark: number): void {
    const known = this.#highWatermarks.get(replica) ?? 0;
    this.#highWatermarks.set(replica, highWatermark);
    if (highWatermark >= known) return;
    const what = `${name}: the high watermark of node ${id} decreased from ${known} to ${highWatermark}`;
    this.#world.violations.report('high-watermark-regressed', what);
  }

  #leads({ name, leaders }: SeenPartition, epoch: number, id: number): void {
    const known = leaders.get(epoch);
    if (known === undefined) leaders.set(epoch, id);
    if (known === undefined || known === id) return;
    this.#world.violations.report(
      'two-leaders-in-epoch',
      `${name}: nodes ${known} and ${id} are both leaders in epoch ${epoch}`,
    );
  }
}
