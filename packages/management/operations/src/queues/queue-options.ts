// The options of a queue as operators write and read them, in a manifest and on the command line. The brokers
// check their ranges.
import type { QueueDescription } from '@tidemark/client/admin';
import { FINISHED_DEFAULTS, overflowPolicies, parseQuantity, type QueueOptionValues } from '@tidemark/config';
import { fieldsOf, type Fields } from '../manifest/manifest-fields.ts';
import { invalidInputError } from '../operation-error.ts';

/** The options of a queue except `paused`, which is temporary operational state rather than configuration. */
type Values = Omit<QueueDescription['options'], 'paused'>;
export type QueueOptionName = keyof Values;
/**
 * Queue options in the form in which the brokers describe them, so that they can be compared by deep
 * equality.
 */
export type QueueOptions = Partial<Values>;

interface Option<Value> {
  /** The name that `queueOptionName` returns for the group settings that store this option. */
  readonly storedAs: keyof QueueOptionValues;
  parse(value: unknown, where: string): Value;
  format(value: Value): string;
}

const EXAMPLES = {
  count: 'a whole number of at least 1',
  ms: 'a duration such as 10s',
  bytes: 'a size such as 64MiB',
};

export function numberOf(unit: keyof typeof EXAMPLES, value: unknown, where: string): number {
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
export function formatDuration(ms: number): string {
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

const options: { readonly [Name in QueueOptionName]: Option<Values[Name]> } = {
  attempts: {
    storedAs: 'attempts',
    parse: (value, where) => numberOf('count', value, where),
    format: String,
  },
  backoff: {
    storedAs: 'backoff',
    parse: (value, where) =>
      Array.isArray(value) ? value.map((each) => numberOf('ms', each, where)) : numberOf('ms', value, where),
    format: (value) =>
      typeof value === 'number' ? formatDuration(value) : `[${value.map(formatDuration).join(', ')}]`,
  },
  jitter: {
    storedAs: 'jitter',
    parse(value, where) {
      const jitter = typeof value === 'string' && value.trim() !== '' ? Number(value) : value;
      if (typeof jitter === 'number' && jitter >= 0 && jitter <= 1) return jitter;
      throw invalidInputError(`${where} is ${JSON.stringify(value)}, but must be a number from 0 to 1`);
    },
    format: String,
  },
  rateLimit: {
    storedAs: 'rateLimit',
    parse(value, where) {
      if (value === null) return null;
      const { max, per } = fieldsOf(value, where, ['max', 'per']);
      return { max: numberOf('count', max, `${where}.max`), per: numberOf('ms', per, `${where}.per`) };
    },
    format: (value) => (value === null ? 'none' : `${value.max} per ${formatDuration(value.per)}`),
  },
  maxActive: {
    storedAs: 'maxActive',
    parse: (value, where) => (value === null ? null : numberOf('count', value, where)),
    format: (value) => `${value ?? 'none'}`,
  },
  maxBacklog: {
    storedAs: 'maxBacklog',
    parse: parseMaxBacklog,
    format(value) {
      if (value === null) return 'none';
      const sizes = (['jobs', 'bytes'] as const).flatMap((unit) =>
        value[unit] === undefined ? [] : [`${value[unit]} ${unit}`],
      );
      return `${sizes.join(' or ')} (overflow: ${value.overflow!})`;
    },
  },
  deduplicationWindow: {
    storedAs: 'deduplicationWindowMs',
    parse: (value, where) => numberOf('ms', value, where),
    format: formatDuration,
  },
  keepFinished: {
    storedAs: 'keepFinished',
    parse(value, where) {
      const { age = FINISHED_DEFAULTS.ageMs, bytes = FINISHED_DEFAULTS.bytes } = fieldsOf(value, where, [
        'age',
        'bytes',
      ]);
      return { age: numberOf('ms', age, `${where}.age`), bytes: numberOf('bytes', bytes, `${where}.bytes`) };
    },
    format: ({ age, bytes }) => `${formatDuration(age)} or ${bytes} bytes`,
  },
};

export const queueOptionNames = Object.keys(options) as readonly QueueOptionName[];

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
    namedOptions(fields).map((name) => [name, options[name].parse(fields[name], prefix + name)]),
  );

/** Formats the value of the option `name`, which must be set in `values`. */
export const formatQueueOption = (name: QueueOptionName, values: QueueOptions): string =>
  (options[name] as Option<unknown>).format(values[name]);

/** Maps a name that `queueOptionName` has returned for a group setting to the option's name in a manifest. */
export const optionStoredAs = (stored: string): QueueOptionName | undefined =>
  queueOptionNames.find((name) => options[name].storedAs === stored);
