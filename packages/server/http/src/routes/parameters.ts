// The parameters in the query of a URL. Contract: a parameter that is unknown, repeated or malformed is an
// error, because ignoring it could store something else than the client has meant.

import { nearestName, parseQuantity } from '@tidemark/config';
import { invalidRequest, quoted } from '../errors.ts';

export interface Parameter<Value> {
  readonly doc: string;
  /** The JSON Schema of one value, for the OpenAPI file. */
  readonly schema: Readonly<Record<string, unknown>>;
  /** The values that are valid, for an error. It follows the word "use". */
  readonly expected: string;
  readonly isRepeated?: boolean;
  /** Returns undefined for an invalid value. */
  parse(text: string): Value | undefined;
}

type Repeated<Value> = Parameter<Value> & { readonly isRepeated: true };
export type Parameters = Readonly<Record<string, Parameter<unknown>>>;
export type Query<P extends Parameters> = {
  readonly [Name in keyof P]?: P[Name] extends Repeated<infer Value>
    ? readonly Value[]
    : P[Name] extends Parameter<infer Value>
      ? Value
      : never;
};

const ISO_TIME = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)$/;

/** An empty value is an error, because it usually comes from a variable that was not set. */
export const text = (doc: string): Parameter<string> => ({
  doc,
  schema: { type: 'string', minLength: 1 },
  expected: 'at least one character, or leave it out',
  parse: (value) => value || undefined,
});

export const integer = (minimum: number, maximum: number, doc: string): Parameter<number> => ({
  doc,
  schema: { type: 'integer', minimum, maximum },
  expected: `a whole number from ${minimum} to ${maximum}`,
  parse: (value) =>
    /^\d{1,16}$/.test(value) && Number(value) >= minimum && Number(value) <= maximum
      ? Number(value)
      : undefined,
});

export function oneOf<const Value>(values: Readonly<Record<string, Value>>, doc: string): Parameter<Value> {
  return {
    doc,
    schema: { type: 'string', enum: Object.keys(values) },
    expected: `one of ${Object.keys(values).join(', ')}`,
    parse: (value) => (Object.hasOwn(values, value) ? values[value] : undefined),
  };
}

export const flag = (doc: string): Parameter<boolean> => ({
  ...oneOf({ true: true, false: false }, doc),
  schema: { type: 'boolean' },
});

/** The value is in ms. `max` is the longest duration, such as `7d`. A number needs its unit. */
export function duration(max: string, doc: string): Parameter<number> {
  const maxMs = parseQuantity(max, 'ms')!;
  return {
    doc,
    schema: { type: 'string', examples: ['30s'] },
    expected: `a number with one of the units ms, s, m, h and d, such as 30s, up to ${max}`,
    parse(value) {
      const ms = value === '0' ? 0 : parseQuantity(value, 'ms');
      return ms !== undefined && ms <= maxMs ? ms : undefined;
    },
  };
}

/** The value is in ms since the Unix epoch. A smaller number is more likely an offset, or in seconds. */
export const time = (doc: string): Parameter<number> => ({
  doc,
  schema: { type: 'string', examples: ['2027-01-31T08:00:00Z'] },
  expected: 'a time such as 2027-01-31T08:00:00Z, or the 13 digits of milliseconds since 1970',
  parse(value) {
    if (/^\d{13}$/.test(value)) return Number(value);
    // The plus sign of a time zone arrives as a space, unless it was escaped.
    const iso = value.replace(' ', '+');
    const day = ISO_TIME.exec(iso)?.[1];
    const ms = Date.parse(iso);
    // JavaScript would read February 30 as a day in March.
    return day !== undefined && ms >= 0 && new Date(day).toISOString().startsWith(day) ? ms : undefined;
  },
});

export const repeated = <Value>(parameter: Parameter<Value>): Repeated<Value> => ({
  ...parameter,
  isRepeated: true,
});

/** Decodes a part of a URL, in which bytes above 127 may also be unescaped. Throws INVALID_REQUEST. */
export function decodeComponent(encoded: string): string {
  if (!/[%\x80-\xff]/.test(encoded)) return encoded;
  try {
    return decodeURIComponent(
      encoded.replaceAll(/[\x80-\xff]/g, (raw) => `%${raw.charCodeAt(0).toString(16)}`),
    );
  } catch {
    throw invalidRequest(`${quoted(encoded)} in the URL is not percent-encoded UTF-8; write % as %25`);
  }
}

/** `search` is the part of the URL after `?`, in which `+` stands for a space. Throws INVALID_REQUEST. */
export function parseQuery<P extends Parameters>(parameters: P, search: string): Query<P> {
  const query: Record<string, unknown> = {};
  for (const pair of search.split('&')) {
    if (pair === '') continue;
    const [, encodedName, encodedValue] = /^([^=]*)=?(.*)$/s.exec(pair.replaceAll('+', ' '))!;
    const [name, given] = [decodeComponent(encodedName!), decodeComponent(encodedValue!)];
    if (!Object.hasOwn(parameters, name)) throw unknownParameter(name, Object.keys(parameters));
    const parameter = parameters[name]!;
    const value = parameter.parse(given);
    if (value === undefined) throw invalidRequest(`${name} is ${quoted(given)}; use ${parameter.expected}`);
    if (parameter.isRepeated === true) ((query[name] ??= []) as unknown[]).push(value);
    else if (name in query) throw invalidRequest(`the parameter ${name} is given twice; remove one`);
    else query[name] = value;
  }
  return query as Query<P>;
}

function unknownParameter(name: string, known: readonly string[]): Error {
  const near = nearestName(name.slice(0, 40), known);
  const all = known.length === 0 ? 'this path takes none' : `this path takes ${known.join(', ')}`;
  return invalidRequest(
    `the parameter ${quoted(name)} is unknown; ${near === undefined ? '' : `did you mean ${near}? `}${all}`,
  );
}

/** Throws INVALID_REQUEST if the query has more than one of these parameters. */
export function requireAtMostOne<Q extends object>(query: Q, ...names: readonly (keyof Q & string)[]): void {
  const given = names.filter((name) => query[name] !== undefined);
  if (given.length > 1)
    throw invalidRequest(`the parameters ${given.join(' and ')} exclude each other; remove one`);
}
