// A sequence of requests, in the form in which it is generated, sent to both brokers and recorded. Sequences
// are plain JSON.
//
// In strings, `~` stands for a prefix that is unique to the sequence. Values that a broker chooses are
// symbols such as `$memberId1` (symbols.ts). Bytes are hexadecimal, and records are lists of `Batch`
// (batches.ts).

import type { FieldDescription } from '@tidemark/codec';
import * as messages from '../../src/generated/apis.ts';
import type { Api } from '../../src/wire/api.ts';

export type Json = null | boolean | number | string | readonly Json[] | Struct;
export interface Struct {
  readonly [name: string]: Json;
}

/**
 * `admin` is a super user, and `guest` a user without permissions. `newcomer` is a connection to the SASL
 * listener before its login.
 */
export type Sender = 'admin' | 'guest' | 'newcomer';

export interface Step {
  readonly api: string;
  readonly version: number;
  readonly request: Struct;
  /** Default: `admin`. */
  readonly sender?: Sender;
  /**
   * The request is repeated while the JSON of its response matches this regular expression. Only the last
   * response is compared.
   */
  readonly repeatWhile?: string;
}

/**
 * The order in which sequences run. `world` creates the topics, groups and transactions that all others can
 * use. `reading` sequences change nothing. `serial` ones could disturb each other, so they run one at a time.
 * `isolated` ones change only names that begin with `~`.
 */
export const phases = ['world', 'reading', 'serial', 'isolated'] as const;
export type Phase = (typeof phases)[number];

export interface Sequence {
  /** The API of the tested request and its situation, such as `Fetch/records`. */
  readonly scenario: string;
  /** How the tested request differs from the scenario's usual one, such as `maxBytes=0`. */
  readonly input: string;
  readonly phase: Phase;
  readonly steps: readonly Step[];
  /** The index of the tested request. Earlier steps prepare it, and later ones observe its effects. */
  readonly tested: number;
}

/** A sequence with one normalized response for each step. */
export interface Exchange extends Sequence {
  readonly responses: readonly Json[];
}

export type AnyApi = Api<unknown, unknown>;

export const apis: ReadonlyMap<string, AnyApi> = new Map(
  Object.values(messages).map((api) => [api.name, api as AnyApi]),
);

export const versionsOf = ({ versions: [first, last] }: AnyApi): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

export const isList = (value: Json | undefined): value is readonly Json[] => Array.isArray(value);
export const isStruct = (value: Json | undefined): value is Struct =>
  typeof value === 'object' && value !== null && !isList(value);

const fieldsByVersion = new Map<FieldDescription, [string, FieldDescription][][]>();

/** The fields that a struct has in this version. */
function fieldsOf(field: FieldDescription, version: number): [string, FieldDescription][] {
  if (field.shape.type !== 'struct') return [];
  const known = fieldsByVersion.get(field) ?? [];
  fieldsByVersion.set(field, known);
  return (known[version] ??= Object.entries(field.shape.fields).filter(
    ([, { rules }]) => rules.since <= version && version <= rules.until,
  ));
}

/** All fields of a message in this version, by path, such as `topics.partitions.index`. */
export function pathsOf(field: FieldDescription, version: number, prefix = ''): [string, FieldDescription][] {
  if (field.shape.type === 'array') return pathsOf(field.shape.element, version, prefix);
  return fieldsOf(field, version).flatMap(([name, inner]): [string, FieldDescription][] => [
    [prefix + name, inner],
    ...pathsOf(inner, version, `${prefix}${name}.`),
  ]);
}

/**
 * Copies a message without the fields that the version lacks, and converts each value that is neither an
 * array nor a struct.
 */
export function mapMessage(
  field: FieldDescription,
  version: number,
  value: unknown,
  convert: (value: unknown, name: string, type: string, parent: Readonly<Record<string, unknown>>) => unknown,
  name = '',
  parent: Readonly<Record<string, unknown>> = {},
): unknown {
  const { shape } = field;
  if (value === null) return null;
  if (shape.type === 'array') {
    return (value as unknown[]).map((each) =>
      mapMessage(shape.element, version, each, convert, name, parent),
    );
  }
  if (shape.type !== 'struct') return convert(value, name, shape.type, parent);
  const given = value as Readonly<Record<string, unknown>>;
  const copy: Record<string, unknown> = {};
  for (const [key, inner] of fieldsOf(field, version)) {
    if (given[key] !== undefined) copy[key] = mapMessage(inner, version, given[key], convert, key, given);
  }
  return copy;
}
