// Requests that only a partition's leader can serve: offset lookups, epoch end offsets and record deletion.
// Groups partitions by leader and retries with backoff on retriable errors until the timeout. When a new
// leader becomes known, the client retries at once and no longer waits for the old leader, which may be
// frozen.
import { retry, type BackoffRange } from '@tidemark/async';
import { failure, partitionName, TidemarkError, type Clock } from '@tidemark/core';
import { errorFromDetail } from '@tidemark/grpc';
import type { ErrorDetailOutput } from '@tidemark/messages';
import { SLOW_RESPONSE_MS, type Connections } from '../connection/connections.ts';
import type { Connection } from '../connection/transport.ts';
import type { TopicPartition } from './cluster-info.ts';
import type { ClusterMetadata } from './cluster-metadata.ts';
import { isStaleMetadataError } from './stale-metadata.ts';

interface PartitionResponse extends TopicPartition {
  readonly error: ErrorDetailOutput | null;
}

/** Sends a request for partitions that are all led by the broker behind `channel`. */
export type LeaderRequest<T, A> = (
  channel: Connection,
  targets: readonly T[],
  timeoutMs: number,
) => Promise<{ readonly results: readonly A[] }>;

export interface LeaderCallsOptions {
  readonly connections: Connections;
  readonly metadata: ClusterMetadata;
  readonly clock: Clock;
  readonly random: () => number;
  readonly requestTimeoutMs: number;
  readonly retryBackoff: BackoffRange;
}

export class LeaderCalls {
  readonly #options: LeaderCallsOptions;

  constructor(options: LeaderCallsOptions) {
    this.#options = options;
  }

  /**
   * The leader epoch to include in requests, so that a leader with another epoch rejects them (KIP-320); -1
   * if unknown.
   */
  leaderEpoch({ topic, partition }: TopicPartition): number {
    return this.#options.metadata.partition(topic, partition)?.leaderEpoch ?? -1;
  }

  /**
   * Returns the responses in the order of `targets`. Rejects with the first non-retriable error, or with
   * REQUEST_TIMED_OUT after `timeoutMs`.
   */
  async call<T extends TopicPartition, A extends PartitionResponse>(
    targets: readonly T[],
    request: LeaderRequest<T, A>,
    timeoutMs: number,
  ): Promise<A[]> {
    const { clock, metadata, connections, retryBackoff, random } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const responses = new Map<T, A>();
    let lastError: TidemarkError | undefined;
    await metadata.waitForPartitions(targets, timeoutMs);
    let { leadersLearned } = metadata;
    const sleep = (ms: number): Promise<void> => this.#pause(ms, targets, responses, leadersLearned);
    const policy = { ...retryBackoff, random, deadlineMs, isRetriable: () => !connections.closed };
    await retry({ clock, sleep, isClosed: false }, policy, async () => {
      const open = targets.filter((target) => !responses.has(target));
      leadersLearned = metadata.leadersLearned;
      const isCutOff = deadlineMs - clock.monotonicMs() < SLOW_RESPONSE_MS;
      const error = await this.#round(open, request, responses, deadlineMs);
      // A request sent just before the deadline may time out only for lack of time. Keep the earlier error in
      // that case, because it is more informative.
      if (!(isCutOff && error?.error === 'REQUEST_TIMED_OUT')) lastError = error ?? lastError;
      else lastError ??= error;
      return responses.size === targets.length ? undefined : failure('LEADER_NOT_AVAILABLE');
    });
    const missing = targets.filter((target) => !responses.has(target));
    if (missing.length === 0) return targets.map((target) => responses.get(target)!);
    const names = missing.map(({ topic, partition }) => partitionName(topic, partition));
    const why = lastError === undefined ? 'they have no leader' : lastError.message;
    throw new TidemarkError('REQUEST_TIMED_OUT', `${names.join(', ')}: ${why}`, { cause: lastError });
  }

  /** `call` for a request that names one partition. */
  async callOne<A extends Pick<PartitionResponse, 'error'>>(
    { topic, partition }: TopicPartition,
    request: (channel: Connection, timeoutMs: number) => Promise<A>,
    timeoutMs: number,
  ): Promise<A> {
    const [response] = await this.call(
      [{ topic, partition }],
      async (channel, _targets, ms) => ({ results: [{ ...(await request(channel, ms)), topic, partition }] }),
      timeoutMs,
    );
    return response!;
  }

