// Keeps retention from deleting records that the groups in `share.retention.groups` have not finished. That
// is a topic setting, so a user with only read access cannot fill the disk, and every replica knows the
// groups from the start.
//
// Contract: the leader reads the stored states of the groups before it removes records, and keeps everything
// while a state is unknown. A resend makes finished records unfinished again, so followers apply no retention
// themselves: they remove what the leader has removed.

import { Sleeper, withTimeout } from '@tidemark/async';
import type { ShareStateClient } from '@tidemark/coordinators';
import {
  failure,
  isFailure,
  OffsetSet,
  type Clock,
  type Failure,
  type LeaderEpoch,
  type Offset,
} from '@tidemark/core';
import type { Partition, RecordRemovalKind, RetentionHolder } from '@tidemark/replica';

/**
 * Describes the data that a partition keeps beyond its retention limits because one group has not finished
 * it.
 */
export interface RetentionHold {
  readonly groupId: string;
  /** The offset of the group's first unfinished record. */
  readonly offset: number;
  /** The size of the segments that retention would remove without this group. */
  readonly bytes: number;
  /**
   * Set if the group keeps all records because it has not started, or because its state could not be read.
   */
  readonly error: Failure | undefined;
}

export interface ShareRetentionOptions {
  readonly clock: Clock;
  readonly states: Pick<ShareStateClient, 'committed' | 'isEmpty'>;
  /**
   * Brings the checkpoint of a queue up to date. Otherwise recently finished jobs would be kept until the
   * next retention check.
   */
  readonly checkpoint: (partition: Partition, groupId: string) => Promise<unknown> | undefined;
  /**
   * Returns the exact offsets that the group has not finished, from its loaded state. See
   * `ShareControls.unfinished`.
   */
  readonly unfinished: (
    partition: Partition,
    groupId: string,
    deadlineMs: number,
  ) => Promise<OffsetSet | Failure>;
  /**
   * Makes the group skip the records that do not match its bindings. Called at each retention check for a
   * group that holds retention back.
   */
  readonly skipUnmatched: (partition: Partition, groupId: string, hasStarted: boolean) => void;
  /** Called when a group begins to hold retention back, and then every hour. */
  readonly onRetentionHeld?: ((partition: Partition, hold: RetentionHold) => void) | undefined;
}

/** What this broker knows about a partition in one leader epoch. */
interface LedPartition {
  readonly leaderEpoch: LeaderEpoch;
  /**
   * Map from group ID to the offsets that the group has not finished. A group without an entry needs all
   * records.
   */
  readonly unfinished: Map<string, OffsetSet>;
  holds: readonly RetentionHold[];
  loggedAtMs: number;
  runningResends: number;
  endedResends: number;
}

const CHECKPOINT_TIMEOUT_MS = 500;
const LOG_INTERVAL_MS = 3_600_000;
/**
 * Time limits for inspecting a group's records, and for the whole wait for its state. Both are short, because
 * the retention of other partitions is blocked meanwhile.
 */
const INSPECTION_MS = 200;
const STATE_TIMEOUT_MS = 2_000;
const NOT_STARTED = failure('RESOURCE_NOT_FOUND', 'no worker of the group has started yet');

export class ShareRetention implements RetentionHolder {
  readonly name = 'records that a share group has not finished';
  readonly #options: ShareRetentionOptions;
  readonly #sleeper: Sleeper;
  readonly #led = new WeakMap<Partition, LedPartition>();

  constructor(options: ShareRetentionOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  neededFrom(partition: Partition, from: Offset, removal: RecordRemovalKind): number {
    const groups = partition.settings.retentionGroups;
    if (groups.length === 0 || removal === 'deleteRecords') return Infinity;
    const { logStartOffset } = partition.log;
    if (!partition.isLeader) return removal === 'retention' ? logStartOffset : from;
    const { unfinished } = this.#leaderState(partition);
    return Math.max(
      logStartOffset,
      Math.min(...groups.map((groupId) => unfinished.get(groupId)?.first ?? 0)),
    );
  }

  needed(partition: Partition, removal: RecordRemovalKind): OffsetSet | undefined {
    const groups = partition.settings.retentionGroups;
    if (groups.length === 0 || removal === 'deleteRecords') return undefined;
    const { unfinished } = this.#leaderState(partition);
    return OffsetSet.fromRanges(
      groups.flatMap((groupId) => [...(unfinished.get(groupId) ?? OffsetSet.ALL).ranges()]),
    );
  }

  update(partition: Partition, removal: RecordRemovalKind): Promise<void> | undefined {
    const { retentionGroups, log } = partition.settings;
    if (retentionGroups.length === 0 || removal === 'deleteRecords') return undefined;
    if (removal === 'retention') return this.#updateHolds(partition);
    return removal === 'compaction' && log.cleanupPolicy === 'delete'
      ? undefined
      : this.#readStates(partition).then(() => undefined);
  }

  /** Returns the groups that held retention back at the last check. The list is empty on followers. */
  currentHolds(partition: Partition): readonly RetentionHold[] {
    const groups = partition.settings.retentionGroups;
    if (groups.length === 0 || !partition.isLeader) return [];
    return this.#leaderState(partition).holds.filter(({ groupId }) => groups.includes(groupId));
  }

  /**
   * Runs `resend`, which makes finished records unfinished again, and protects the records from `offset` on
   * from deletion meanwhile. Fails with OFFSET_NOT_AVAILABLE if retention is already deleting them.
   */
  async retainDuring<T>(
    partition: Partition,
    groupId: string,
    offset: number,
    resend: () => Promise<T>,
  ): Promise<T | Failure> {
    if (!partition.settings.retentionGroups.includes(groupId)) return resend();
    const { log, settings } = partition;
    const expiringEnd = settings.tiering ? log.proposedRemovalEnd : 0;
    if (Math.max(offset, log.logStartOffset) < expiringEnd)
      return failure(
        'OFFSET_NOT_AVAILABLE',
        `retention is deleting the records of ${log.name} below offset ${expiringEnd}: try again`,
      );
    const led = this.#leaderState(partition);
    led.unfinished.set(groupId, led.unfinished.get(groupId)?.withAllFrom(offset) ?? OffsetSet.ALL);
    led.runningResends += 1;
    try {
      return await partition.localLog.thinning.pausedDuring(resend);
    } finally {
      led.runningResends -= 1;
      led.endedResends += 1;
    }
  }

  #leaderState(partition: Partition): LedPartition {
    const { leaderEpoch } = partition;
    let led = this.#led.get(partition);
    if (led?.leaderEpoch !== leaderEpoch) {
      led = {
        leaderEpoch,
        unfinished: new Map(),
        holds: [],
        loggedAtMs: -Infinity,
        runningResends: 0,
        endedResends: 0,
      };
      this.#led.set(partition, led);
    }
    return led;
  }

