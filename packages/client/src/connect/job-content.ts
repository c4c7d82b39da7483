// The results and the progress of jobs as JSON, within the limits of the brokers.
import { decodeUtf8, decodeUtf8Strict, encodeUtf8, TidemarkError } from '@tidemark/core';
import { JOB_LIMITS } from '@tidemark/record';
import { checkedJson } from '../checked-json.ts';
import { causesOf, errorMessageOf } from '../handler-outcome.ts';
import { UnrecoverableError } from '../jobs/retries.ts';

/** JSON that a remote worker has already serialized. The bytes are validated and then stored unchanged. */
export class EncodedJson {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  toJSON(): unknown {
    return JSON.parse(decodeUtf8(this.bytes));
  }
}

/** A handler often returns `Promise.all` of calls without a result, which must not make its job dead. */
const RESULT_CHECKS = { allowsUndefinedElements: true };

/**
 * Returns the value as JSON bytes. On failure, returns a phrase for the error message, such as "is not JSON".
 */
function encode(value: unknown, maxBytes: number): Uint8Array | string {
  try {
    const bytes = value instanceof EncodedJson ? value.bytes : encodeUtf8(checkedJson(value, RESULT_CHECKS));
    if (bytes.length > maxBytes) return `has ${bytes.length} bytes as JSON, above the limit of ${maxBytes}`;
    if (value instanceof EncodedJson) JSON.parse(decodeUtf8Strict(bytes) ?? '');
    return bytes;
  } catch (cause) {
    return `is not JSON (${errorMessageOf(cause).split('\n')[0]!})`;
  }
}

/**
 * Serializes the result of a handler. An invalid or oversized result throws `UnrecoverableError`, because a
 * retry would repeat the work with the same outcome.
 */
export function encodeResult(result: unknown): Uint8Array | undefined {
  const encoded = result === undefined ? undefined : encode(result, JOB_LIMITS.resultBytes);
  if (typeof encoded !== 'string') return encoded;
  const advice =
    result instanceof EncodedJson
      ? 'leave completed.value empty'
      : 'await the last call of the handler instead of returning its value';
  throw new UnrecoverableError(
    `the handler has finished, but its result ${encoded}. If the job needs no result, ${advice}. The work is done, so a resend would repeat it`,
  );
}

/** Serializes a progress value. Throws INVALID_REQUEST if it is not JSON or is too large. */
export function encodeProgress(progress: unknown): Uint8Array {
  const encoded = encode(progress, JOB_LIMITS.progressBytes);
  if (typeof encoded !== 'string') return encoded;
  throw new TidemarkError('INVALID_REQUEST', `the progress ${encoded}: pass a number or a small object`);
}

/**
 * The longest stack trace that surely fits the brokers' byte limit. A UTF-16 code unit takes up to 3 bytes in
 * UTF-8.
 */
const MAX_STACK_LENGTH = Math.floor(JOB_LIMITS.stackBytes / 3);

/**
 * Returns the stack trace of an error followed by the traces of its causes, because a wrapper such as
 * `RetryAfter` does not show where the work failed. Never throws.
 */
export function stackWithCauses(thrown: unknown): string | undefined {
  const stack = truncatedStack(thrown);
  if (stack === undefined) return undefined;
  const causes = causesOf(thrown).flatMap((cause) => truncatedStack(cause) ?? []);
  return [stack, ...causes].join('\nCaused by: ').slice(0, MAX_STACK_LENGTH);
}

function truncatedStack(thrown: unknown): string | undefined {
  try {
    const stack: unknown = thrown instanceof Error ? thrown.stack : undefined;
    if (typeof stack !== 'string') return undefined;
    // A stack trace begins with the error message. Shorten a long message, so that truncation does not cut
    // off the frames.
    const frames = stack.length > MAX_STACK_LENGTH ? stack.indexOf('\n    at ') : -1;
    return (frames > 1_000 ? stack.slice(0, 1_000) + stack.slice(frames) : stack).slice(0, MAX_STACK_LENGTH);
  } catch {
    return undefined;
  }
}
