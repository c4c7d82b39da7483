// Sends the requests of one call or stream to coordinators and leaders, with the caller's permissions and
// quotas. The target brokers are looked up in the local metadata, which takes no round trip.

import { peerAddress, type BrokerContext, type Caller } from '@tidemark/api';
import { BACKOFF, retryOnThrow } from '@tidemark/async';
import {
  coordinatorPartitionFor,
  partitionName,
  TidemarkError,
  type BrokerId,
  type Clock,
  type NodeId,
  type TopicId,
} from '@tidemark/core';
import { errorFromDetail, throwFromDetail, type CallDefinition } from '@tidemark/grpc';
import type { ErrorDetailOutput } from '@tidemark/messages';
import type { ClusterAccess, GatewayContext } from './context.ts';

export interface CallLimits {
  /** The time, on the monotonic clock, after which requests time out and are no longer retried. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal;
}

interface Route {
  readonly topic: string;
  readonly partition: number;
}

interface Target extends Route {
  readonly topicId: TopicId;
}

/** A partition with the epoch of the leader that is asked, and its index among all requested ones. */
interface Led<T> {
  readonly target: T;
  readonly leaderEpoch: number;
  readonly index: number;
}

interface ResponseErrors {
  readonly error?: ErrorDetailOutput | null;
  readonly results?: readonly { readonly error: ErrorDetailOutput | null }[];
}

/** The timeout and the backoff of a stream's requests. They are short, because these stay in the cluster. */
export const REQUEST_TIMEOUT_MS = 5_000;
export const RETRY_BACKOFF = { firstMs: 50, maxMs: 500 };

/** An error text names at most this many partitions. */
const MAX_NAMED = 10;

export const isRetriable = (error: unknown): error is TidemarkError =>
  error instanceof TidemarkError && error.retriable;

/**
 * Swallows the `TidemarkError` of a best-effort request. Any other kind of error is a bug, and is rethrown.
 */
export function ignoreExpected(error: unknown): void {
  if (!(error instanceof TidemarkError)) throw error;
}

export class RoutedCalls {
  readonly random: () => number;
  readonly #context: BrokerContext & GatewayContext;
  readonly #access: ClusterAccess;
  readonly #onUnreachable: ((error: TidemarkError) => void) | undefined;

  /**
   * `onUnreachable` is called when requests to a broker keep failing although it is not fenced. The client
   * should then resume on another broker, which may be able to reach it.
   */
  constructor(
    context: BrokerContext & GatewayContext,
    caller: Caller,
    onUnreachable?: (error: TidemarkError) => void,
  ) {
    this.#context = context;
    this.#access = context.gateway.connect(caller);
    this.#onUnreachable = onUnreachable;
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
    mayRetry: (error: unknown) => boolean = isRetriable,
  ): Promise<Response> {
    return retryOnThrow(
      this.#context.clock,
      { ...BACKOFF.conflict, ...limits, isRetriable: mayRetry },
      async () => {
        const response = await this.callBroker(this.leaderOf(route), method, request, limits);
        for (const { error } of [response, ...(response.results ?? [])]) throwFromDetail(error);
        return response;
      },
    );
  }

  /** Throws LEADER_NOT_AVAILABLE. */
  leaderOf({ topic, partition }: Route): number {
    const leader = this.#context.metadata.image.topicByName(topic)?.partitions[partition]?.leader ?? -1;
    if (leader >= 0) return leader;
    throw new TidemarkError('LEADER_NOT_AVAILABLE', `${partitionName(topic, partition)} has no leader`);
  }

