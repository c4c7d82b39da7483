// Implements `tidemark group seek`, `skip` and `clone`: changes a group's committed offsets, or where a share
// group continues. `seek` shows the changes and applies them only with --execute.
import type { Admin, PartitionOutcome } from '@tidemark/client/admin';
import { withNamespaceFlag } from '@tidemark/core';
import {
  applyOffsetReset,
  formatPartition,
  planGroupClone,
  planOffsetReset,
  skipGroupRecord,
  type OffsetReset,
} from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { parsePositionOption, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes, usageFailure } from '../../exit.ts';
import { renderList } from '../../output/report.ts';
import { parseRecordAddress, parseTopicSelector } from '../../partition-selection.ts';
import { confirm } from '../confirmation.ts';
import { seekColumns } from './group-view.ts';

export interface SeekOptions {
  readonly topic?: readonly string[];
  readonly to?: string;
  readonly toGroup?: string;
  readonly dryRun?: boolean;
  readonly execute?: boolean;
}

export async function seekGroup(
  context: CommandContext,
  [groupId]: readonly string[],
  options: SeekOptions,
): Promise<number | undefined> {
  const { to, toGroup, topic: selectors = [] } = options;
  if ((to === undefined) === (toGroup === undefined)) {
    throw usageFailure(
      to === undefined ? 'no position is given' : '--to and --to-group exclude each other',
      'give --to start|end|OFFSET|@TIME|+N|-N, or --to-group GROUP',
    );
  }
  const execute = options.execute === true || context.yes === true;
  if (options.dryRun === true && execute) {
    throw usageFailure('--dry-run and --execute exclude each other; keep one');
  }
  const topics = selectors.map(parseTopicSelector);
  const spec = to === undefined ? undefined : parsePositionOption(context, to);
  return withAdmin(context.cluster, async (admin) => {
    const reset = await planOffsetReset(
      admin,
      groupId!,
      spec ?? { kind: 'group', groupId: toGroup! },
      topics,
    );
    return apply(context, admin, reset, execute);
  });
}

async function apply(
  context: CommandContext,
  admin: Admin,
  reset: OffsetReset,
  execute: boolean,
): Promise<number | undefined> {
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', reset.rows, seekColumns),
  );
  if (reset.hasMembers && !reset.isShare) {
    context.io.stderr.write(
      `${reset.groupId} is running: affected members join again, and repeat uncommitted records of their other partitions\n`,
    );
  }
  if (!execute) {
    context.io.stderr.write('nothing was changed; add --execute or -y to apply the changes\n');
    return undefined;
  }
  return report(context, reset.groupId, await applyOffsetReset(admin, reset));
}

function report(
  context: CommandContext,
  groupId: string,
  outcomes: readonly PartitionOutcome[],
): number | undefined {
  const failed = outcomes.filter(({ error }) => error !== undefined);
  for (const each of failed) context.io.stderr.write(`${formatPartition(each)}: ${each.error!.message}\n`);
  context.io.stderr.write(
    withNamespaceFlag(
      context.cluster.namespace,
      `${outcomes.length - failed.length} of ${outcomes.length} partitions of ${groupId} were set; see \`tidemark group describe ${groupId}\`\n`,
    ),
  );
  return failed.length === 0 ? undefined : exitCodes.failure;
}

export async function skipRecord(
  context: CommandContext,
  [groupId, name]: readonly string[],
  { deadLetter = false }: { readonly deadLetter?: boolean },
): Promise<undefined> {
  const record = parseRecordAddress(name!);
  if (!deadLetter) await confirm(context, `Skip ${name!} in group ${groupId!}? It gets no dead letter.`);
  await withAdmin(context.cluster, (admin) =>
    deadLetter ? admin.groups.deadLetter(groupId!, record) : skipGroupRecord(admin, groupId!, record),
  );
  context.io.stderr.write(`${groupId!} will not receive ${name!} any more\n`);
  return undefined;
}

export async function cloneGroup(
  context: CommandContext,
  [source, target]: readonly string[],
): Promise<number | undefined> {
  if (source === target) throw usageFailure('a group cannot be cloned to itself');
  return withAdmin(context.cluster, async (admin) =>
    apply(context, admin, await planGroupClone(admin, source!, target!), true),
  );
}
