// The options of a queue as operators write and read them, in a manifest and on the command line.
import type { QueueDescription } from '@tidemark/client/admin';
import {
  expectedValue,
  FINISHED_DEFAULTS,
  isCompoundQueueOption,
  overflowPolicies,
  parseQuantity,
  queueOptionNames,
  queueOptionSpec,
  type CompoundQueueOption,
  type ConfigSpec,
  type QueueFlagName,
  type QueueOptionName,
} from '@tidemark/config';
import { fieldsOf, type Fields } from '../manifest/manifest-fields.ts';
import { invalidInputError } from '../operation-error.ts';

/** The options of a queue except `paused`, which is temporary operational state rather than configuration. */
type Values = Omit<QueueDescription['options'], 'paused'>;
/**
 * Queue options in the form in which the brokers describe them, so that they can be compared by deep
 * equality.
 */
export type QueueOptions = Partial<Values>;

export type QueueFlags = { readonly [Name in QueueFlagName]?: string | undefined };

interface Syntax<Value, Flag extends string> {
  /** Reads the value in a manifest. */
  parse(value: unknown, where: string): Value;
  format(value: Value): string;
  /** Returns the input for `parse`. At least one flag of the option is set. */
  fromFlags(flags: QueueFlags, current: QueueOptions): unknown;
  toFlags(value: Value): Record<Flag, string>;
}

const NONE = 'none';

const EXAMPLES = {
  count: 'a whole number of at least 1',
  ms: 'a duration such as 10s',
  bytes: 'a size such as 64MiB',
};

function numberOf(unit: keyof typeof EXAMPLES, value: unknown, where: string): number {
  const text = typeof value === 'string' || typeof value === 'number' ? `${value}`.trim() : '';
  const parsed = /^\d+$/.test(text) ? Number(text) : unit === 'count' ? undefined : parseQuantity(text, unit);
  if (parsed !== undefined && Number.isSafeInteger(parsed) && (parsed > 0 || unit === 'ms')) return parsed;
  throw invalidInputError(
    `${where} is ${value === undefined ? 'missing' : JSON.stringify(value)}, but must be ${EXAMPLES[unit]}`,
  );
}

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
] as const;

/** Formats a duration without rounding, so that the text can be used as input again. */
function formatDuration(ms: number): string {
  const [unit, size] = UNITS.find(([, each]) => ms >= each && ms % each === 0) ?? ['ms', 1];
  return `${ms / size}${unit}`;
}

function parseMaxBacklog(value: unknown, where: string): Values['maxBacklog'] {
  if (value === null) return null;
  const { jobs, bytes, overflow: given = 'reject' } = fieldsOf(value, where, ['jobs', 'bytes', 'overflow']);
  const overflow = overflowPolicies.find((each) => each === given);
  if (overflow === undefined)
    throw invalidInputError(`${where}.overflow must be ${overflowPolicies.join(' or ')}`);
  if (jobs === undefined && bytes === undefined)
    throw invalidInputError(`${where} needs a number of jobs or bytes`);
  return {
    ...(jobs !== undefined && { jobs: numberOf('count', jobs, `${where}.jobs`) }),
    ...(bytes !== undefined && { bytes: numberOf('bytes', bytes, `${where}.bytes`) }),
    overflow,
  };
}

function rateLimitFromFlags({ rateLimit: text = NONE }: QueueFlags): object | null {
  if (text === NONE) return null;
  const [, max, per] = /^(\d+)\/(.+)$/.exec(text) ?? [];
  if (per === undefined)
    throw invalidInputError(`--rate-limit is "${text}"`, 'use for example 100/1s, or none');
  return { max, per: /^\d/.test(per) ? per : `1${per}` };
}

function maxBacklogFromFlags(flags: QueueFlags, { maxBacklog: current }: QueueOptions): object | null {
  const limit = (unit: 'bytes' | 'count', value: number | string | undefined, flag: string) =>
    value === undefined || value === NONE ? undefined : numberOf(unit, value, flag);
  const jobs = limit('count', flags.maxJobs ?? current?.jobs, '--max-jobs');
  const bytes = limit('bytes', flags.maxBytes ?? current?.bytes, '--max-bytes');
  if (jobs !== undefined || bytes !== undefined)
    return { jobs, bytes, overflow: flags.overflow ?? current?.overflow };
  if (flags.overflow === undefined) return null;
  throw invalidInputError('--overflow needs a limit', 'add --max-jobs or --max-bytes');
}

