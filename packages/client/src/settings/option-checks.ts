// Checks the options that the application passes: unknown properties, such as typos or those of another
// library, and lists. The compiler finds these mistakes only in TypeScript, and unknown properties only in
// object literals.
import { nearestName } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';

/** Returns the text of the error for the first unknown property that has a value. */
export type PropertyCheck = (given: object) => string | undefined;

/**
 * `known` lists every property of `T`. `hints` says what to do instead of using a property of another
 * library.
 */
export function createPropertyCheck<T>(
  known: Readonly<Record<keyof T, true>>,
  hints: Readonly<Record<string, string>> = {},
): PropertyCheck {
  const names = new Set(Object.keys(known));
  const remedyFor = (name: string): string => {
    if (Object.hasOwn(hints, name)) return hints[name]!;
    const near = nearestName(name, names);
    return near === undefined ? `use ${[...names].join(', ')}` : `did you mean ${near}?`;
  };
  return (given) => {
    if (typeof given !== 'object')
      return `got a ${typeof given} instead of an object; pass one with any of ${[...names].join(', ')}`;
    for (const name in given) {
      if (names.has(name) || (given as Readonly<Record<string, unknown>>)[name] === undefined) continue;
      return `unknown property "${name}"; ${remedyFor(name)}`;
    }
    return undefined;
  };
}

/**
 * Throws INVALID_REQUEST if `options` has an unknown property. `call` names the calling method for the error
 * message.
 */
export function requireKnownProperties(call: string, check: PropertyCheck, options: object): void {
  const problem = check(options);
  if (problem !== undefined) throw new TidemarkError('INVALID_REQUEST', `${call}: ${problem}`);
}

/**
 * Throws INVALID_CONFIG if `list` is text. JavaScript callers may pass a single name, whose characters would
 * count as names.
 */
export function rejectStringAsList(option: string, list: unknown): void {
  if (typeof list !== 'string') return;
  const example = JSON.stringify(list.split(','));
  throw new TidemarkError('INVALID_CONFIG', `${option}: "${list}" is not a list; use ${example}`);
}

/** Throws INVALID_CONFIG if `list` is text, empty or missing. */
export function requireNonEmptyList(option: string, list: readonly string[] | undefined, item: string): void {
  rejectStringAsList(option, list);
  if (list !== undefined && list.length > 0) return;
  throw new TidemarkError('INVALID_CONFIG', `${option}: the list is empty; add at least one ${item}`);
}
