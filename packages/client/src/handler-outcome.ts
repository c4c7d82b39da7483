// What a handler of the application returns or throws. JavaScript can throw anything, and the message of an error need not be text.
import { inspect } from 'node:util';
import { TidemarkError } from '@tidemark/core';

/** The message of an error, otherwise the value as text. Never throws. */
export function errorMessageOf(thrown: unknown): string {
  try {
    const value: unknown = thrown instanceof Error ? thrown.message : thrown;
    return typeof value === 'string' ? value : inspect(value, { breakLength: Infinity });
  } catch {
    return 'an error that cannot be converted to text';
  }
}

const MAX_CAUSES = 5;

/** `errorMessageOf` with the causes that it does not mention. Node's network errors say little or nothing without them. Never throws. */
export function errorMessageWithCauses(thrown: unknown): string {
  let text = errorMessageOf(thrown);
  try {
    const causes = causesOf(thrown);
    for (let at = 0; at < Math.min(causes.length, MAX_CAUSES); at++) {
      const cause = causes[at];
      const part = cause instanceof TidemarkError ? cause.detail : errorMessageOf(cause);
      if (!text.includes(part)) text += text === '' ? part : `: ${part}`;
      causes.push(...causesOf(cause));
    }
    return text === '' && thrown instanceof Error ? errorMessageOf(thrown.name) : text;
  } catch {
    return text;
  }
}

function causesOf(error: unknown): unknown[] {
  if (error instanceof AggregateError) return error.errors.slice(0, MAX_CAUSES);
  return error instanceof Error && error.cause !== undefined ? [error.cause] : [];
}

/**
 * What a handler of the application can return: anything. A promise is awaited, and the result is ignored. Unlike `unknown`, this type lets the
 * compiler infer `Promise<void>` for `new Promise(...)`.
 */
// oxlint-disable-next-line typescript/no-invalid-void-type, typescript/no-generated-empty-object-type -- together they include every value
export type HandlerResult = Promise<void> | NonNullable<unknown> | null | undefined | void;
