// Implements `tidemark queue create`, `alter` and `delete`.
import type { Admin } from '@tidemark/client/admin';
import { jobStates } from '@tidemark/client/internal';
import { queueOptionNames } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import {
  changeQueueOptions,
  formatQueueOption,
  parseQueueFlags,
  requireQueue,
  type QueueFlags,
  type QueueOptions,
} from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { renderDocument, renderFields } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';

type OptionFlags = QueueFlags & { readonly dryRun?: boolean };

/** Rows for `renderFields`, with labels such as `rate limit`. */
export const optionFields = (options: QueueOptions) =>
  queueOptionNames
    .filter((name) => options[name] !== undefined)
    .map(
      (name) => [name.replaceAll(/[A-Z]/g, ' $&').toLowerCase(), formatQueueOption(name, options)] as const,
    );

async function show(
  context: CommandContext,
  name: string,
  status: string,
  options: QueueOptions = {},
): Promise<undefined> {
  const fields = optionFields(options);
  const text = `queue ${name} ${status}\n${fields.length === 0 ? '' : renderFields(fields)}`;
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', { name, status, options }, () => [text]),
  );
  return undefined;
}

export async function createQueue(
  context: CommandContext,
  [name]: readonly string[],
  flags: OptionFlags & {
    readonly partitions?: number;
    readonly replicas?: number;
    readonly adopt?: boolean;
    readonly ifNotExists?: boolean;
  },
): Promise<undefined> {
  const {
    partitions,
    replicas: replicationFactor,
    adopt = false,
    ifNotExists = false,
    dryRun: validateOnly = false,
  } = flags;
  const options = parseQueueFlags(flags);
  try {
    await withAdmin(context.cluster, (admin) =>
      admin.queues.create(name!, { ...options, partitions, replicationFactor }, { validateOnly, adopt }),
    );
  } catch (error) {
    if (!(ifNotExists && error instanceof TidemarkError && error.error === 'DUPLICATE_RESOURCE')) throw error;
    return show(context, name!, 'exists');
  }
  return show(context, name!, validateOnly ? 'would be created' : 'created', options);
}

export async function alterQueue(
  context: CommandContext,
  [name]: readonly string[],
  flags: OptionFlags,
): Promise<undefined> {
  const { dryRun: validateOnly = false } = flags;
  const changes = await withAdmin(context.cluster, (admin) =>
    changeQueueOptions(admin, name!, flags, { validateOnly }),
  );
  return show(context, name!, validateOnly ? 'would be altered' : 'altered', changes);
}

/**
 * Describes the jobs that deleting the queue would lose. An error from the cluster becomes part of the text,
 * so that a queue with offline partitions can still be deleted.
 */
async function lostJobs(admin: Admin, name: string): Promise<string> {
  try {
    const { counts } = await admin.queues.status(name);
    const states = jobStates.map((state) => `${counts[state]} ${state}`).join(', ');
    return `${counts.isUpperBound === true ? 'up to ' : ''}${states}`;
  } catch (error) {
    if (!(error instanceof TidemarkError)) throw error;
    return `they cannot be counted: ${error.message}`;
  }
}

export async function deleteQueue(context: CommandContext, [name]: readonly string[]): Promise<undefined> {
  await withAdmin(context.cluster, async (admin) => {
    const { id } = await requireQueue(admin, name!, { allowStale: false });
    // With `-y`, the jobs are not counted, because that needs additional permissions and available
    // partitions.
    if (context.yes !== true)
      await confirm(context, `Delete the queue ${name!} and all its jobs (${await lostJobs(admin, name!)})?`);
    await admin.queues.delete(name!, { id });
  });
  return show(context, name!, 'deleted');
}
