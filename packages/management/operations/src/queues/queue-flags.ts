// The options of a queue with one line of text for each value, as in the flags of `tidemark queue alter` and
// the fields of the console.
import type { Admin } from '@tidemark/client/admin';
import { invalidInputError } from '../operation-error.ts';
import { formatDuration, numberOf, parseQueueOptions, type QueueOptions } from './queue-options.ts';
import { requireQueue } from './queues.ts';

/**
 * A flag that `parseQueueFlags` does not mention has the name and the value that the option has in a
 * manifest.
 */
export const queueFlagNames = [
  'attempts',
  'backoff',
  'jitter',
  'rateLimit',
  'maxActive',
  'maxJobs',
  'maxBytes',
  'overflow',
  'deduplicationWindow',
  'keepFinished',
  'keepFinishedBytes',
] as const;
type FlagName = (typeof queueFlagNames)[number];
export type QueueFlags = { readonly [Name in FlagName]?: string | undefined };

const NONE = 'none';

/** The parts of a limit that have no flag keep their values in `current`. Throws an `OperationError`. */
export function parseQueueFlags(flags: QueueFlags, current: QueueOptions = {}): QueueOptions {
  const { backoff, rateLimit, maxJobs, maxBytes, overflow } = flags;
  const {
    keepFinished: age = current.keepFinished?.age,
    keepFinishedBytes: bytes = current.keepFinished?.bytes,
  } = flags;
  return parseQueueOptions({
    ...flags,
    ...(backoff?.includes(',') && { backoff: backoff.replace(/,$/, '').split(',') }),
    ...(rateLimit !== undefined && { rateLimit: parseRateLimit(rateLimit) }),
    ...(flags.maxActive === NONE && { maxActive: null }),
    ...((maxJobs ?? maxBytes ?? overflow) !== undefined && { maxBacklog: parseMaxBacklog(flags, current) }),
    ...((flags.keepFinished ?? flags.keepFinishedBytes) !== undefined && { keepFinished: { age, bytes } }),
  });
}

function parseRateLimit(text: string): object | null {
  if (text === NONE) return null;
  const [, max, per] = /^(\d+)\/(.+)$/.exec(text) ?? [];
  if (per === undefined)
    throw invalidInputError(`--rate-limit is "${text}"`, 'use for example 100/1s, or none');
  return { max, per: /^\d/.test(per) ? per : `1${per}` };
}

function parseMaxBacklog(flags: QueueFlags, { maxBacklog: current }: QueueOptions): object | null {
  const limit = (unit: 'bytes' | 'count', value: number | string | undefined, flag: string) =>
    value === undefined || value === NONE ? undefined : numberOf(unit, value, flag);
  const jobs = limit('count', flags.maxJobs ?? current?.jobs, '--max-jobs');
  const bytes = limit('bytes', flags.maxBytes ?? current?.bytes, '--max-bytes');
  if (jobs !== undefined || bytes !== undefined)
    return { jobs, bytes, overflow: flags.overflow ?? current?.overflow };
  if (flags.overflow === undefined) return null;
  throw invalidInputError('--overflow needs a limit', 'add --max-jobs or --max-bytes');
}

/** The inverse of `parseQueueFlags`, except that `overflow` also has a value without a limit. */
export function formatQueueFlags(options: Required<QueueOptions>): Record<FlagName, string> {
  const { backoff, rateLimit, maxBacklog } = options;
  return {
    attempts: `${options.attempts}`,
    // A comma marks a list, also one with a single delay.
    backoff:
      typeof backoff === 'number'
        ? formatDuration(backoff)
        : backoff.map(formatDuration).join() + (backoff.length === 1 ? ',' : ''),
    jitter: `${options.jitter}`,
    rateLimit: rateLimit === null ? NONE : `${rateLimit.max}/${formatDuration(rateLimit.per)}`,
    maxActive: `${options.maxActive ?? NONE}`,
    maxJobs: `${maxBacklog?.jobs ?? NONE}`,
    maxBytes: `${maxBacklog?.bytes ?? NONE}`,
    overflow: maxBacklog?.overflow ?? 'reject',
    deduplicationWindow: formatDuration(options.deduplicationWindow),
    keepFinished: formatDuration(options.keepFinished.age),
    keepFinishedBytes: `${options.keepFinished.bytes}`,
  };
}

/** Changes only the options that have a flag, and resolves with their new values. */
export async function changeQueueOptions(
  admin: Admin,
  name: string,
  flags: QueueFlags,
  { validateOnly = false } = {},
): Promise<QueueOptions> {
  const queue = await requireQueue(admin, name, { allowStale: false });
  const options = parseQueueFlags(flags, queue.options);
  if (Object.keys(options).length === 0) {
    throw invalidInputError(
      'no option was given',
      `show the current ones with \`tidemark queue describe ${name}\``,
    );
  }
  await admin.queues.alter(name, options, { validateOnly });
  return options;
}
