// Settings of replication throttles, as in Kafka (KIP-73). Each broker has a rate for sending and one for
// receiving. Topic settings select the replicas to which the rates apply.

import { MAX_INT32, type BrokerId, type PartitionIndex } from '@tidemark/core';
import type { BrokerConfig } from '../broker/broker-configs.ts';
import { list, type ConfigValue } from '../descriptor.ts';

/** The throttled replicas of a topic: all of them, or a set of brokers for each partition. */
export type ThrottledReplicas =
  | { readonly kind: 'all' }
  | { readonly kind: 'listed'; readonly brokers: ReadonlyMap<number, ReadonlySet<number>> };

/** Total rates for all throttled replicas of a broker. `NO_LIMIT` disables the throttle. */
export interface ReplicationThrottleRates {
  readonly leaderBytesPerSecond: number;
  readonly followerBytesPerSecond: number;
}

export const LEADER_THROTTLED_REPLICAS_CONFIG = 'leader.replication.throttled.replicas';
export const FOLLOWER_THROTTLED_REPLICAS_CONFIG = 'follower.replication.throttled.replicas';
export const THROTTLED_REPLICAS_CONFIGS = [
  LEADER_THROTTLED_REPLICAS_CONFIG,
  FOLLOWER_THROTTLED_REPLICAS_CONFIG,
] as const;
export const THROTTLED_RATE_CONFIGS = [
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
] as const;

const REMEDY =
  'Use partition:broker pairs separated by commas (0:1,0:2), * for all replicas, or leave it empty.';

function throttledListProblem(value: ConfigValue): { cause: string; remedy: string } | undefined {
  const members = value as readonly string[];
  if (members.includes('*')) {
    return members.length === 1
      ? undefined
      : { cause: 'lists single replicas in addition to *', remedy: REMEDY };
  }
  const wrong = members.find((member) => pairOf(member) === undefined);
  if (wrong === undefined) return undefined;
  return { cause: `${JSON.stringify(wrong)} is not of the form partition:broker`, remedy: REMEDY };
}

function pairOf(member: string): readonly [partition: number, broker: number] | undefined {
  const match = /^(\d{1,10}):(\d{1,10})$/.exec(member);
  if (match === null) return undefined;
  const [partition, broker] = [Number(match[1]), Number(match[2])];
  return partition <= MAX_INT32 && broker <= MAX_INT32 ? [partition, broker] : undefined;
}

/** Topic settings that select the throttled replicas. */
export const throttledReplicaSpecs = {
  'leader.replication.throttled.replicas': list([], {
    scope: 'topic',
    dynamic: true,
    check: throttledListProblem,
    doc: 'The replicas, as `partition:broker` or `*` for all, to which leader.replication.throttled.rate applies when they send data to followers. The entries of a partition are removed after its reassignment, and the rates of single brokers with the last entry.',
  }),
  'follower.replication.throttled.replicas': list([], {
    scope: 'topic',
    dynamic: true,
    check: throttledListProblem,
    doc: 'The replicas, as `partition:broker` or `*` for all, to which follower.replication.throttled.rate applies when they fetch data from leaders. The entries of a partition are removed after its reassignment.',
  }),
};

/** `members` is a valid value of one of the two topic settings. */
export function throttledReplicas(members: readonly string[]): ThrottledReplicas {
  if (members.includes('*')) return { kind: 'all' };
  const brokers = new Map<number, Set<number>>();
  for (const member of members) {
    const pair = pairOf(member);
    if (pair === undefined) continue;
    const of = brokers.get(pair[0]);
    if (of === undefined) brokers.set(pair[0], new Set([pair[1]]));
    else of.add(pair[1]);
  }
  return { kind: 'listed', brokers };
}

export function isThrottledReplica(
  throttled: ThrottledReplicas,
  partition: PartitionIndex,
  broker: BrokerId,
): boolean {
  return throttled.kind === 'all' || throttled.brokers.get(partition)?.has(broker) === true;
}

/** This leaves more than half of a link with 1 Gbit/s to clients. */
const REPAIR_BYTES_PER_SECOND = 50 * 1024 * 1024;

/**
 * `config` must include dynamic settings (see `brokerConfigWith`), because both rates can change at run time.
 * `isRepairing` means that the controller moves replicas by itself, which is limited also without a setting.
 */
export function replicationThrottleRates(
  config: BrokerConfig,
  isRepairing = false,
): ReplicationThrottleRates {
  const rate = (name: (typeof THROTTLED_RATE_CONFIGS)[number]): number =>
    isRepairing && !config.isSet(name) ? REPAIR_BYTES_PER_SECOND : config.get(name);
  return {
    leaderBytesPerSecond: rate('leader.replication.throttled.rate'),
    followerBytesPerSecond: rate('follower.replication.throttled.rate'),
  };
}
