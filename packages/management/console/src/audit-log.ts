// Logs changes with their user. The field `audit` exempts these lines from the broker's limit on repeated
// messages, behind which a change could hide.

import type { ConsoleOptions, ConsoleUser } from './console-options.ts';
import { isExpectedError, toApiError } from './errors.ts';

/** Limits the length of logged strings, because even users without permissions can cause audit lines. */
const MAX_TEXT_LENGTH = 300;
const MAX_ITEMS = 50;

interface Change extends ConsoleUser {
  readonly action: string;
  readonly target: object;
}

/**
 * Logs the requested change, runs `apply`, and logs again if it fails. The attempt is logged before it has
 * any effect, at the level `warn`, which production servers keep.
 */
export async function audited<Result>(
  log: ConsoleOptions['log'],
  change: Change,
  apply: () => Promise<Result>,
): Promise<Result> {
  const fields = { audit: true, ...change, target: shortened(change.target) };
  log.warn(fields, 'a user of the console requests a change');
  try {
    return await apply();
  } catch (error) {
    const code = isExpectedError(error) ? toApiError(error).code : 'UNKNOWN_SERVER_ERROR';
    log.warn({ ...fields, error: code }, 'a change from the console has failed');
    throw error;
  }
}

/** Cuts each field separately, so that a long one cannot push the others out. */
function shortened(value: unknown): unknown {
  if (typeof value === 'string')
    return value.length > MAX_TEXT_LENGTH ? `${value.slice(0, MAX_TEXT_LENGTH)}…` : value;
  if (typeof value !== 'object' || value === null) return value;
  const all = Object.entries(value);
  const kept = all
    .slice(0, MAX_ITEMS)
    .map(([name, each]) => [name.slice(0, MAX_TEXT_LENGTH), shortened(each)] as const);
  if (all.length > MAX_ITEMS) kept.push(['…', `${all.length - MAX_ITEMS} more`]);
  return Array.isArray(value) ? kept.map(([, each]) => each) : Object.fromEntries(kept);
}
