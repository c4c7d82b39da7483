// Settings of a share group for the delay before a failed record is delivered again. Kafka has no such delay.

import { double, int, string, type ConfigValue } from '../descriptor.ts';
import type { ConfigProblem } from '../problem.ts';
import { parseQuantity } from '../quantity.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const MAX_DELAY_MS = 7 * 24 * HOUR_MS;
/** The largest delivery limit of a group. */
const MAX_DELAYS = 100;

/** The 16 delays between the deliveries of a RocketMQ consumer group. */
const rocketmqDelaysMs: readonly number[] = [
  10_000,
  30_000,
  ...[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 20, 30].map((minutes) => minutes * MINUTE_MS),
  HOUR_MS,
  2 * HOUR_MS,
];

export const shareRetrySpecs = {
  'share.retry.delays': string('', {
    own: true,
    dynamic: true,
    check: (value: ConfigValue) => {
      const delays = parseDelays(String(value));
      return 'cause' in delays ? delays : undefined;
    },
    doc: 'The delays before a failed record is delivered again: after the first failure, the second, and so on, such as `10s, 30s, 1m`. The last delay applies to all further failures. `rocketmq` stands for the 16 delays of RocketMQ, from 10 s to 2 h. Other records are delivered in the meantime. This setting cannot be combined with the share.retry.backoff settings.',
  }),
  'share.retry.backoff.ms': int(0, {
    own: true,
    dynamic: true,
    max: MAX_DELAY_MS,
    unit: 'ms',
    doc: 'The delay before a record is delivered again after its first failure. It doubles with each further one. 0 delivers it immediately, also after further failures.',
  }),
  'share.retry.backoff.max.ms': int(HOUR_MS, {
    own: true,
    dynamic: true,
    max: MAX_DELAY_MS,
    unit: 'ms',
    doc: 'The maximum delay before a failed record is delivered again.',
  }),
  'share.retry.jitter': double(0, {
    own: true,
    dynamic: true,
    min: 0,
    max: 1,
    doc: 'Shortens each retry delay by a random part of up to this fraction, so that records that have failed together are not retried together. With 0.5, a delay of 10 s lasts 5 to 10 s.',
  }),
};

type RetrySetting = keyof typeof shareRetrySpecs;

/** Any `Config` whose table includes `shareRetrySpecs`. */
export interface ShareRetryConfig {
  getString(name: 'share.retry.delays'): string;
  getInt(name: 'share.retry.backoff.ms' | 'share.retry.backoff.max.ms'): number;
  isSet(name: RetrySetting): boolean;
  problem(name: RetrySetting, cause: string, remedy: string): ConfigProblem;
}

export type RetryPolicy =
  | { readonly kind: 'list'; readonly delaysMs: readonly number[] }
  | {
      readonly kind: 'backoff';
      readonly firstMs: number;
      readonly maxMs: number;
    };

/** The settings must be valid. */
export function shareRetryPolicy(config: ShareRetryConfig): RetryPolicy {
  const delays = parseDelays(config.getString('share.retry.delays'));
  if (!('cause' in delays) && delays.length > 0) return { kind: 'list', delaysMs: delays };
  return {
    kind: 'backoff',
    firstMs: config.getInt('share.retry.backoff.ms'),
    maxMs: config.getInt('share.retry.backoff.max.ms'),
  };
}

/** The backoff of a queue or a job: the first delay doubles with each further failure, up to an hour. */
export const doublingRetryPolicy = (firstMs: number): RetryPolicy => ({
  kind: 'backoff',
  firstMs,
  maxMs: Math.max(firstMs, HOUR_MS),
});

/**
 * The delay before the next delivery in ms. `failures` counts the failed deliveries of the record, from 1.
 */
export function retryDelayMs(policy: RetryPolicy, failures: number): number {
  if (policy.kind === 'list') return policy.delaysMs[Math.min(failures, policy.delaysMs.length) - 1]!;
  const { firstMs, maxMs } = policy;
  // 0 multiplied by a power that is infinite would be NaN.
  return firstMs === 0 ? 0 : Math.min(maxMs, Math.round(firstMs * 2 ** (failures - 1)));
}

/** The rules that involve several of the settings. */
export function checkShareRetry(config: ShareRetryConfig): readonly ConfigProblem[] {
  const firstMs = config.getInt('share.retry.backoff.ms');
  const maxMs = config.getInt('share.retry.backoff.max.ms');
  if (config.getString('share.retry.delays') !== '') {
    const ignored = (['share.retry.backoff.ms', 'share.retry.backoff.max.ms'] as const).filter((name) =>
      config.isSet(name),
    );
    // Both are reported, because the request may have changed either of them.
    return ignored.flatMap((name) => [
      config.problem(name, 'has no effect with share.retry.delays', 'Remove one of the two settings.'),
      config.problem(
        'share.retry.delays',
        `cannot be combined with ${name}`,
        'Remove one of the two settings.',
      ),
    ]);
  }
  if (firstMs <= maxMs) return [];
  const remedy = 'Lower it, or raise share.retry.backoff.max.ms.';
  return [config.problem('share.retry.backoff.ms', `is above share.retry.backoff.max.ms (${maxMs})`, remedy)];
}

function parseDelays(text: string): readonly number[] | { readonly cause: string; readonly remedy: string } {
  const trimmed = text.trim();
  if (trimmed === '') return [];
  if (trimmed.toLowerCase() === 'rocketmq') return rocketmqDelaysMs;
  const items = trimmed.split(',', MAX_DELAYS + 1).map((item) => item.trim());
  if (items.length > MAX_DELAYS) {
    return { cause: `has more than ${MAX_DELAYS} delays`, remedy: 'The last delay is repeated as needed.' };
  }
  const delays: number[] = [];
  for (const item of items) {
    const delay = item === '0' ? 0 : parseQuantity(item, 'ms');
    if (delay === undefined) {
      const cause = `has ${JSON.stringify(item.slice(0, 40))}, which is not a duration with a unit`;
      return { cause, remedy: 'Use durations separated by commas, such as 10s, 30s, 1m, or rocketmq.' };
    }
    if (delay > MAX_DELAY_MS) {
      return { cause: `has the delay ${item}, which is above the maximum of 7d`, remedy: 'Lower it.' };
    }
    delays.push(delay);
  }
  return delays;
}
