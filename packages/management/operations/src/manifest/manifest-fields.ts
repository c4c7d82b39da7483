// Reads the fields of a parsed manifest. Each function throws an `OperationError` that names the location
// `where`.
import { invalidInputError } from '../operation-error.ts';

export type Fields = Readonly<Record<string, unknown>>;

export function fieldsOf(value: unknown, where: string, allowed?: readonly string[]): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw invalidInputError(`${where} must be a mapping of names to values`);
  }
  const unknown = Object.keys(value).find((name) => allowed?.includes(name) === false);
  if (unknown === undefined) return value as Fields;
  throw invalidInputError(`${where} has an unknown field "${unknown}"`, `it can have ${allowed!.join(', ')}`);
}

export function listOf(value: unknown, where: string): readonly unknown[] {
  if (value === undefined || value === null) return [];
  if (Array.isArray(value)) return value;
  throw invalidInputError(`${where} must be a list`);
}

export function textOf(value: unknown, where: string, canBeEmpty = false): string {
  if (typeof value === 'string' && (canBeEmpty || value !== '')) return value;
  if (typeof value === 'number')
    throw invalidInputError(`${where} must be a string, not a number`, 'put it in quotes');
  throw invalidInputError(`${where} is missing or not a string`);
}

export function flagOf(value: unknown, where: string): boolean {
  if (value === undefined || typeof value === 'boolean') return value ?? false;
  throw invalidInputError(`${where} must be true or false`);
}

function requireUnique(names: readonly string[], where: string): void {
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name)) throw invalidInputError(`${where} has "${name}" twice`);
    seen.add(name);
  }
}

/**
 * Parses the top-level list `name`, and returns it in an object to spread into the manifest. If the file
 * lacks the list, the object is empty, which means that the file does not manage this kind of resource.
 */
export function sectionOf<Name extends string, Entry>(
  root: Fields,
  name: Name,
  entryOf: (value: unknown, index: number) => Entry,
  uniqueKeyOf?: (entry: Entry) => string,
): { readonly [N in Name]?: readonly Entry[] } {
  if (root[name] === undefined) return {};
  const entries = listOf(root[name], name).map(entryOf);
  if (uniqueKeyOf !== undefined) requireUnique(entries.map(uniqueKeyOf), name);
  return { [name]: entries } as Record<Name, Entry[]>;
}
