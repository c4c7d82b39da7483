// Defines the options of a queue. Each one stands for settings of its share group, which change together.
// Brokers, the client and the manifest read this table. `make generate` derives the client's types, the flags
// of the command line, the fields of the console and the reference from it.

import type { ConfigName, ConfigSpec } from '../descriptor.ts';
import type { ConfigOverrides } from '../overrides.ts';
import { NO_LIMIT } from '../no-limit.ts';
import {
  FINISHED_AGE_CONFIG,
  FINISHED_BYTES_CONFIG,
  groupConfigs,
  MAX_ACTIVE_CONFIG,
  RATE_LIMIT_MAX_CONFIG,
  RATE_LIMIT_WINDOW_CONFIG,
  type GroupConfig,
  type GroupSpecs,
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

interface Texts {
  /** The label in the console. */
  readonly label: string;
  /** One sentence for `--help`, the console and the reference. */
  readonly doc: string;
}

/**
 * An option with one value and one flag. Its type, unit, range and default are those of its setting. If the
 * setting has `noLimit`, no limit is null in the client, `none` in the flag and 0 in the message.
 */
interface SimpleOption extends Texts {
  /** The option's field in the message `QueueOptions`, in camel case. */
  readonly field: string;
  readonly setting: ConfigName<GroupSpecs>;
}

/** How settings store a field of the message `QueueOptions`. */
export interface QueueField<Value> {
  readonly field: string;
  readonly settings: readonly string[];
  /** A value for each of `settings`. Undefined removes the setting. The controller validates the values. */
  write(value: Value): readonly (boolean | number | string | undefined)[];
  read(config: GroupConfig): Value;
}

interface Flag extends Texts {
  /** The name of its argument in `--help`. */
  readonly argument: string;
  /** The allowed values with their labels. */
  readonly choices?: readonly (readonly [string, string])[];
}

/** An option with several parts. The compiler asks for its conversions in the client and in `operations`. */
interface CompoundOption extends QueueField<unknown> {
  readonly flags: Readonly<Record<string, Flag>>;
}

const HOUR_MS = 3_600_000;
/** The stored value for no limit. Without an override, the default of a namespace would apply. */
export const UNLIMITED_SETTING = -1;
export const zeroIfUnlimited = (limit: number): number => (limit === NO_LIMIT ? 0 : limit);

export const queueOptionTable = {
  attempts: {
    field: 'attempts',
    setting: 'share.delivery.count.limit',
    label: 'Attempts',
    doc: 'How often a job runs before it is dead.',
  },
  backoff: {
    field: 'backoff',
    flags: {
      backoff: {
        argument: 'duration,...',
        label: 'Backoff',
        doc: 'The first delay after a failure, which then doubles, or a list such as 10s,1m whose last delay repeats.',
      },
    },
    settings: ['share.retry.delays', 'share.retry.backoff.ms', 'share.retry.backoff.max.ms'],
    write: ({ initialMs, delaysMs }: { initialMs: number; delaysMs: readonly number[] }) =>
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
    field: 'jitter',
    setting: 'share.retry.jitter',
    label: 'Jitter',
    doc: 'The largest fraction by which a backoff is randomly shortened, such as 0.5.',
  },
  rateLimit: {
    field: 'rateLimit',
    flags: {
      rateLimit: {
        argument: 'count/duration',
        label: 'Rate limit',
        doc: 'How many attempts can start, such as 100/1s, or none.',
      },
    },
    settings: [RATE_LIMIT_MAX_CONFIG, RATE_LIMIT_WINDOW_CONFIG],
    write: ({ max, perMs }: { max: number; perMs: number }) =>
      max === 0 ? [UNLIMITED_SETTING] : [max, perMs],
    read: (config) => ({
      max: zeroIfUnlimited(config.get(RATE_LIMIT_MAX_CONFIG)),
      perMs: config.get(RATE_LIMIT_WINDOW_CONFIG),
    }),
  },
  maxActive: {
    field: 'maxActive',
    setting: MAX_ACTIVE_CONFIG,
    label: 'Maximum active jobs',
    doc: 'How many jobs can run at once over all workers.',
  },
  maxBacklog: {
    field: 'maxBacklog',
    flags: {
      maxJobs: {
        argument: 'count',
        label: 'Maximum backlog in jobs',
        doc: 'The maximum number of waiting and retrying jobs, or none.',
      },
      maxBytes: {
        argument: 'size',
        label: 'Maximum backlog in bytes',
        doc: 'The maximum size of their keys and values, such as 64MiB, or none.',
      },
      overflow: {
        argument: 'policy',
        label: 'When the backlog is full',
        doc: 'Whether a full queue rejects new jobs, or makes the oldest ones dead.',
        choices: [
          ['reject', 'Reject new jobs'],
          ['dead-letter', 'Make the oldest jobs dead'],
        ],
      },
    },
    settings: [BACKLOG_MAX_RECORDS_CONFIG, BACKLOG_MAX_BYTES_CONFIG, BACKLOG_OVERFLOW_CONFIG],
    write: ({ jobs, bytes, overflow }: { jobs: number; bytes: number; overflow: QueueOverflow }) => [
      jobs || UNLIMITED_SETTING,
      bytes || UNLIMITED_SETTING,
      overflowFromWire(overflow),
    ],
    read: (config) => ({
      jobs: zeroIfUnlimited(config.get(BACKLOG_MAX_RECORDS_CONFIG)),
      bytes: zeroIfUnlimited(config.get(BACKLOG_MAX_BYTES_CONFIG)),
      overflow: overflowToWire(config.get(BACKLOG_OVERFLOW_CONFIG)),
    }),
  },
  deduplicationWindow: {
    field: 'deduplicationWindowMs',
    setting: 'share.deduplication.window.ms',
    label: 'Deduplication window',
    doc: 'How long after a job was added its ID stays taken, even if it is finished.',
  },
  keepFinished: {
    field: 'keepFinished',
    flags: {
      keepFinished: {
        argument: 'duration',
        label: 'Keep finished jobs for',
        doc: 'How long the states, results and failures of jobs are kept, such as 1d.',
      },
      keepFinishedBytes: {
        argument: 'size',
        label: 'Keep finished jobs up to',
        doc: 'The maximum size of what is kept about them, such as 256MiB.',
      },
    },
    settings: [FINISHED_AGE_CONFIG, FINISHED_BYTES_CONFIG],
    write: ({ ageMs, bytes }: { ageMs: number; bytes: number }) => [ageMs || undefined, bytes || undefined],
    read: (config) => ({ ageMs: config.get(FINISHED_AGE_CONFIG), bytes: config.get(FINISHED_BYTES_CONFIG) }),
  },
} as const satisfies Record<string, SimpleOption | CompoundOption>;

type Table = typeof queueOptionTable;
export type QueueOptionName = keyof Table;
export type CompoundQueueOption = {
  [Name in QueueOptionName]: Table[Name] extends SimpleOption ? never : Name;
}[QueueOptionName];
type SimpleQueueOption = Exclude<QueueOptionName, CompoundQueueOption>;
export type QueueFlagName<Name extends QueueOptionName = QueueOptionName> = Name extends CompoundQueueOption
  ? keyof Table[Name]['flags']
  : Name;

export const queueOptionNames = Object.keys(queueOptionTable) as readonly QueueOptionName[];

export const isCompoundQueueOption = (name: QueueOptionName): name is CompoundQueueOption =>
  'flags' in queueOptionTable[name];

/** Returns the setting that determines the type, unit and range of an option. */
export const queueOptionSpec = (name: SimpleQueueOption): ConfigSpec =>
  groupConfigs.specs[queueOptionTable[name].setting];

export const queueFlagsOf = (name: QueueOptionName): readonly QueueFlagName[] =>
  isCompoundQueueOption(name) ? (Object.keys(queueOptionTable[name].flags) as QueueFlagName[]) : [name];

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
