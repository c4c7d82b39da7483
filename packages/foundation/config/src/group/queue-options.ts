// The options of a queue. Each one stands for settings of its share group, which change together.

import type { ConfigOverrides } from '../overrides.ts';
import { NO_LIMIT } from '../no-limit.ts';
import {
  FINISHED_AGE_CONFIG,
  FINISHED_BYTES_CONFIG,
  MAX_ACTIVE_CONFIG,
  PAUSED_CONFIG,
  RATE_LIMIT_MAX_CONFIG,
  RATE_LIMIT_WINDOW_CONFIG,
  type GroupConfig,
} from './group-overrides.ts';
import {
  BACKLOG_MAX_BYTES_CONFIG,
  BACKLOG_MAX_RECORDS_CONFIG,
  BACKLOG_OVERFLOW_CONFIG,
} from './share-backlog.ts';
import { shareRetryPolicy } from './share-retry.ts';

const OVERFLOW_POLICIES = {
  QUEUE_OVERFLOW_UNSPECIFIED: undefined,
  QUEUE_OVERFLOW_REJECT: 'reject',
  QUEUE_OVERFLOW_DEAD_LETTER: 'dead-letter',
} as const;

type QueueOverflow = keyof typeof OVERFLOW_POLICIES;
type Policy = (typeof OVERFLOW_POLICIES)[QueueOverflow];

export const overflowFromWire = (overflow: QueueOverflow): Policy => OVERFLOW_POLICIES[overflow];

export const overflowToWire = (policy: Policy): QueueOverflow =>
  (Object.keys(OVERFLOW_POLICIES) as QueueOverflow[]).find((name) => OVERFLOW_POLICIES[name] === policy)!;

/** Has the fields of the message `QueueOptions`, which documents them. */
export interface QueueOptionValues {
  readonly attempts: number;
  readonly backoff: { readonly initialMs: number; readonly delaysMs: readonly number[] };
  readonly jitter: number;
  readonly rateLimit: { readonly max: number; readonly perMs: number };
  readonly maxActive: number;
  readonly maxBacklog: { readonly jobs: number; readonly bytes: number; readonly overflow: QueueOverflow };
  readonly deduplicationWindowMs: number;
  readonly keepFinished: { readonly ageMs: number; readonly bytes: number };
  readonly paused: boolean;
}

interface QueueOption<Value> {
  readonly settings: readonly string[];
  /** A value for each of `settings`. Undefined removes the setting. The controller validates the values. */
  write(value: Value): readonly (boolean | number | string | undefined)[];
  read(config: GroupConfig): Value;
}

const HOUR_MS = 3_600_000;
/** The stored value for no limit. Without an override, the default of a namespace would apply. */
const UNLIMITED = -1;
const zeroIfUnlimited = (limit: number): number => (limit === NO_LIMIT ? 0 : limit);

