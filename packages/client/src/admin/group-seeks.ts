// Moves groups that may have members. The coordinator moves a consumer group, and the leaders of the partitions move a share group.
import { partitionName, TidemarkError, type IsolationLevel } from '@tidemark/core';
import { logService, throwFromDetail } from '@tidemark/grpc';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import { checkPosition, lookUpOffsets, type OffsetSpec } from '../metadata/offset-lookup.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import type { TopicDescription } from './admin-types.ts';
import type { BindingCalls } from './bindings.ts';
import type { GroupCalls } from './groups.ts';
import { partitionOutcome, type PartitionOutcome } from './partition-outcome.ts';
import type { ScheduleCalls } from './schedules.ts';
import type { RecordReference } from './share-records.ts';

export interface GroupSeekTarget extends TopicPartition {
  /** The next record to read. A deleted offset stands for the start, and a time after the last record for the end. */
  readonly to: OffsetSpec;
}

export interface GroupSeekOptions {
  /** Leaves partitions unchanged in which the group is already further. Always applies to `'end'`. */
  readonly forwardOnly?: boolean | undefined;
}

export interface DrainOptions {
  /** Also cancels the delayed jobs. Cron entries stay. Default: false. */
  readonly delayed?: boolean | undefined;
}

const drainOptions = createPropertyCheck<DrainOptions>({ delayed: true });
/** How many delayed jobs are cancelled at the same time. */
const CANCEL_PAGE_SIZE = 100;

interface Seek extends RecordReference {
  readonly deadLetter?: boolean;
  readonly skipFrom?: number;
}

interface Directory {
  readonly bindings: BindingCalls;
  readonly schedules: ScheduleCalls;
  describeTopics(names: readonly string[]): Promise<readonly TopicDescription[]>;
}

/**
 * Moves consumer groups and share groups while their members keep running. Requires READ and DESCRIBE on the group, and READ on the topics.
 * Members may still process records that they have already received. See docs/reference/groups.md for the rules.
 *
 * @example
 * await admin.groups.seek('billing', [{ topic: 'orders', partition: 0, to: { timestampMs: Date.now() - 3_600_000 } }]);
 * await admin.groups.skip('billing', { topic: 'orders', partition: 0, offset: 47 });
 */
export class GroupSeekCalls {
  readonly #directory: Directory;
  readonly #groups: GroupCalls;
  readonly #leaders: LeaderCalls;
  readonly #timeoutMs: number;

