// The consumer's settings, validated by the config table in core.
import type { BackoffRange } from '@tidemark/async';
import { consumerConfigs, parseOffsetReset, type ConsumerConfig, type OffsetReset } from '@tidemark/config';
import { invariant, TidemarkError, type IsolationLevel } from '@tidemark/core';
import type { ConsumerConfigOptions } from '../generated/client-config.ts';
import { resolveClientConfig } from './config-values.ts';

export interface ConsumerSettings {
  readonly minBytes: number;
  readonly maxWaitMs: number;
  /** Maximum number of bytes that a broker may push ahead of the application. */
  readonly windowBytes: number;
  readonly partitionMaxBytes: number;
  readonly maxPollRecords: number;
  readonly reset: OffsetReset;
  readonly checkCrcs: boolean;
  /** `client.rack` */
  readonly rack: string | undefined;
  readonly isolationLevel: IsolationLevel;
  readonly requestTimeoutMs: number;
  /** Timeout for an API call including retries. */
  readonly apiTimeoutMs: number;
  readonly retryBackoff: BackoffRange;
  readonly reconnectBackoff: BackoffRange;
  /** Undefined if the consumer has no group. */
  readonly group: GroupSettings | undefined;
}

export interface GroupSettings {
  readonly groupId: string;
  /** `group.instance.id` of a static member (KIP-345). */
  readonly instanceId: string | undefined;
  readonly clientId: string;
  /** `group.protocol` */
  readonly protocol: 'classic' | 'consumer';
  /** `group.remote.assignor`; undefined for the default of the broker. */
  readonly remoteAssignor: string | undefined;
  /** `client.rack` */
  readonly rack: string | undefined;
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** `max.poll.interval.ms`, which also limits how long a rebalance waits for the application. */
  readonly maxPollIntervalMs: number;
  /** In order of preference. */
  readonly assignors: readonly string[];
  /**
   * `eager` revokes all partitions in each rebalance. `cooperative` revokes only partitions that move
   * (KIP-429).
   */
  readonly rebalancing: 'eager' | 'cooperative';
  readonly autoCommit: boolean;
  readonly autoCommitIntervalMs: number;
  readonly requestTimeoutMs: number;
  readonly apiTimeoutMs: number;
  readonly retryBackoff: BackoffRange;
}

/** Prefetching more than this does not improve throughput. A lower fetch.max.bytes takes precedence. */
const ENOUGH_AHEAD_BYTES = 8 * 1024 * 1024;

/**
 * Throws INVALID_CONFIG if a setting is unknown or invalid. `group` is the `groupId` option, an alternative
 * to `group.id`.
 */
export function consumerSettings(
  options: ConsumerConfigOptions | undefined,
  group?: string,
): ConsumerSettings {
  const named = options?.['group.id'];
  if (group !== undefined && named !== undefined && named !== group) {
    const text = `groupId is "${group}" and group.id is "${named}"; set only one of them`;
    throw new TidemarkError('INVALID_CONFIG', text);
  }
  const given = group === undefined ? options : { ...options, 'group.id': group };
  const config = resolveClientConfig(consumerConfigs, given);
  const partitionMaxBytes = config.getInt('max.partition.fetch.bytes');
  const reset = parseOffsetReset(config.get('auto.offset.reset'));
  invariant(reset !== undefined, 'auto.offset.reset was checked by its table');
  return {
    minBytes: config.getInt('fetch.min.bytes'),
    maxWaitMs: config.getInt('fetch.max.wait.ms'),
    windowBytes: Math.min(
      config.getInt('fetch.max.bytes'),
      Math.max(ENOUGH_AHEAD_BYTES, 2 * partitionMaxBytes, config.getInt('fetch.min.bytes')),
    ),
    partitionMaxBytes,
    maxPollRecords: config.getInt('max.poll.records'),
    reset,
    rack: config.get('client.rack') || undefined,
    checkCrcs: config.getBoolean('check.crcs'),
    isolationLevel: config.get('isolation.level'),
    requestTimeoutMs: config.getInt('request.timeout.ms'),
    apiTimeoutMs: config.getInt('default.api.timeout.ms'),
    retryBackoff: retryBackoff(config),
    reconnectBackoff: {
      firstMs: config.getInt('reconnect.backoff.ms'),
      maxMs: config.getInt('reconnect.backoff.max.ms'),
    },
    group: config.get('group.id') === '' ? undefined : groupSettings(config),
  };
}

function retryBackoff(config: ConsumerConfig): BackoffRange {
  return { firstMs: config.getInt('retry.backoff.ms'), maxMs: config.getInt('retry.backoff.max.ms') };
}

function groupSettings(config: ConsumerConfig): GroupSettings {
  const assignors = [...new Set(config.get('partition.assignment.strategy'))];
  const instanceId = config.get('group.instance.id');
  return {
    groupId: config.get('group.id'),
    instanceId: instanceId === '' ? undefined : instanceId,
    clientId: config.get('client.id'),
    protocol: config.get('group.protocol'),
    remoteAssignor: config.get('group.remote.assignor') || undefined,
    rack: config.get('client.rack') || undefined,
    sessionTimeoutMs: config.getInt('session.timeout.ms'),
    heartbeatIntervalMs: config.getInt('heartbeat.interval.ms'),
    maxPollIntervalMs: config.getInt('max.poll.interval.ms'),
    assignors,
    // As in Kafka, use a protocol that all listed assignors support.
    rebalancing: assignors.every((name) => name === 'cooperative-sticky') ? 'cooperative' : 'eager',
    autoCommit: config.getBoolean('enable.auto.commit'),
    autoCommitIntervalMs: config.getInt('auto.commit.interval.ms'),
    requestTimeoutMs: config.getInt('request.timeout.ms'),
    apiTimeoutMs: config.getInt('default.api.timeout.ms'),
    retryBackoff: retryBackoff(config),
  };
}
