// Sends the requests of one transaction to coordinators and leaders, with the caller's permissions and
// quotas. The target brokers are looked up in the local metadata, which takes no round trip.

import { peerAddress, type Caller, type RecordsContext } from '@tidemark/api';
import { retryOnThrow } from '@tidemark/async';
import { coordinatorPartitionFor, partitionName, TidemarkError, type BrokerId } from '@tidemark/core';
import { throwFromDetail, type CallDefinition } from '@tidemark/grpc';
import type { ErrorDetailOutput } from '@tidemark/messages';
import type { ClusterAccess, GatewayContext } from '../context.ts';

export type TransactionContext = RecordsContext & GatewayContext;

export interface CallLimits {
  /** The time, on the monotonic clock, after which requests time out and are no longer retried. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal;
}

interface Route {
  readonly topic: string;
  readonly partition: number;
}

interface ResponseErrors {
  readonly error?: ErrorDetailOutput | null;
  readonly results?: readonly { readonly error: ErrorDetailOutput | null }[];
}

/**
 * The backoff between retries. It starts very short, because most retries only wait a few milliseconds for
 * the previous transaction's markers to be written.
 */
const BACKOFF = { firstMs: 2, maxMs: 100 };

const isRetriableError = (error: unknown): error is TidemarkError =>
  error instanceof TidemarkError && error.retriable;

/**
 * Swallows the `TidemarkError` of a best-effort request. Any other kind of error is a bug, and is rethrown.
 */
export function ignoreExpected(error: unknown): void {
  if (!(error instanceof TidemarkError)) throw error;
}

export class RoutedCalls {
  readonly random: () => number;
  readonly #context: TransactionContext;
  readonly #access: ClusterAccess;

  constructor(context: TransactionContext, caller: Caller) {
    this.#context = context;
    this.#access = context.gateway.connect(caller);
    this.random = this.#access.random ?? Math.random;
  }

  /**
   * Returns the partition of the internal `topic` whose leader coordinates `key`, which is a group ID or a
   * transactional ID.
   */
  coordinator(topic: string, key: string): Route {
    const count = this.#context.metadata.image.topicByName(topic)?.partitions.length;
    if (count === undefined)
      throw new TidemarkError('COORDINATOR_NOT_AVAILABLE', `${topic} does not exist yet`);
    return { topic, partition: coordinatorPartitionFor(key, count) };
  }

  /**
   * Sends a request to the current leader of a partition, and retries after retriable errors. Rejects with
   * the first non-retriable error, or with the latest error at the deadline.
   */
  callLeader<Request, Response extends ResponseErrors>(
    route: Route,
    method: CallDefinition<Request, Response>,
    request: Request,
    limits: CallLimits,
    isRetriable: (error: unknown) => boolean = isRetriableError,
  ): Promise<Response> {
    const { clock, metadata } = this.#context;
    return retryOnThrow(clock, { ...BACKOFF, ...limits, isRetriable }, async () => {
      const name = partitionName(route.topic, route.partition);
      const leader = metadata.image.topicByName(route.topic)?.partitions[route.partition]?.leader;
      if (leader === undefined || leader < 0)
        throw new TidemarkError('LEADER_NOT_AVAILABLE', `${name} has no leader`);
      const response = await this.callBroker(leader, method, request, limits);
      for (const { error } of [response, ...(response.results ?? [])]) throwFromDetail(error);
      return response;
    });
  }

  /** Sends a request to the broker with this ID, without retrying. */
  async callBroker<Request, Response>(
    id: number,
    method: CallDefinition<Request, Response>,
    request: Request,
    { deadlineMs, signal }: CallLimits,
  ): Promise<Response> {
    const { clock, metadata, self } = this.#context;
    const timeoutMs = Math.ceil(deadlineMs - clock.monotonicMs());
    if (timeoutMs <= 0)
      throw new TidemarkError('REQUEST_TIMED_OUT', 'the time for the transaction has run out');
    const { brokers, transport } = this.#access;
    const address = id === self ? brokers[0] : peerAddress(metadata.image, id as BrokerId);
    if (address === undefined) throw new TidemarkError('NETWORK_EXCEPTION', `broker ${id} is fenced`);
    const connection = transport(address);
    return connection.unary(method, request, { timeoutMs, signal }).finally(() => connection.close());
  }
}
