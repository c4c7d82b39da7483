// Requests about scheduled records to their coordinators, from any broker.

import { fixedBackoff, retry, Sleeper, type RetryPolicy } from '@tidemark/async';
import { isFailure, SCHEDULES_TOPIC, type Failure } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, RETRIABLE_AT_COORDINATOR, type BrokerCalls, type CallContext } from '@tidemark/replica';
import { scheduleKey, type ScheduleCoordinator } from './schedule-coordinator.ts';
import {
  scheduleCallCodec,
  scheduleResponseCodec,
  type ScheduleCallResponse,
  type ScheduleCallMessage,
  type ScheduleCallRequest,
  type ScheduleCall,
} from './schedule-messages.ts';

export interface ScheduleClientOptions extends CallContext {
  readonly coordinator: Pick<ScheduleCoordinator, 'respond'>;
  /** Creates `__schedules` if it does not exist. */
  readonly ensureTopic: (timeoutMs: number) => Promise<unknown>;
}

const TIMEOUT_MS = 10_000;
const RETRY: RetryPolicy = {
  ...fixedBackoff(100),
  isRetriable: ({ error }) => RETRIABLE_AT_COORDINATOR.has(error),
};

export class ScheduleClient {
  readonly #options: ScheduleClientOptions;
  readonly #calls: BrokerCalls<ScheduleCallMessage, ScheduleCallResponse<ScheduleCall>>;
  readonly #sleeper: Sleeper;

  constructor(options: ScheduleClientOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#calls = brokerCalls(options, {
      kind: requestKinds.schedules,
      timeoutMs: TIMEOUT_MS,
      request: scheduleCallCodec,
      response: scheduleResponseCodec,
      handle: ({ call, request }) => options.coordinator.respond(call, request),
    });
  }

  /** Whether a record was ever scheduled. */
  get isUsed(): boolean {
    return this.#options.image().topicByName(SCHEDULES_TOPIC) !== undefined;
  }

  /**
   * Like `send`, but retries until the coordinator has responded, or for about `timeoutMs`. Every request can
   * be repeated.
   */
  sendWithTimeout<T extends ScheduleCall>(
    call: T,
    request: ScheduleCallRequest<T>,
    timeoutMs: number,
  ): Promise<ScheduleCallResponse<T> | Failure> {
    return retry(this.#sleeper, { ...RETRY, timeoutMs }, () => this.send(call, request));
  }

  close(): void {
    this.#sleeper.close();
  }

  /** Creates `__schedules` if it does not exist. POLICY_VIOLATION: the controller has rejected it. */
  async ensureTopic(timeoutMs: number): Promise<Failure | undefined> {
    const created = await this.#options.ensureTopic(timeoutMs);
    return isFailure(created) ? created : undefined;
  }

  /**
   * Sends one request to the coordinator of its destination, without retries. Creates `__schedules` first if
   * it does not exist.
   */
  async send<T extends ScheduleCall>(
    call: T,
    request: ScheduleCallRequest<T>,
  ): Promise<ScheduleCallResponse<T> | Failure> {
    if (!this.isUsed) {
      const failed = await this.#options.ensureTopic(TIMEOUT_MS);
      if (isFailure(failed)) return failed;
    }
    const key = scheduleKey(request.destination);
    const response = await this.#calls.callCoordinator(SCHEDULES_TOPIC, key, { call, request });
    return response as ScheduleCallResponse<T> | Failure;
  }
}