const options: { readonly [Name in keyof QueueOptionValues]: QueueOption<QueueOptionValues[Name]> } = {
  attempts: {
    settings: ['share.delivery.count.limit'],
    write: (attempts) => [attempts],
    read: (config) => config.get('share.delivery.count.limit'),
  },
  backoff: {
    settings: ['share.retry.delays', 'share.retry.backoff.ms', 'share.retry.backoff.max.ms'],
    write: ({ initialMs, delaysMs }) =>
      delaysMs.length > 0
        ? [delaysMs.map((ms) => `${ms}ms`).join(',')]
        : [undefined, initialMs, Math.max(initialMs, HOUR_MS)],
    read: (config) => {
      const policy = shareRetryPolicy(config);
      return policy.kind === 'list'
        ? { initialMs: 0, delaysMs: policy.delaysMs }
        : { initialMs: policy.firstMs, delaysMs: [] };
    },
  },
  jitter: {
    settings: ['share.retry.jitter'],
    write: (jitter) => [jitter],
    read: (config) => config.get('share.retry.jitter'),
  },
  rateLimit: {
    settings: [RATE_LIMIT_MAX_CONFIG, RATE_LIMIT_WINDOW_CONFIG],
    write: ({ max, perMs }) => (max === 0 ? [UNLIMITED] : [max, perMs]),
    read: (config) => ({
      max: zeroIfUnlimited(config.get(RATE_LIMIT_MAX_CONFIG)),
      perMs: config.get(RATE_LIMIT_WINDOW_CONFIG),
    }),
  },
  maxActive: {
    settings: [MAX_ACTIVE_CONFIG],
    write: (max) => [max || UNLIMITED],
    read: (config) => zeroIfUnlimited(config.get(MAX_ACTIVE_CONFIG)),
  },
  maxBacklog: {
    settings: [BACKLOG_MAX_RECORDS_CONFIG, BACKLOG_MAX_BYTES_CONFIG, BACKLOG_OVERFLOW_CONFIG],
    write: ({ jobs, bytes, overflow }) => [jobs || UNLIMITED, bytes || UNLIMITED, overflowFromWire(overflow)],
    read: (config) => ({
      jobs: zeroIfUnlimited(config.get(BACKLOG_MAX_RECORDS_CONFIG)),
      bytes: zeroIfUnlimited(config.get(BACKLOG_MAX_BYTES_CONFIG)),
      overflow: overflowToWire(config.get(BACKLOG_OVERFLOW_CONFIG)),
    }),
  },
  deduplicationWindowMs: {
    settings: ['share.deduplication.window.ms'],
    write: (windowMs) => [windowMs],
    read: (config) => config.get('share.deduplication.window.ms'),
  },
  keepFinished: {
    settings: [FINISHED_AGE_CONFIG, FINISHED_BYTES_CONFIG],
    write: ({ ageMs, bytes }) => [ageMs || undefined, bytes || undefined],
    read: (config) => ({ ageMs: config.get(FINISHED_AGE_CONFIG), bytes: config.get(FINISHED_BYTES_CONFIG) }),
  },
  paused: {
    settings: [PAUSED_CONFIG],
    write: (paused) => [paused || undefined],
    read: (config) => config.get(PAUSED_CONFIG),
  },
};

const entries = Object.entries(options) as [keyof QueueOptionValues, QueueOption<unknown>][];

/** The changes of settings for the options that are given. An undefined `value` removes the setting. */
export function queueOptionChanges(given: {
  readonly [Name in keyof QueueOptionValues]?: QueueOptionValues[Name] | null | undefined;
}): readonly { readonly name: string; readonly value: string | undefined }[] {
  return entries.flatMap(([option, definition]) => {
    const values = given[option] == null ? undefined : definition.write(given[option]);
    return values ? definition.settings.map((name, at) => ({ name, value: values[at]?.toString() })) : [];
  });
}

/** The options that are in force. */
export const queueOptionValues = (config: GroupConfig): QueueOptionValues =>
  Object.fromEntries(
    entries.map(([option, definition]) => [option, definition.read(config)]),
  ) as unknown as QueueOptionValues;

/** The name of the option to which a setting belongs, or else that of the setting. */
export const queueOptionName = (setting: string): string =>
  entries.find(([, { settings }]) => settings.includes(setting))?.[0] ?? setting;

/** Default group settings of queues. Each applies unless the queue or its namespace sets another value. */
export const QUEUE_DEFAULTS: ConfigOverrides = new Map([
  ['share.order', 'key'],
  ['share.priority.enable', 'true'],
  // Workers do not get requests whose caller has stopped waiting.
  ['share.expiration.enable', 'true'],
  // Workers lock only the jobs that they run. With Kafka's default of 2,000 locks, 2,000 long-running jobs
  // would keep the partition's other jobs from idle workers.
  ['share.partition.max.record.locks', '100000'],
  ['share.retry.backoff.ms', '10000'],
]);
