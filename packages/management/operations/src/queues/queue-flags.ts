// The options of a queue with one line of text for each value, as in the flags of `tidemark queue alter` and
// the fields of the console.
import type { Admin } from '@tidemark/client/admin';
import { queueFlagsOf, queueOptionNames, type QueueFlagName } from '@tidemark/config';
import { invalidInputError } from '../operation-error.ts';
import { parseQueueOptions, syntaxOf, type QueueFlags, type QueueOptions } from './queue-options.ts';
import { requireQueue } from './queues.ts';

/** The parts of a limit that have no flag keep their values in `current`. Throws an `OperationError`. */
export function parseQueueFlags(flags: QueueFlags, current: QueueOptions = {}): QueueOptions {
  const given = queueOptionNames.filter((name) =>
    queueFlagsOf(name).some((flag) => flags[flag] !== undefined),
  );
  return parseQueueOptions(
    Object.fromEntries(given.map((name) => [name, syntaxOf(name).fromFlags(flags, current)])),
  );
}

/** The inverse of `parseQueueFlags`, except that `overflow` also has a value without a limit. */
export const formatQueueFlags = (options: Required<QueueOptions>) =>
  Object.fromEntries(
    queueOptionNames.flatMap((name) => Object.entries(syntaxOf(name).toFlags(options[name]))),
  ) as Record<QueueFlagName, string>;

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
