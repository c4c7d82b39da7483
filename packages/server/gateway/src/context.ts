// The dependencies that a node provides to the gateway's request handlers.

import type { Caller, MemoryShares, RecordsContext } from '@tidemark/api';
import type { NodeMemory } from '@tidemark/async';
import type { Transport } from '@tidemark/client/internal';
import type { Clock } from '@tidemark/core';
import type { PeerOutages } from './peer-outages.ts';
import type { CommitPacer } from './records/commit-pacer.ts';
import type { SendRounds } from './records/send-rounds.ts';

/** The options with which an in-process client connects to the cluster. */
export interface ClusterAccess {
  /** The bootstrap addresses. The list contains only this broker, as `host:port`. */
  readonly brokers: readonly string[];
  readonly transport: Transport;
  /** Returns a random number in [0, 1). The default is `Math.random`. */
  readonly random?: () => number;
}

export interface GatewayContext {
  readonly clock: Clock;
  readonly memory: NodeMemory;
  readonly memoryShares: MemoryShares;
  readonly gateway: {
    /** Connects a client in this process to the cluster, with the permissions and quotas of `caller`. */
    readonly connect: (caller: Caller) => ClusterAccess;
    /**
     * Returns the number of brokers in the cluster. A worker may fetch from each broker, so its
     * price depends on this number.
     */
    readonly brokerCount: () => number;
    readonly rounds: SendRounds;
    readonly commits: CommitPacer;
    readonly outages: PeerOutages;
  };
}

export type TransactionContext = RecordsContext & GatewayContext;