  /**
   * Sends one request to each leader of `targets`, and repeats it for the partitions with retriable errors.
   * Returns the results in the order of `targets`. Rejects with the first other error, with UNKNOWN_TOPIC_ID
   * if a topic was deleted, or with REQUEST_TIMED_OUT after `REQUEST_TIMEOUT_MS`.
   */
  async callLeaders<T extends Target, Request, Result extends { readonly error: ErrorDetailOutput | null }>(
    targets: readonly T[],
    method: CallDefinition<Request, { readonly results: readonly Result[] }>,
    requestFor: (led: readonly Led<T>[]) => NoInfer<Request>,
    { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  ): Promise<Result[]> {
    const limits = { deadlineMs: clock.monotonicMs() + REQUEST_TIMEOUT_MS, signal };
    const results = targets.map((): Result | undefined => undefined);
    const ask = async ([leader, led]: readonly [number, readonly Led<T>[]]): Promise<void> => {
      if (leader < 0) throw new TidemarkError('LEADER_NOT_AVAILABLE', 'they have no leader');
      const response = await this.callBroker(leader, method, requestFor(led), limits);
      let failed: TidemarkError | undefined;
      for (const [at, result] of response.results.entries()) {
        if (result.error === null) results[led[at]!.index] = result;
        else if (failed?.retriable !== false) failed = errorFromDetail(result.error);
      }
      if (failed !== undefined) throw failed;
    };
    const isDeleted = ({ topicId }: T): boolean =>
      this.#context.metadata.image.topicById(topicId) === undefined;
    const mayRetry = (error: unknown): boolean => isRetriable(error) && !targets.some(isDeleted);
    try {
      await retryOnThrow(
        clock,
        { ...RETRY_BACKOFF, ...limits, random: this.random, isRetriable: mayRetry },
        async () => {
          const outcomes = await Promise.allSettled([...this.#byLeader(targets, results)].map(ask));
          const errors = outcomes.flatMap((each): unknown[] =>
            each.status === 'rejected' ? [each.reason] : [],
          );
          if (errors.length > 0) throw errors.find((error) => !isRetriable(error)) ?? errors[0];
        },
      );
      return results as Result[];
    } catch (thrown) {
      if (!isRetriable(thrown)) throw thrown;
      const deleted = targets.find(isDeleted);
      if (deleted !== undefined)
        throw new TidemarkError('UNKNOWN_TOPIC_ID', `topic ${deleted.topic} was deleted`);
      const open = targets.filter((_, at) => results[at] === undefined);
      const names = open.slice(0, MAX_NAMED).map(({ topic, partition }) => partitionName(topic, partition));
      const more = open.length > MAX_NAMED ? ` and ${open.length - MAX_NAMED} more` : '';
      throw new TidemarkError('REQUEST_TIMED_OUT', `${names.join(', ')}${more}: ${thrown.message}`, {
        cause: thrown,
      });
    }
  }

  /** Sends a request to the broker with this ID, without retrying. */
  async callBroker<Request, Response>(
    id: number,
    method: CallDefinition<Request, Response>,
    request: Request,
    { deadlineMs, signal }: { readonly deadlineMs: number; readonly signal?: AbortSignal | undefined },
  ): Promise<Response> {
    const { clock, metadata, self, gateway } = this.#context;
    const timeoutMs = Math.ceil(deadlineMs - clock.monotonicMs());
    if (timeoutMs <= 0) throw new TidemarkError('REQUEST_TIMED_OUT', 'the time for the request has run out');
    const { brokers, transport } = this.#access;
    const address = id === self ? brokers[0] : peerAddress(metadata.image, id as BrokerId);
    if (address === undefined) throw new TidemarkError('NETWORK_EXCEPTION', `broker ${id} is fenced`);
    const connection = transport(address);
    try {
      const response = await connection.unary(method, request, { timeoutMs, signal });
      gateway.outages.onResponse(address);
      return response;
    } catch (thrown) {
      if (thrown instanceof TidemarkError && id !== self && signal?.aborted !== true)
        this.#countFailure(id, address, thrown);
      throw thrown;
    } finally {
      connection.close();
    }
  }

  /** Groups the targets without a result by their leaders. The key -1 stands for no leader. */
  #byLeader<T extends Target>(targets: readonly T[], results: readonly unknown[]): Map<number, Led<T>[]> {
    const { image } = this.#context.metadata;
    const byLeader = new Map<number, Led<T>[]>();
    for (const [index, target] of targets.entries()) {
      if (results[index] !== undefined) continue;
      const { leader = -1, leaderEpoch = -1 } =
        image.topicById(target.topicId)?.partitions[target.partition] ?? {};
      const led = byLeader.get(leader);
      if (led === undefined) byLeader.set(leader, [{ target, leaderEpoch, index }]);
      else led.push({ target, leaderEpoch, index });
    }
    return byLeader;
  }

  #countFailure(id: number, address: string, { error }: TidemarkError): void {
    if (this.#onUnreachable === undefined) return;
    const { image, reachability } = this.#context.metadata;
    const registration = image.broker(id);
    const answersProbes =
      reachability.silentMs(id as NodeId) !== undefined && !reachability.isDown(id as NodeId);
    const peer = registration && { registration, answersProbes, isLinkCut: reachability.isLinkCut(id) };
    if (!this.#context.gateway.outages.onError(address, error, peer)) return;
    const text = `this broker cannot reach the broker at ${address}; resume on another one`;
    this.#onUnreachable(new TidemarkError('NETWORK_EXCEPTION', text));
  }
}
