// Changes the position of a group while its members may be running. The request goes to the coordinator for a
// consumer group, and to the partition leaders for a share group.
import { partitionName, TidemarkError, type IsolationLevel } from '@tidemark/core';
import { groupService, logService, throwFromDetail } from '@tidemark/grpc';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { checkPosition, lookUpOffsets, type OffsetSpec } from '../metadata/offset-lookup.ts';
import type { AdminContext } from './admin-context.ts';
import { callCoordinator } from './call-coordinator.ts';
import type { GroupInfo, ShareGroupStart } from './group-types.ts';
import { throwFirstError } from './item-results.ts';
import { partitionOutcome, type PartitionOutcome } from './partition-outcome.ts';
import type { RecordReference } from './share-records.ts';

export interface GroupSeekTarget extends TopicPartition {
  /**
   * The next record to read. An offset whose record was already deleted moves the group to the start of the
   * partition. A timestamp after the last record moves it to the end.
   */
  readonly to: OffsetSpec;
}

export interface GroupSeekOptions {
  /**
   * Never moves the group backwards: a partition stays unchanged if the group is already past the target. A
   * seek to `'end'` always behaves this way.
   */
  readonly forwardOnly?: boolean | undefined;
}

interface Seek extends RecordReference {
  readonly deadLetter?: boolean;
  readonly skipFrom?: number;
}

/** The part of `admin.groups` that seeks use. */
interface Groups {
  describe(groupId: string): Promise<GroupInfo>;
  alterShareOffsets(
    groupId: string,
    starts: readonly ShareGroupStart[],
  ): Promise<readonly PartitionOutcome[]>;
}

export class GroupSeeks {
  readonly #context: AdminContext;
  readonly #groups: Groups;

  constructor(context: AdminContext, groups: Groups) {
    this.#context = context;
    this.#groups = groups;
  }

  async seek(
    groupId: string,
    targets: readonly GroupSeekTarget[],
    { forwardOnly = false }: GroupSeekOptions,
  ): Promise<readonly PartitionOutcome[]> {
    const offsets = await this.#resolve(targets);
    const seeks = offsets.map((each, at) =>
      forwardOnly || targets[at]!.to === 'end' ? { ...each, skipFrom: 0 } : each,
    );
    return this.#move(groupId, seeks);
  }

  async skip(groupId: string, { topic, partition, offset }: RecordReference): Promise<void> {
    checkPosition({ topic, partition }, offset);
    await this.#resolve([{ topic, partition, to: offset + 1 }]);
    throwFirstError(await this.#move(groupId, [{ topic, partition, offset: offset + 1, skipFrom: offset }]));
  }

  async deadLetter(groupId: string, { topic, partition, offset }: RecordReference): Promise<void> {
    checkPosition({ topic, partition }, offset);
    const seek = { topic, partition, offset: offset + 1, skipFrom: offset, deadLetter: true };
    throwFirstError(await this.moveShares(groupId, [seek]));
  }

  ends(
    partitions: readonly TopicPartition[],
    isolationLevel?: IsolationLevel,
  ): Promise<readonly RecordReference[]> {
    const lookups = partitions.map(({ topic, partition }) => ({ topic, partition, spec: 'end' as const }));
    return lookUpOffsets(this.#context.leaders, lookups, this.#context.settings.apiTimeoutMs, isolationLevel);
  }

  async #resolve(targets: readonly GroupSeekTarget[]): Promise<readonly RecordReference[]> {
    for (const target of targets) checkPosition(target, target.to);
    // Look up the end offsets before the timestamps. A timestamp without a matching record falls back to the
    // end offset, so in the opposite order the seek would skip a record written between the two lookups.
    const ends = await this.ends(targets);
    const lookups = targets.map(({ to, ...at }) => ({
      ...at,
      spec: typeof to === 'number' ? ('start' as const) : to,
    }));
    const found = await lookUpOffsets(this.#context.leaders, lookups, this.#context.settings.apiTimeoutMs);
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
    if (type === 'share') return this.moveShares(groupId, seeks);
    const response = await callCoordinator(this.#context, groupId, (calls, options) =>
      calls.call(groupService.SeekGroup, () => ({ groupId, partitions: [...seeks] }), options),
    );
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  async moveShares(
    groupId: string,
    seeks: readonly Seek[],
    kept: { readonly keepsLocked?: boolean; readonly keepsPostponed?: boolean } = {},
  ): Promise<readonly PartitionOutcome[]> {
    const results = await this.#context.leaders.call(
      seeks,
      async (channel, partitions, timeoutMs) => {
        const request = { groupId, ...kept, partitions: [...partitions] };
        const response = await channel.unary(logService.ShareSeek, request, { timeoutMs });
        throwFromDetail(response.error);
        // `leaders.call` would throw a non-retriable error. Such an error affects only one partition, so pass
        // it on in `outcome` instead.
        return {
          results: response.results.map((each) => ({
            ...each,
            error: each.error?.retriable === true ? each.error : null,
            outcome: partitionOutcome(each),
          })),
        };
      },
      this.#context.settings.apiTimeoutMs,
    );
    // Leaders report RESOURCE_NOT_FOUND for partitions that the group does not read yet. Only the coordinator
    // can add those partitions to the group.
    const unread = seeks.filter(
      ({ skipFrom = 0, deadLetter = false }, at) =>
        skipFrom === 0 && !deadLetter && results[at]!.outcome.error?.error === 'RESOURCE_NOT_FOUND',
    );
    const added = await this.#addShares(groupId, unread);
    return seeks.map((seek, at) => added[unread.indexOf(seek)] ?? results[at]!.outcome);
  }

  /**
   * Adds partitions to a share group at the given offsets. If the group has members, this adds nothing and
   * returns an empty list, because their subscriptions decide what the group reads.
   */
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