  /** Resolves after the backoff, or earlier if a new leader of a pending partition becomes known. */
  #pause<T extends TopicPartition, A>(
    pauseMs: number,
    targets: readonly T[],
    responses: ReadonlyMap<T, A>,
    leadersLearned: number,
  ): Promise<void> {
    const { clock, metadata } = this.#options;
    const hasUpdates = (): boolean =>
      targets.some(
        (target) =>
          !responses.has(target) && metadata.learnedAt(target.topic, target.partition) > leadersLearned,
      );
    if (hasUpdates()) return Promise.resolve();
    return new Promise((resolve) => {
      const finish = (): void => {
        timer.cancel();
        stop();
        resolve();
      };
      const timer = clock.setTimer(pauseMs, finish);
      const stop = metadata.onChange(() => {
        if (hasUpdates()) finish();
      });
    });
  }

  /** Sends one request to each leader in parallel. Returns a retriable error if one occurred. */
  async #round<T extends TopicPartition, A extends PartitionResponse>(
    targets: readonly T[],
    request: LeaderRequest<T, A>,
    responses: Map<T, A>,
    deadlineMs: number,
  ): Promise<TidemarkError | undefined> {
    const { metadata, connections, clock, requestTimeoutMs } = this.#options;
    const byLeader = new Map<number, { readonly address: string; readonly group: T[] }>();
    for (const target of targets) {
      const leader = metadata.leader(target.topic, target.partition);
      if (leader === undefined) metadata.refreshSoon();
      else {
        const led = byLeader.get(leader.id) ?? { address: leader.address, group: [] };
        led.group.push(target);
        byLeader.set(leader.id, led);
      }
    }
    const timeoutMs = Math.max(1, Math.min(requestTimeoutMs, deadlineMs - clock.monotonicMs()));
    let retriableError: TidemarkError | undefined;
    const settle = (error: TidemarkError): void => {
      if (!error.retriable) throw error;
      if (isStaleMetadataError(error.error)) metadata.refreshSoon();
      retriableError = error;
    };
    await Promise.all(
      [...byLeader].map(async ([leaderId, { address, group }]) => {
        try {
          const requested = request(connections.channel(address), group, timeoutMs);
          const { results } = await this.#whileLed(leaderId, group, requested);
          const byName = new Map(results.map((each) => [partitionName(each.topic, each.partition), each]));
          for (const target of group) {
            const response = byName.get(partitionName(target.topic, target.partition));
            const error = errorFromDetail(response?.error);
            if (error !== undefined) settle(error);
            else if (response !== undefined) responses.set(target, response);
          }
        } catch (error) {
          if (!(error instanceof TidemarkError)) throw error;
          settle(error);
        }
      }),
    );
    return retriableError;
  }

  /** Returns the response, but rejects if the broker is slow and no longer leads any of the partitions. */
  #whileLed<A>(leaderId: number, group: readonly TopicPartition[], requested: Promise<A>): Promise<A> {
    const { metadata, clock } = this.#options;
    return new Promise((resolve, reject) => {
      let isLate = false;
      const check = (): void => {
        const isLed = group.some(
          ({ topic, partition }) => metadata.partition(topic, partition)?.leaderId === leaderId,
        );
        if (!isLate || isLed) return;
        stop();
        const text = `broker ${leaderId} did not respond within ${SLOW_RESPONSE_MS} ms and is no longer the leader`;
        reject(new TidemarkError('REQUEST_TIMED_OUT', text));
      };
      const late = (): void => {
        isLate = true;
        timer = clock.setTimer(SLOW_RESPONSE_MS, late);
        metadata.doubt(leaderId);
        check();
      };
      let timer = clock.setTimer(SLOW_RESPONSE_MS, late);
      const stopListening = metadata.onChange(check);
      const stop = (): void => {
        timer.cancel();
        stopListening();
      };
      requested.finally(stop).then(resolve, reject);
    });
  }
}