  /** @internal */
  constructor(directory: Directory, groups: GroupCalls, leaders: LeaderCalls, timeoutMs: number) {
    this.#directory = directory;
    this.#groups = groups;
    this.#leaders = leaders;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Sets where the group continues, and returns a result for each partition. Rejects with GROUP_ID_NOT_FOUND, with OFFSET_OUT_OF_RANGE for an
   * offset after the end, and with NON_EMPTY_GROUP if members could undo the move. The message then names them.
   */
  async seek(
    groupId: string,
    targets: readonly GroupSeekTarget[],
    { forwardOnly = false }: GroupSeekOptions = {},
  ): Promise<readonly PartitionOutcome[]> {
    const offsets = await this.#resolve(targets);
    const seeks = offsets.map((each, at) =>
      forwardOnly || targets[at]!.to === 'end' ? { ...each, skipFrom: 0 } : each,
    );
    return this.#move(groupId, seeks);
  }

  /**
   * Skips one record, without a dead letter. Has no effect if the group has finished it. Rejects as `seek` does, with INVALID_REQUEST if a consumer
   * group has not committed all earlier records, and with POLICY_VIOLATION if a share group is more than 100,000 records before it.
   */
  async skip(groupId: string, { topic, partition, offset }: RecordReference): Promise<void> {
    checkPosition({ topic, partition }, offset);
    await this.#resolve([{ topic, partition, to: offset + 1 }]);
    throwFirstError(await this.#move(groupId, [{ topic, partition, offset: offset + 1, skipFrom: offset }]));
  }

  /**
   * Like `skip`, but for a share group or queue, which keeps the record as a dead letter. Rejects with INVALID_REQUEST if the group has no
   * dead-letter topic or has not read the record yet, and with RESOURCE_NOT_FOUND if no such share group reads the partition.
   */
  async deadLetter(groupId: string, { topic, partition, offset }: RecordReference): Promise<void> {
    checkPosition({ topic, partition }, offset);
    const seek = { topic, partition, offset: offset + 1, skipFrom: offset, deadLetter: true };
    throwFirstError(await this.#moveShares(groupId, [seek], false));
  }

  /**
   * Removes the waiting and retrying jobs of a queue, also if it never had a worker. Active and dead jobs stay. Rejects with the first
   * error of a partition; others may have been drained.
   */
  async drainQueue(name: string, options: DrainOptions = {}): Promise<void> {
    if (typeof (options as unknown) === 'boolean')
      throw new TidemarkError('INVALID_REQUEST', 'drain takes options, such as { delayed: true }');
    requireKnownProperties('drain', drainOptions, options);
    const read = await this.#groups.shareOffsets(name).catch((error: unknown) => {
      if (error instanceof TidemarkError && error.error === 'GROUP_ID_NOT_FOUND') return [];
      throw error;
    });
    const bound = await this.#directory.bindings.list({ groupId: name });
    const described = await this.#directory.describeTopics([
      ...new Set([name, ...[...read, ...bound].map(({ topic }) => topic)]),
    ]);
    // The group remembers deleted topics for a while.
    const topics = described.filter(
      (each) => each.name === name || each.error?.error !== 'UNKNOWN_TOPIC_OR_PARTITION',
    );
    throwFirstError(topics);
    const targets = topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition }) => ({ topic, partition })),
    );
    // First, so that jobs that become due in the meantime are drained, too. The delayed records of other topics also belong to other groups.
    if (options.delayed === true) await this.#cancelDelayed(targets.filter(({ topic }) => topic === name));
    // The jobs of an open transaction are added after this call.
    const ends = await this.#ends(targets, 'read_committed');
    const seeks = ends.map(({ topic, partition, offset }) => ({ topic, partition, offset, skipFrom: 0 }));
    throwFirstError(await this.#moveShares(name, seeks, true));
  }

  /** Stops at the current ends, because producers may keep adding jobs. */
  async #cancelDelayed(partitions: readonly TopicPartition[]): Promise<void> {
    const { schedules } = this.#directory;
    for (const end of await this.#ends(partitions)) {
      for (let fromOffset = 0; fromOffset < end.offset;) {
        const page = await schedules.list(end, { fromOffset, maxCount: CANCEL_PAGE_SIZE });
        await Promise.all(
          page.filter(({ offset }) => offset < end.offset).map((job) => schedules.cancel(job)),
        );
        fromOffset = (page.at(-1)?.offset ?? Infinity) + 1;
      }
    }
  }

  #ends(
    partitions: readonly TopicPartition[],
    isolationLevel?: IsolationLevel,
  ): Promise<readonly RecordReference[]> {
    const lookups = partitions.map(({ topic, partition }) => ({ topic, partition, spec: 'end' as const }));
    return lookUpOffsets(this.#leaders, lookups, this.#timeoutMs, isolationLevel);
  }

  async #resolve(targets: readonly GroupSeekTarget[]): Promise<readonly RecordReference[]> {
    for (const target of targets) checkPosition(target, target.to);
    // The ends come first: a record that is written between the two lookups must not be skipped by a seek to a time.
    const ends = await this.#ends(targets);
    const lookups = targets.map(({ to, ...at }) => ({
      ...at,
      spec: typeof to === 'number' ? ('start' as const) : to,
    }));
    const found = await lookUpOffsets(this.#leaders, lookups, this.#timeoutMs);
    return targets.map(({ topic, partition, to }, at) => {
      const [offset, endOffset] = [found[at]!.offset, ends[at]!.offset];
      if (typeof to !== 'number') return { topic, partition, offset: offset < 0 ? endOffset : offset };
      if (to <= endOffset) return { topic, partition, offset: Math.max(to, offset) };
      const text = `the group cannot continue at offset ${to}: the next record of ${partitionName(topic, partition)} will be ${endOffset}`;
      throw new TidemarkError('OFFSET_OUT_OF_RANGE', text);
    });
  }

  async #move(groupId: string, seeks: readonly Seek[]): Promise<readonly PartitionOutcome[]> {
    const { type } = await this.#groups.describe(groupId);
    return type === 'share' ? this.#moveShares(groupId, seeks, false) : this.#groups.seek(groupId, seeks);
  }

  async #moveShares(
    groupId: string,
    seeks: readonly Seek[],
    keepsLocked: boolean,
  ): Promise<readonly PartitionOutcome[]> {
    const results = await this.#leaders.call(
      seeks,
      async (channel, partitions, timeoutMs) => {
        const request = { groupId, keepsLocked, partitions: [...partitions] };
        const response = await channel.unary(logService.ShareSeek, request, { timeoutMs });
        throwFromDetail(response.error);
        // A final error concerns only its partition, so it must not end the call.
        return {
          results: response.results.map((each) => ({
            ...each,
            error: each.error?.retriable === true ? each.error : null,
            outcome: partitionOutcome(each),
          })),
        };
      },
      this.#timeoutMs,
    );
    // Only the coordinator can add a partition to the group.
    const unread = seeks.filter(
      ({ skipFrom = 0, deadLetter = false }, at) =>
        skipFrom === 0 && !deadLetter && results[at]!.outcome.error?.error === 'RESOURCE_NOT_FOUND',
    );
    const added = await this.#addShares(groupId, unread);
    return seeks.map((seek, at) => added[unread.indexOf(seek)] ?? results[at]!.outcome);
  }

  /** Returns nothing if the group has members, because their subscriptions decide what it reads. */
  async #addShares(groupId: string, seeks: readonly Seek[]): Promise<readonly PartitionOutcome[]> {
    if (seeks.length === 0) return [];
    try {
      return await this.#groups.alterShareOffsets(
        groupId,
        seeks.map((each) => ({ ...each, startOffset: each.offset })),
      );
    } catch (error) {
      if (error instanceof TidemarkError && error.error === 'NON_EMPTY_GROUP') return [];
      throw error;
    }
  }
}

function throwFirstError(results: readonly Pick<PartitionOutcome, 'error'>[]): void {
  for (const { error } of results) if (error !== undefined) throw error;
}
