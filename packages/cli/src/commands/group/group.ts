// Implements `tidemark group ...`: shows groups with their lag and rebalances, and deletes groups.
import {
  deleteTopicOffsets,
  groupOverview,
  fetchGroupStatus,
  lagPrecision,
  inspectGroup,
} from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes } from '../../exit.ts';
import { renderDocument, renderList } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';
import { causeSection, fetchCauses } from './backlog-view.ts';
import {
  explainGroup,
  groupExplanationView,
  groupView,
  lagColumns,
  groupListColumns,
  type LagRow,
} from './group-view.ts';
import { lagText } from './lag-text.ts';

export async function listGroups(
  context: CommandContext,
  _: readonly string[],
  { state }: { readonly state?: readonly string[] },
): Promise<number | undefined> {
  const { rows, incomplete } = await withAdmin(context.cluster, (admin) => groupOverview(admin, state));
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, groupListColumns),
  );
  for (const { brokerId, error } of incomplete) {
    context.io.stderr.write(`groups of broker ${brokerId} may be missing: ${error.message}\n`);
  }
  return incomplete.length === 0 ? undefined : exitCodes.unhealthy;
}

export async function describeGroup(
  context: CommandContext,
  groupIds: readonly string[],
  { watch }: { readonly watch?: number },
): Promise<undefined> {
  if (watch !== undefined) {
    const { watchGroups } = await import('./group-watch.ts');
    await withAdmin(context.cluster, (admin) => watchGroups(context, admin, groupIds, watch));
    return undefined;
  }
  const texts = await withAdmin(context.cluster, async (admin) => {
    const found: string[] = [];
    for (const groupId of groupIds) {
      const group = await inspectGroup(admin, groupId);
      found.push(
        renderDocument(context.output ?? 'table', group, (wide) => groupView(group, wide, Date.now())),
      );
    }
    return found;
  });
  await writeWithBackpressure(context.io.stdout, texts.join('\n'));
  return undefined;
}

export async function groupLag(context: CommandContext, groupIds: readonly string[]): Promise<undefined> {
  const rows = await withAdmin(context.cluster, async (admin) => {
    const named =
      groupIds.length > 0 ? groupIds : (await admin.groups.list()).groups.map(({ groupId }) => groupId);
    const found: LagRow[] = [];
    for (const groupId of named) {
      const { partitions } = await fetchGroupStatus(admin, groupId);
      for (const { topic, partition, committedOffset, endOffset, lag, isUpperBound } of partitions) {
        found.push({
          groupId,
          topic,
          partition,
          committedOffset,
          endOffset,
          lag,
          ...lagPrecision(isUpperBound),
        });
      }
    }
    return found;
  });
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', rows, lagColumns));
  const total = rows.reduce((sum, { lag }) => sum + Math.max(0, lag), 0);
  const isUpperBound = rows.some((row) => row.lag > 0 && row.isUpperBound === true);
  context.io.stderr.write(`total lag ${lagText(total, isUpperBound)}\n`);
  return undefined;
}

export async function explainGroupCommand(
  context: CommandContext,
  [groupId]: readonly string[],
): Promise<undefined> {
  const explanation = await withAdmin(context.cluster, async (admin) => ({
    ...explainGroup(await fetchGroupStatus(admin, groupId!), context.cluster.namespace),
    causes: await fetchCauses(context, admin, groupId!),
  }));
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', explanation, () =>
      groupExplanationView(explanation, Date.now()).toSpliced(1, 0, causeSection(explanation.causes)),
    ),
  );
  return undefined;
}

export async function deleteGroups(
  context: CommandContext,
  groupIds: readonly string[],
): Promise<number | undefined> {
  await confirm(context, `Delete ${groupIds.join(', ')} and all committed offsets?`);
  const outcomes = await withAdmin(context.cluster, (admin) => admin.groups.deleteMany(groupIds));
  const rows = outcomes.map(({ groupId, error }) => ({
    groupId,
    status: error === undefined ? 'deleted' : error.message,
  }));
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, [
      { header: 'group', cell: ({ groupId }) => groupId },
      { header: 'status', cell: ({ status }) => status },
    ]),
  );
  const failed = outcomes.filter(({ error }) => error !== undefined);
  if (failed.length === 0) return undefined;
  const isMissing = failed.every(({ error }) => error?.error === 'GROUP_ID_NOT_FOUND');
  const hint = isMissing ? 'tidemark group list' : `tidemark group describe ${failed[0]!.groupId}`;
  context.io.stderr.write(`${failed.length} of ${outcomes.length} were not deleted; see \`${hint}\`\n`);
  return isMissing ? exitCodes.notFound : exitCodes.failure;
}

export async function deleteOffsets(
  context: CommandContext,
  [groupId, topic]: readonly string[],
): Promise<undefined> {
  await confirm(context, `Delete the offsets of ${topic!} in group ${groupId!}?`);
  await withAdmin(context.cluster, (admin) => deleteTopicOffsets(admin, groupId!, topic!));
  context.io.stderr.write(`deleted the offsets of ${topic!} in group ${groupId!}\n`);
  return undefined;
}