const compounds: { readonly [Name in CompoundQueueOption]: Syntax<Values[Name], QueueFlagName<Name>> } = {
  backoff: {
    parse: (value, where) =>
      Array.isArray(value) ? value.map((each) => numberOf('ms', each, where)) : numberOf('ms', value, where),
    format: (value) =>
      typeof value === 'number' ? formatDuration(value) : `[${value.map(formatDuration).join(', ')}]`,
    // A comma marks a list, also one with a single delay.
    fromFlags: ({ backoff }) => (backoff?.includes(',') ? backoff.replace(/,$/, '').split(',') : backoff),
    toFlags: (value) => ({
      backoff:
        typeof value === 'number'
          ? formatDuration(value)
          : value.map(formatDuration).join() + (value.length === 1 ? ',' : ''),
    }),
  },
  rateLimit: {
    parse(value, where) {
      if (value === null) return null;
      const { max, per } = fieldsOf(value, where, ['max', 'per']);
      return { max: numberOf('count', max, `${where}.max`), per: numberOf('ms', per, `${where}.per`) };
    },
    format: (value) => (value === null ? NONE : `${value.max} per ${formatDuration(value.per)}`),
    fromFlags: rateLimitFromFlags,
    toFlags: (value) => ({ rateLimit: value === null ? NONE : `${value.max}/${formatDuration(value.per)}` }),
  },
  maxBacklog: {
    parse: parseMaxBacklog,
    format(value) {
      if (value === null) return NONE;
      const sizes = (['jobs', 'bytes'] as const).flatMap((unit) =>
        value[unit] === undefined ? [] : [`${value[unit]} ${unit}`],
      );
      return `${sizes.join(' or ')} (overflow: ${value.overflow!})`;
    },
    fromFlags: maxBacklogFromFlags,
    toFlags: (value) => ({
      maxJobs: `${value?.jobs ?? NONE}`,
      maxBytes: `${value?.bytes ?? NONE}`,
      overflow: value?.overflow ?? 'reject',
    }),
  },
  keepFinished: {
    parse(value, where) {
      const { age = FINISHED_DEFAULTS.ageMs, bytes = FINISHED_DEFAULTS.bytes } = fieldsOf(value, where, [
        'age',
        'bytes',
      ]);
      return { age: numberOf('ms', age, `${where}.age`), bytes: numberOf('bytes', bytes, `${where}.bytes`) };
    },
    format: ({ age, bytes }) => `${formatDuration(age)} or ${bytes} bytes`,
    fromFlags: (flags, { keepFinished: current }) => ({
      age: flags.keepFinished ?? current?.age,
      bytes: flags.keepFinishedBytes ?? current?.bytes,
    }),
    toFlags: ({ age, bytes }) => ({ keepFinished: formatDuration(age), keepFinishedBytes: `${bytes}` }),
  },
};

/** Converts a value to the type of a setting. The caller checks the result. */
function typedValue({ type, unit }: ConfigSpec, value: unknown, where: string): unknown {
  if (unit === 'ms' || unit === 'bytes') return numberOf(unit, value, where);
  if (typeof value !== 'string' || value.trim() === '' || type === 'enum') return value;
  return type === 'boolean' ? [true, false].find((each) => `${each}` === value) : Number(value);
}

export function syntaxOf(name: QueueOptionName): Syntax<unknown, string> {
  if (isCompoundQueueOption(name)) return compounds[name];
  const spec = queueOptionSpec(name);
  const isLimit = spec.noLimit !== undefined;
  const format = (value: boolean | number | string | null): string =>
    spec.unit === 'ms' && typeof value === 'number' ? formatDuration(value) : `${value ?? NONE}`;
  return {
    parse(given, where) {
      if (isLimit && given === null) return null;
      const value = typedValue(spec, given, where);
      const expected = expectedValue(spec, value);
      if (expected === undefined) return value;
      throw invalidInputError(`${where} is ${JSON.stringify(given)}, but must be ${expected}`);
    },
    format,
    fromFlags: (flags) => (isLimit && flags[name] === NONE ? null : flags[name]),
    toFlags: (value: Values[typeof name]) => ({ [name]: format(value) }),
  };
}

/** Returns the names of the options that are set. Null counts as set. */
export const namedOptions = (values: {
  readonly [Name in QueueOptionName]?: unknown;
}): readonly QueueOptionName[] => queueOptionNames.filter((name) => values[name] !== undefined);

export const pickOptions = (values: QueueOptions, names = namedOptions(values)): QueueOptions =>
  Object.fromEntries(names.map((name) => [name, values[name]]));

/**
 * Parses the queue options among `fields` and ignores other fields. An invalid value throws an
 * `OperationError` whose message has `prefix` before the name of the option.
 */
export const parseQueueOptions = (fields: Fields, prefix = ''): QueueOptions =>
  Object.fromEntries(
    namedOptions(fields).map((name) => [name, syntaxOf(name).parse(fields[name], prefix + name)]),
  );

/** Formats the value of the option `name`, which must be set in `values`. */
export const formatQueueOption = (name: QueueOptionName, values: QueueOptions): string =>
  syntaxOf(name).format(values[name]);
