// A debounced job is a delayed one that replaces the previous job with its ID.
import { TidemarkError } from '@tidemark/core';
import { JOB_REPLACE_HEADER, type RecordHeader } from '@tidemark/record';
import { durationMs, type Duration } from '../settings/duration.ts';
import type { SendOptions } from './record-options.ts';

interface DebounceOptions extends SendOptions {
  readonly id?: string | undefined;
  readonly revision?: number | undefined;
  readonly debounce?: Duration | undefined;
}

/**
 * Translates `debounce` into a key and a delay, and appends the replace header to `headers`. Throws
 * INVALID_REQUEST without an `id`, or with a conflicting option.
 */
export function debounced(options: DebounceOptions, headers: RecordHeader[]): SendOptions {
  const { id, key = id, debounce } = options;
  if (id === undefined)
    throw new TidemarkError('INVALID_REQUEST', 'debounce needs an id, which names the job to replace');
  const other = (['delay', 'at', 'revision', 'transaction'] as const).find(
    (name) => options[name] !== undefined,
  );
  if (other !== undefined)
    throw new TidemarkError('INVALID_REQUEST', `both debounce and ${other} are set; set only one`);
  headers.push({ key: JOB_REPLACE_HEADER, value: Buffer.from('true') });
  // The key defaults to the ID, so all jobs with this ID go to one partition and run one after the other.
  return { ...options, key, delay: durationMs('debounce', debounce!) || undefined };
}
