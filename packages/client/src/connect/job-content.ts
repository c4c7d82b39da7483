// The results and the progress of jobs as JSON, within the limits of the brokers.
import { decodeUtf8, decodeUtf8Strict, encodeUtf8, TidemarkError } from '@tidemark/core';
import { JOB_LIMITS } from '@tidemark/record';
import { checkedJson } from '../checked-json.ts';
import { causesOf, errorMessageOf } from '../handler-outcome.ts';
import { UnrecoverableError } from './retries.ts';

/** What another process has serialized. It is checked, and stored as it is. */
export class EncodedJson {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  toJSON(): unknown {
    return JSON.parse(decodeUtf8(this.bytes));
  }
}

/** Returns the bytes, or else the problem as the end of a sentence. */
function encode(value: unknown, maxBytes: number): Uint8Array | string {
  let bytes: Uint8Array;
  try {
    if (value instanceof EncodedJson) JSON.parse(decodeUtf8Strict((bytes = value.bytes)) ?? '');
    else bytes = encodeUtf8(checkedJson(value));
  } catch (cause) {
    return `is not JSON (${errorMessageOf(cause).split('\n')[0]!})`;
  }
  return bytes.length <= maxBytes
    ? bytes
    : `has ${bytes.length} bytes as JSON, above the limit of ${maxBytes}`;
}

/** Throws UnrecoverableError, because another attempt would repeat the work with the same outcome. */
export function encodeResult(result: unknown): Uint8Array | undefined {
  const encoded = result === undefined ? undefined : encode(result, JOB_LIMITS.resultBytes);
  if (typeof encoded !== 'string') return encoded;
  throw new UnrecoverableError(
    `the handler has finished, but its result ${encoded}. If the job needs no result, await the last call of the handler instead of returning its value. The work is done, so a resend would repeat it`,
  );
}

/** Throws INVALID_REQUEST. */
export function encodeProgress(progress: unknown): Uint8Array {
  const encoded = encode(progress, JOB_LIMITS.progressBytes);
  if (typeof encoded !== 'string') return encoded;
  throw new TidemarkError('INVALID_REQUEST', `the progress ${encoded}: pass a number or a small object`);
}

/** In UTF-16 code units, which take up to 3 bytes. */
const MAX_STACK_LENGTH = Math.floor(JOB_LIMITS.stackBytes / 3);

/** With the stacks of its causes, because that of a wrapper such as `RetryAfter` does not show where the work has failed. Never throws. */
export function stackOf(thrown: unknown): string | undefined {
  const stack = ownStackOf(thrown);
  if (stack === undefined) return undefined;
  const causes = causesOf(thrown).flatMap((cause) => ownStackOf(cause) ?? []);
  return [stack, ...causes].join('\nCaused by: ').slice(0, MAX_STACK_LENGTH);
}

function ownStackOf(thrown: unknown): string | undefined {
  try {
    const stack: unknown = thrown instanceof Error ? thrown.stack : undefined;
    if (typeof stack !== 'string') return undefined;
    // A stack begins with the message, and a long one must not displace the frames.
    const frames = stack.length > MAX_STACK_LENGTH ? stack.indexOf('\n    at ') : -1;
    return (frames > 1_000 ? stack.slice(0, 1_000) + stack.slice(frames) : stack).slice(0, MAX_STACK_LENGTH);
  } catch {
    return undefined;
  }
}
