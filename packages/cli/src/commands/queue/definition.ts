// Implements `tidemark queue create`, `alter` and `delete`.
import type { Admin } from '@tidemark/client/admin';
import { jobStates } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import {
  formatQueueOption,
  parseQueueOptions,
  queueOptionNames,
  requireQueue,
  type QueueOptions,
} from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { renderDocument, renderFields } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';

/** A flag with the name of an option has the value that a manifest would have. */
type OptionFlags = Readonly<Record<string, unknown>> & {
  readonly maxJobs?: string;
  readonly maxBytes?: string;
  readonly overflow?: string;
  readonly rateLimit?: string;
  readonly dryRun?: boolean;
};

/** The parts of the backlog limit that have no flag keep their values in `current`. */
function optionsOf(flags: OptionFlags, current: QueueOptions['maxBacklog']): QueueOptions {
  const { maxJobs, maxBytes, overflow, rateLimit } = flags;
  const [jobs, bytes] = [maxJobs ?? current?.jobs, maxBytes ?? current?.bytes].map((each) =>
    each === 'none' ? undefined : each,
  );
  const isUnlimited = jobs === undefined && bytes === undefined;
  if (isUnlimited && overflow !== undefined)
    throw usageFailure('--overflow needs a limit', 'add --max-jobs or --max-bytes');
  const maxBacklog = isUnlimited ? null : { jobs, bytes, overflow: overflow ?? current?.overflow };
  return parseQueueOptions({
    ...flags,
    ...(rateLimit !== undefined && { rateLimit: rateLimitOf(rateLimit) }),
    ...((maxJobs ?? maxBytes ?? overflow) !== undefined && { maxBacklog }),
  });
}

function rateLimitOf(text: string): object | null {
  if (text === 'none') return null;
  const [, max, per] = /^(\d+)\/(.+)$/.exec(text) ?? [];
  if (per === undefined) throw usageFailure(`--rate-limit is "${text}"`, 'use for example 100/1s, or none');
  return { max, per: /^\d/.test(per) ? per : `1${per}` };
}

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
    readonly ifNotExists?: boolean;
  },
): Promise<undefined> {
  const {
    partitions,
    replicas: replicationFactor,
    ifNotExists = false,
    dryRun: validateOnly = false,
  } = flags;
  const options = optionsOf(flags, null);
  try {
    await withAdmin(context.cluster, (admin) =>
      admin.queues.create(name!, { ...options, partitions, replicationFactor }, { validateOnly }),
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
  const changes = await withAdmin(context.cluster, async (admin) => {
    const queue = await requireQueue(admin, name!, { allowStale: false });
    const options = optionsOf(flags, queue.options.maxBacklog);
    if (Object.keys(options).length === 0)
      throw usageFailure(
        'no option was given',
        `show the current ones with \`tidemark queue describe ${name!}\``,
      );
    await admin.queues.alter(name!, options, { validateOnly });
    return options;
  });
  return show(context, name!, validateOnly ? 'would be altered' : 'altered', changes);
}

/** A queue whose partitions are offline can still be deleted. */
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

export async function deleteQueue(
  context: CommandContext,
  [name]: readonly string[],
  { yes = false }: { readonly yes?: boolean },
): Promise<undefined> {
  await withAdmin(context.cluster, async (admin) => {
    const { id } = await requireQueue(admin, name!, { allowStale: false });
    if (!yes)
      await confirm(context, `Delete the queue ${name!} and all its jobs (${await lostJobs(admin, name!)})?`);
    await admin.queues.delete(name!, { id });
  });
  return show(context, name!, 'deleted');
}
