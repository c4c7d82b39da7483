// Implements `tidemark group alter` and `tidemark group configs`.
import { TidemarkError } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, toCommandFailure } from '../../exit.ts';
import { renderList } from '../../output/report.ts';
import { configChanges, configColumns, type ConfigChangeOptions } from '../config-changes.ts';

export async function alterGroup(
  context: CommandContext,
  [groupId]: readonly string[],
  { set = [], unset = [], dryRun = false }: ConfigChangeOptions,
): Promise<undefined> {
  const changes = configChanges(set, unset);
  const resource = { type: 'group', name: groupId! } as const;
  await withAdmin(context.cluster, (admin) =>
    admin.configs.alter({ resource, changes }, { validateOnly: dryRun }).catch((error: unknown) => {
      throw error instanceof TidemarkError ? withHint(error, groupId!) : error;
    }),
  );
  const row = { groupId: groupId!, status: dryRun ? 'would be altered' : 'altered' };
  await writeWithBackpressure(
    context.io.stdout,
    renderList(
      context.output ?? 'table',
      [row],
      [
        { header: 'group', cell: (each) => each.groupId },
        { header: 'status', cell: (each) => each.status },
      ],
    ),
  );
  return undefined;
}

function withHint(error: TidemarkError, groupId: string): CommandFailure {
  const { message, exitCode, hint } = toCommandFailure(error);
  const settings = `list the settings of the group with \`tidemark group configs ${groupId}\``;
  return new CommandFailure(message, {
    exitCode,
    cause: error,
    hint: error.error === 'INVALID_CONFIG' ? settings : hint,
  });
}

export async function groupConfigs(
  context: CommandContext,
  [groupId]: readonly string[],
): Promise<undefined> {
  const { entries } = await withAdmin(context.cluster, (admin) =>
    admin.configs.describe({ type: 'group', name: groupId! }),
  );
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', entries, configColumns),
  );
  return undefined;
}
