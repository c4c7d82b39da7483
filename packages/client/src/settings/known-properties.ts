// Rejects properties that would have no effect, such as typos or those of another library. The compiler finds them only in TypeScript, and only
// in object literals.
import { nearestName } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';

/** Returns the text of the error for the first unknown property that has a value. */
export type PropertyCheck = (given: object) => string | undefined;

/** `known` lists every property of `T`. `hints` says what to do instead of using a property of another library. */
export function knownProperties<T>(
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
    if (typeof given !== 'object') return `the argument is a ${typeof given}; pass an object`;
    for (const name in given) {
      if (names.has(name) || (given as Readonly<Record<string, unknown>>)[name] === undefined) continue;
      return `unknown property "${name}"; ${remedyFor(name)}`;
    }
    return undefined;
  };
}

/** Throws INVALID_REQUEST. `call` names the method that has received the options. */
export function requireKnown(call: string, check: PropertyCheck, options: object): void {
  const problem = check(options);
  if (problem !== undefined) throw new TidemarkError('INVALID_REQUEST', `${call}: ${problem}`);
}
