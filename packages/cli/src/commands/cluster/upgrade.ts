// Implements `tidemark cluster upgrade`.
import type { Admin, MetadataUpgrade } from '@tidemark/client/admin';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { renderDocument, renderFields } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';

interface UpgradeOptions {
  readonly to?: number;
  readonly dryRun?: boolean;
}

type Status = 'unchanged' | 'can be raised' | 'raised';

export async function upgradeCluster(
  context: CommandContext,
  _args: readonly string[],
  options: UpgradeOptions,
): Promise<undefined> {
  const document = await withAdmin(context.cluster, (admin) => upgrade(context, admin, options));
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, () => [
      renderFields([
        ['metadata.version', document.level],
        ['previous level', document.previousLevel],
        ['status', document.status],
      ]),
    ]),
  );
  return undefined;
}

async function upgrade(
  context: CommandContext,
  admin: Admin,
  { to, dryRun = false }: UpgradeOptions,
): Promise<MetadataUpgrade & { readonly status: Status }> {
  const checked = await admin.cluster.upgradeMetadataVersion({ level: to, validateOnly: true });
  const { level, previousLevel } = checked;
  if (level === previousLevel) return { ...checked, status: 'unchanged' };
  if (dryRun) return { ...checked, status: 'can be raised' };
  await confirm(
    context,
    `Raise metadata.version from ${previousLevel} to ${level}? Afterwards, no node can go back to a version that does not support level ${level}.`,
  );
  return { ...(await admin.cluster.upgradeMetadataVersion({ level })), status: 'raised' };
}
