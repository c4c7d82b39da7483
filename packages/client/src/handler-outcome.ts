// What a handler of the application returns or throws. JavaScript can throw anything, and the message of an
// error need not be text.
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

/**
 * Returns the error's message, followed by the messages of any causes that it does not already contain.
 * Node's network errors say little or nothing without their causes. Never throws.
 */
export function errorMessageWithCauses(thrown: unknown): string {
  let text = errorMessageOf(thrown);
  try {
    for (const cause of causesOf(thrown)) {
      const part = cause instanceof TidemarkError ? cause.detail : errorMessageOf(cause);
      if (!text.includes(part)) text += text === '' ? part : `: ${part}`;
    }
    return text === '' && thrown instanceof Error ? errorMessageOf(thrown.name) : text;
  } catch {
    return text;
  }
}

/** The first few causes, each once, and the nearest first. Never throws. */
export function causesOf(thrown: unknown): unknown[] {
  const errors = new Set([thrown]);
  for (const error of errors) {
    if (errors.size > MAX_CAUSES) break;
    for (const cause of directCausesOf(error)) errors.add(cause);
  }
  return [...errors].slice(1, 1 + MAX_CAUSES);
}

function directCausesOf(error: unknown): unknown[] {
  try {
    if (error instanceof AggregateError) return Array.from(error.errors.slice(0, MAX_CAUSES));
    return error instanceof Error && error.cause !== undefined ? [error.cause] : [];
  } catch {
    return [];
  }
}

/**
 * What a handler of the application can return: anything. A promise is awaited, and the result is ignored.
 * Unlike `unknown`, this type lets the compiler infer `Promise<void>` for `new Promise(...)`.
 */
// oxlint-disable-next-line typescript/no-invalid-void-type, typescript/no-generated-empty-object-type -- together they include every value
export type HandlerResult = Promise<void> | NonNullable<unknown> | null | undefined | void;
