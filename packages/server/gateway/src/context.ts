// What RecordService and QueueService need of their node.

import type { Caller, StreamMemory } from '@tidemark/api';
import type { Transport } from '@tidemark/client/internal';
import type { Clock } from '@tidemark/core';
import type { CommitPacer } from './records/commit-pacer.ts';
import type { SendRounds } from './records/send-rounds.ts';
import type { SharedFetches } from './records/shared-fetches.ts';

/** Options of a client in this process. */
export interface ClusterAccess {
  /** Only this broker, as `host:port`. */
  readonly brokers: readonly string[];
  readonly transport: Transport;
  /** From 0 to below 1. Default: `Math.random`. */
  readonly random?: () => number;
}

export interface GatewayContext {
  readonly clock: Clock;
  readonly streamMemory: StreamMemory;
  readonly gateway: {
    /** Connects a client in this process to the cluster, with the permissions and quotas of `caller`. */
    readonly connect: (caller: Caller) => ClusterAccess;
    /** The number of brokers, which share the memory of a stream. */
    readonly brokerCount: () => number;
    readonly rounds: SendRounds;
    readonly fetches: SharedFetches;
    readonly commits: CommitPacer;
  };
}
