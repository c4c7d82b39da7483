// Plans and applies changes to the committed offsets of a group, or to where a share group continues.
import type { OffsetToCommit, TopicPartition } from '@tidemark/client';
import type { Admin, GroupInfo, PartitionOutcome } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { OperationError } from '../operation-error.ts';
import type { OffsetSpec } from '../partitions/offset-spec.ts';
import { formatPartition } from '../partitions/partition-names.ts';
import {
  requireOffsetRanges,
  resolvePositions,
  selectPartitions,
  type TopicSelector,
} from '../partitions/partition-selection.ts';
import { memberName } from './group-diagnosis.ts';

export interface SeekRow extends TopicPartition {
  /** -1 if there is no committed offset. */
  readonly fromOffset: number;
  readonly toOffset: number;
  /** Number of records that are skipped, or read again if negative. */
  readonly change: number;
}

export interface OffsetReset {
  readonly groupId: string;
  readonly isShare: boolean;
  readonly hasMembers: boolean;
  /** A running group may pass the planned offsets before they are applied, and must not go back to them. */
  readonly forwardOnly: boolean;
  readonly wanted: readonly OffsetToCommit[];
  /** The preview, ordered by topic and partition. */
  readonly rows: readonly SeekRow[];
}

/**
 * `spec` is a position, or another group whose offsets are copied. Without selectors, covers all partitions
 * that have an offset or a member.
 */
export async function planOffsetReset(
  admin: Admin,
  groupId: string,
  spec: OffsetSpec | { readonly kind: 'group'; readonly groupId: string },
  selectors: readonly TopicSelector[] = [],
): Promise<OffsetReset> {
  const group = await findGroup(admin, groupId);
  const isShare = group?.type === 'share';
  const hasMembers = (group?.members.length ?? 0) > 0;
  const committed = await currentOffsets(admin, groupId, isShare);
  const from = new Map(committed.map((each) => [formatPartition(each), each.offset]));
  let wanted: readonly OffsetToCommit[];
  if (spec.kind === 'group') {
    const others = await offsetsOf(admin, spec.groupId, await isShareGroup(admin, spec.groupId));
    const names =
      selectors.length === 0
        ? undefined
        : new Set((await selectPartitions(admin, selectors, [])).map((each) => formatPartition(each)));
    wanted = others.filter((each) => names?.has(formatPartition(each)) ?? true);
  } else {
    const assigned = group?.members.flatMap((member) => member.partitions) ?? [];
    const read = new Map([...assigned, ...committed].map((each) => [formatPartition(each), each]));
    const partitions = await selectPartitions(admin, selectors, [...read.values()]);
    wanted = await resolvePositions(admin, partitions, spec, await requireOffsetRanges(admin, partitions));
  }
  if (wanted.length === 0) {
    throw new OperationError({ type: 'no-offsets-to-reset' }, `group ${groupId} has no committed offsets`);
  }
  return {
    groupId,
    isShare,
    hasMembers,
    forwardOnly: spec.kind === 'end',
    wanted,
    rows: previewOf(wanted, from),
  };
}

/** Plans to give a new group the offsets of `source`. */
export async function planGroupClone(admin: Admin, source: string, target: string): Promise<OffsetReset> {
  const isShare = await isShareGroup(admin, source);
  const wanted = await offsetsOf(admin, source, isShare);
  await requireNoMembers(admin, target);
  const existing = await admin.groups.listOffsets(target);
  if (existing.length > 0) {
    throw new OperationError(
      { type: 'group-has-offsets', source, target },
      `group ${target} already has committed offsets`,
    );
  }
  return {
    groupId: target,
    isShare,
    hasMembers: false,
    forwardOnly: false,
    wanted,
    rows: previewOf(wanted, new Map()),
  };
}

export async function applyOffsetReset(
  admin: Admin,
  { groupId, isShare, hasMembers, forwardOnly, wanted }: Omit<OffsetReset, 'rows'>,
): Promise<readonly PartitionOutcome[]> {
  if (hasMembers) {
    const targets = wanted.map(({ topic, partition, offset }) => ({ topic, partition, to: offset }));
    return admin.groups.seek(groupId, targets, { forwardOnly });
  }
  if (!isShare) {
    await requireNoStandaloneConsumers(admin, groupId);
    return admin.groups.alterOffsets(groupId, wanted);
  }
  const starts = wanted.map(({ offset, ...at }) => ({ ...at, startOffset: offset }));
  return admin.groups.alterShareOffsets(groupId, starts);
}

function previewOf(wanted: readonly OffsetToCommit[], from: ReadonlyMap<string, number>): readonly SeekRow[] {
  const inOrder = [...wanted].sort((one, other) =>
    one.topic === other.topic ? one.partition - other.partition : one.topic < other.topic ? -1 : 1,
  );
  return inOrder.map(({ topic, partition, offset }): SeekRow => {
    const fromOffset = from.get(formatPartition({ topic, partition })) ?? -1;
    return { topic, partition, fromOffset, toOffset: offset, change: offset - Math.max(0, fromOffset) };
  });
}

const isShareGroup = async (admin: Admin, groupId: string): Promise<boolean> =>
  (await findGroup(admin, groupId))?.type === 'share';

/** The committed offsets. For a share group, the first records that it has not finished. */
async function currentOffsets(
  admin: Admin,
  groupId: string,
  isShare: boolean,
): Promise<readonly OffsetToCommit[]> {
  if (!isShare) return admin.groups.listOffsets(groupId);
  const offsets = await admin.groups.listShareOffsets(groupId);
  return offsets
    .filter(({ startOffset }) => startOffset >= 0)
    .map(({ topic, partition, startOffset }) => ({ topic, partition, offset: startOffset }));
}

async function offsetsOf(
  admin: Admin,
  groupId: string,
  isShare: boolean,
): Promise<readonly OffsetToCommit[]> {
  const committed = await currentOffsets(admin, groupId, isShare);
  if (committed.length > 0) return committed;
  throw new OperationError({ type: 'no-offsets-to-copy' }, `group ${groupId} has no committed offsets`);
}

/** Undefined if the group does not exist. */
export async function findGroup(admin: Admin, groupId: string): Promise<GroupInfo | undefined> {
  try {
    return await admin.groups.describe(groupId);
  } catch (error) {
    if (error instanceof TidemarkError && error.error === 'GROUP_ID_NOT_FOUND') return undefined;
    throw error;
  }
}

/** A seek without targets only runs the checks of the coordinator. A new group needs none. */
async function requireNoStandaloneConsumers(admin: Admin, groupId: string): Promise<void> {
  try {
    await admin.groups.seek(groupId, []);
  } catch (error) {
    if (!(error instanceof TidemarkError) || error.error !== 'GROUP_ID_NOT_FOUND') throw error;
  }
}

async function requireNoMembers(admin: Admin, groupId: string): Promise<void> {
  const members = (await findGroup(admin, groupId))?.members ?? [];
  if (members.length === 0) return;
  const names = members.map(memberName);
  const shown = names.length > 5 ? [...names.slice(0, 5), `${names.length - 5} more`] : names;
  throw new OperationError(
    { type: 'group-has-members', groupId },
    `group ${groupId} has members: ${shown.join(', ')}; only they commit its offsets`,
  );
}
