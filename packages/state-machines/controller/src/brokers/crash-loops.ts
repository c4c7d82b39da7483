// The rule for the impairment `crashes`: a broker is unfit while it keeps crashing. A crash is a start
// without the marker of a clean shutdown, so a clean restart is none, and ends the verdict.

import { brokerConfigWith, type BrokerConfig } from '@tidemark/config';
import type { BrokerId } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';

/** One crash is an accident, and a second one often has the same passing cause. */
const LOOP_CRASHES = 3;
const MAX_STABLE_MS = 900_000;
/**
 * Verdicts that would end within this part of the wait end together. Otherwise, all leaders would move to the
 * first of several brokers that have crashed together.
 */
const TOGETHER_PART = 0.1;

/** Crashes of one broker, each before it had become stable. All times are monotonic. */
export interface CrashSeries {
  /** 0 after a clean restart. */
  readonly count: number;
  /** When the broker was last heard from before the first of these crashes. */
  readonly sinceMs: number;
  /** The latest start. */
  readonly startedMs: number;
}

/** How long a broker must run, in ms, until its earlier crashes no longer count. */
export const stableMs = (image: MetadataImage, config: BrokerConfig): number =>
  Math.min(
    MAX_STABLE_MS,
    brokerConfigWith(config, image.brokerConfigs(''), new Map()).get('auto.replica.repair.delay.ms'),
  );

/** Returns the series after a start at `nowMs`. The previous incarnation was last heard from at `endedMs`. */
export function afterStart(
  before: CrashSeries | undefined,
  start: { readonly isCrash: boolean; readonly endedMs: number; readonly nowMs: number },
  stableAfterMs: number,
): CrashSeries {
  const { isCrash, endedMs, nowMs } = start;
  const continues = before !== undefined && before.count > 0 && endedMs - before.startedMs < stableAfterMs;
  if (isCrash && continues) return { count: before.count + 1, sinceMs: before.sinceMs, startedMs: nowMs };
  return { count: isCrash ? 1 : 0, sinceMs: endedMs, startedMs: nowMs };
}

interface CrashEvidence {
  readonly image: MetadataImage;
  readonly sessions: {
    readonly activeSinceMs: number;
    crashes(id: BrokerId): CrashSeries | undefined;
    silentMs(id: BrokerId, nowMs: number): number;
  };
  readonly nowMs: number;
  readonly config: BrokerConfig;
}

export function crashingBrokers(
  { image, sessions, nowMs, config }: CrashEvidence,
  stored: ReadonlyMap<BrokerId, string>,
): ReadonlyMap<BrokerId, string> {
  const looping = image.brokers().flatMap(({ id }) => {
    const series = sessions.crashes(id);
    const isLooping = stored.has(id) ? series?.count !== 0 : (series?.count ?? 0) >= LOOP_CRASHES;
    // The time since the last heartbeat does not count, because the broker may have crashed again.
    const ranMs = nowMs - sessions.silentMs(id, nowMs) - (series?.startedMs ?? sessions.activeSinceMs);
    return isLooping ? [{ id, ranMs }] : [];
  });
  if (looping.length === 0) return new Map();
  const waitMs = stableMs(image, config);
  const isOneStable = looping.some(({ id, ranMs }) => stored.has(id) && ranMs >= waitMs);
  const isUnfit = ({ id, ranMs }: (typeof looping)[number]): boolean =>
    ranMs < (isOneStable || !stored.has(id) ? waitMs * (1 - TOGETHER_PART) : waitMs);
  return new Map(looping.filter(isUnfit).map(({ id }) => [id, 'it keeps crashing']));
}
