// Sends the requests of a consumer to the coordinator of its group, which it finds in the metadata image.

import { retryOnThrow } from '@tidemark/async';
import type { CoordinatorCaller, CoordinatorCallOptions } from '@tidemark/client/internal';
import { OFFSETS_TOPIC, isFailure, TidemarkError, type Clock } from '@tidemark/core';
import { errorFromDetail, type CallDefinition } from '@tidemark/grpc';
import type { ErrorDetailOutput } from '@tidemark/messages';
import { isRetriable, REQUEST_TIMEOUT_MS, RETRY_BACKOFF } from '../routed-calls.ts';
import type { ReadingClient } from './reading-client.ts';

export class GroupCalls implements CoordinatorCaller {
  readonly #client: ReadingClient;
  readonly #clock: Clock;
  readonly #groupId: string;
  readonly #onRetry: (error: unknown) => void;

  /** `onProblem` is called for each error that is retried. */
  constructor(
    client: ReadingClient,
    clock: Clock,
    groupId: string,
    onProblem: (error: TidemarkError) => void,
  ) {
    this.#client = client;
    this.#clock = clock;
    this.#groupId = groupId;
    this.#onRetry = (error) => onProblem(TidemarkError.wrap(error));
  }

  call<Request, Response extends { readonly error: ErrorDetailOutput | null }>(
    method: CallDefinition<Request, Response>,
    request: () => Request,
    { timeoutMs = REQUEST_TIMEOUT_MS, deadlineMs = Infinity, signal }: CoordinatorCallOptions = {},
  ): Promise<Response> {
    const { calls, context } = this.#client;
    const { random } = calls;
    const policy = { ...RETRY_BACKOFF, random, deadlineMs, signal, isRetriable, onRetry: this.#onRetry };
    return retryOnThrow(this.#clock, policy, async () => {
      if (context.metadata.image.topicByName(OFFSETS_TOPIC) === undefined) {
        const created = await context.offsetsTopic.ensure(REQUEST_TIMEOUT_MS);
        if (isFailure(created)) throw TidemarkError.from(created);
      }
      const coordinator = calls.leaderOf(calls.coordinator(OFFSETS_TOPIC, this.#groupId));
      const limits = { deadlineMs: Math.min(deadlineMs, this.#clock.monotonicMs() + timeoutMs), signal };
      const response = await calls.callBroker(coordinator, method, request(), limits);
      const error = errorFromDetail(response.error);
      if (error?.retriable === true) throw error;
      return response;
    });
  }
}