  async #updateHolds(partition: Partition): Promise<void> {
    const { clock, onRetentionHeld, skipUnmatched } = this.#options;
    const { localLog: log } = partition;
    const led = this.#leaderState(partition);
    const nowMs = clock.wallMs();
    const { sizeBytes: expiredBytes } = await log.expiredSegments(nowMs, partition.highWatermark);
    const holds: RetentionHold[] = [];
    for (const [groupId, error] of expiredBytes === 0 ? [] : await this.#readStates(partition)) {
      const offset = Math.max(log.logStartOffset, led.unfinished.get(groupId)?.first ?? 0) as Offset;
      const bytes = expiredBytes - (await log.expiredSegments(nowMs, offset)).sizeBytes;
      if (bytes <= 0) continue;
      holds.push({ groupId, offset, bytes, error });
      const hasStarted = led.unfinished.has(groupId);
      if (hasStarted || error === NOT_STARTED) skipUnmatched(partition, groupId, hasStarted);
    }
    led.holds = holds;
    if (holds.length === 0 || clock.monotonicMs() - led.loggedAtMs < LOG_INTERVAL_MS) return;
    led.loggedAtMs = clock.monotonicMs();
    for (const hold of holds) onRetentionHeld?.(partition, hold);
  }

  /**
   * Refreshes the unfinished offsets of all retention groups. Returns pairs of a group ID and the error, if
   * any, from reading its state.
   */
  #readStates(partition: Partition): Promise<readonly (readonly [string, Failure | undefined])[]> {
    const led = this.#leaderState(partition);
    const { endedResends } = led;
    return Promise.all(
      partition.settings.retentionGroups.map(async (groupId) => {
        const unfinished = await this.#readUnfinished(partition, groupId);
        if (unfinished === undefined || isFailure(unfinished)) {
          led.unfinished.delete(groupId);
          return [groupId, unfinished] as const;
        }
        // Discard the result if a resend overlapped the read, because it may show records as finished that
        // the resend has reopened.
        const isCurrent = led.runningResends === 0 && led.endedResends === endedResends;
        if (isCurrent) led.unfinished.set(groupId, unfinished);
        return [groupId, undefined] as const;
      }),
    );
  }

  /**
   * Returns the offsets that the group may still need, or undefined if its start offset is not decided yet.
   */
  async #readUnfinished(partition: Partition, groupId: string): Promise<OffsetSet | Failure | undefined> {
    const { checkpoint, clock, states, unfinished } = this.#options;
    const { topicId, index } = partition;
    const id = { groupId, topicId, partition: index };
    await withTimeout(
      clock,
      CHECKPOINT_TIMEOUT_MS,
      () => checkpoint(partition, groupId),
      () => undefined,
    );
    const summary = states.isEmpty ? NOT_STARTED : await states.committed(id, this.#sleeper, 0);
    if (isFailure(summary)) return summary.error === NOT_STARTED.error ? NOT_STARTED : summary;
    if (summary.startOffset < 0) return undefined;
    const fromStart = OffsetSet.allFrom(summary.startOffset);
    if (summary.completeCount === 0) return fromStart;
    // The stored state merges waiting records and their finished neighbors into common ranges, so the exact
    // offsets must come from the leader's loaded state.
    const read = () => unfinished(partition, groupId, clock.monotonicMs() + INSPECTION_MS);
    const exact = await withTimeout(clock, STATE_TIMEOUT_MS, read, () => fromStart);
    return isFailure(exact) ? fromStart : exact;
  }
}
