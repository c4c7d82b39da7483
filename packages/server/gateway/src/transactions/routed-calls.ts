// Sends the requests of one transaction to coordinators and leaders, with the permissions and quotas of its caller.
// The metadata of this broker names these brokers, so finding them takes no round trip.

import { peerAddress, type Caller, type RecordsContext } from '@tidemark/api';
import { retryOnThrow } from '@tidemark/async';
import { coordinatorPartitionFor, partitionName, TidemarkError, type BrokerId } from '@tidemark/core';
import { throwFromDetail, type CallDefinition } from '@tidemark/grpc';
import type { ErrorDetailOutput } from '@tidemark/messages';
import type { ClusterAccess, GatewayContext } from '../context.ts';

export type TransactionContext = RecordsContext & GatewayContext;

export interface CallLimits {
  /** On the monotonic clock. */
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

/** The most common wait is for the markers of the previous transaction, which take a few milliseconds. */
const BACKOFF = { firstMs: 2, maxMs: 100 };

const isRetriableError = (error: unknown): error is TidemarkError =>
  error instanceof TidemarkError && error.retriable;

/** For requests that only save time. Any other error is a bug. */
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

  /** The partition of an internal topic that stores a group or a transactional ID. */
  coordinator(topic: string, key: string): Route {
    const count = this.#context.metadata.image.topicByName(topic)?.partitions.length;
    if (count === undefined)
      throw new TidemarkError('COORDINATOR_NOT_AVAILABLE', `${topic} does not exist yet`);
    return { topic, partition: coordinatorPartitionFor(key, count) };
  }

  /** Repeats the request until its response has no error. Throws the first final error, or the last one. */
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

  /** Sends the request once. */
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
