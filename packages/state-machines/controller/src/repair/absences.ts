// Measures for how long brokers and single replicas have been of no use. All times are monotonic.

import type { BrokerId } from '@tidemark/core';
import type { SessionsView } from '../brokers/broker-sessions.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import { replicaKey } from './repair-round.ts';

export interface Absences {
  /** The brokers that are away. Each time is moved back by the earlier absences that still count. */
  readonly awaySinceMs: ReadonlyMap<BrokerId, number>;
  /** The brokers that are back, but have not recovered yet. */
  readonly returns: ReadonlyMap<BrokerId, { readonly atMs: number; readonly awayMs: number }>;
}

/**
 * The absences of a broker add up until it has run for `delayMs`, or has caught up after a clean restart.
 * Otherwise, a broker that crashes soon after every start would never be replaced.
 */
export function observeAbsences(
  image: MetadataImage,
  sessions: SessionsView,
  nowMs: number,
  delayMs: number,
  before: Absences,
): Absences {
  const awaySinceMs = new Map<BrokerId, number>();
  const returns = new Map<BrokerId, { atMs: number; awayMs: number }>();
  for (const { id } of image.brokers()) {
    const sinceMs = before.awaySinceMs.get(id);
    const back = sinceMs === undefined ? before.returns.get(id) : { atMs: nowMs, awayMs: nowMs - sinceMs };
    const { replicas, inSync } = image.replicaCounts(id);
    const isInDoubt = inSync < replicas || (sessions.crashes(id)?.count ?? 0) > 0;
    if (!image.isActive(id)) awaySinceMs.set(id, sinceMs ?? nowMs - (back?.awayMs ?? 0));
    else if (back !== undefined && isInDoubt && nowMs - back.atMs < delayMs) returns.set(id, back);
  }
  return { awaySinceMs, returns };
}

/** The brokers whose crashes have gone on for `delayMs`, however briefly they were away each time. */
export function loopingBrokers(
  image: MetadataImage,
  sessions: SessionsView,
  delayMs: number,
): readonly BrokerId[] {
  return image
    .brokers()
    .map(({ id }) => id)
    .filter((id) => {
      const series = sessions.crashes(id);
      return (
        image.hasImpairment(id, 'crashes') &&
        series !== undefined &&
        series.startedMs - series.sinceMs >= delayMs
      );
    });
}

/** What keeps running brokers from storing replicas, and since when. */
export interface StorageFaults {
  readonly fullSinceMs: ReadonlyMap<BrokerId, number>;
  /** By `replicaKey`. */
  readonly offline: ReadonlyMap<string, { readonly brokerId: BrokerId; readonly sinceMs: number }>;
}

export function observeStorageFaults(
  image: MetadataImage,
  sessions: SessionsView,
  nowMs: number,
  before: StorageFaults,
): StorageFaults {
  const full = image.brokers().filter(({ id }) => image.isActive(id) && image.hasImpairment(id, 'disk'));
  return {
    fullSinceMs: new Map(full.map(({ id }) => [id, before.fullSinceMs.get(id) ?? nowMs])),
    offline: new Map(
      sessions.offlineReplicas(image).map((replica) => {
        const key = replicaKey(replica);
        return [key, before.offline.get(key) ?? { brokerId: replica.brokerId, sinceMs: nowMs }];
      }),
    ),
  };
}

/** The replicas that are to be replaced. */
export interface UnusableReplicas {
  /** The brokers that have such replicas. */
  readonly brokers: ReadonlySet<BrokerId>;
  /** A clause about the broker, or undefined if the replica stays. */
  readonly faultOf: (replica: Parameters<typeof replicaKey>[0], isInSync: boolean) => string | undefined;
}

export function unusableReplicas(
  absent: readonly BrokerId[],
  looping: readonly BrokerId[],
  { fullSinceMs, offline }: StorageFaults,
  hasLasted: (sinceMs: number) => boolean,
): UnusableReplicas {
  const full = [...fullSinceMs].filter(([, sinceMs]) => hasLasted(sinceMs)).map(([id]) => id);
  const closed = new Map([...offline].filter(([, { sinceMs }]) => hasLasted(sinceMs)));
  return {
    brokers: new Set([
      ...absent,
      ...looping,
      ...full,
      ...Array.from(closed.values(), ({ brokerId }) => brokerId),
    ]),
    faultOf: (replica, isInSync) => {
      if (looping.includes(replica.brokerId)) return 'has kept crashing';
      if (isInSync) return undefined;
      if (absent.includes(replica.brokerId)) return 'has been away';
      if (full.includes(replica.brokerId)) return 'has had a full disk';
      return closed.has(replicaKey(replica)) ? 'has failed to open the replica' : undefined;
    },
  };
}
