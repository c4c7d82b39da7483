// Calls from the leaders of partitions to the rate limiter of a share group, which runs on the coordinator of
// the group's ID in `__share_group_state`.

import { integer, struct, text } from '@tidemark/codec';
import { noPermits, type PermitResponse, type ShareStateCoordinator } from '@tidemark/coordinators';
import { failure, isFailure, SHARE_STATE_TOPIC, type Failure } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { batchedCalls, brokerCalls, type BrokerCalls, type CallContext } from '@tidemark/replica';
import type { PermitReport, PermitRequest, PermitSource } from './delivery-throttle.ts';

const TIMEOUT_MS = 4_000;
/**
 * Maximum number of this broker's permit requests in flight. The limit leaves capacity for other calls
 * between brokers.
 */
const MAX_REQUESTS = 256;
/**
 * Response for a group that has no rate limit on the coordinator: retry in 50 ms. Either the caller or the
 * coordinator has not applied a change of the limit yet.
 */
const NO_LIMIT = noPermits(50);

const whole = integer<number>(Number.MAX_SAFE_INTEGER);
const requestCodec = struct<PermitRequest>({ groupId: text, count: whole, waitedMs: whole });
const responseCodec = struct<PermitResponse>({
  grantId: text,
  count: whole,
  waitedMs: whole,
  retryMs: whole,
});
const reportCodec = struct<PermitReport>({
  groupId: text,
  grantId: text,
  startedCount: whole,
  returnedCount: whole,
});

export class RateLimiterClient implements PermitSource {
  readonly #requests: BrokerCalls<PermitRequest, PermitResponse>;
  readonly #reports: BrokerCalls<PermitReport, undefined>;
  #requestCount = 0;

  constructor(context: CallContext, coordinator: Pick<ShareStateCoordinator, 'limiter'>) {
    this.#requests = brokerCalls(context, {
      kind: requestKinds.sharePermits,
      timeoutMs: TIMEOUT_MS,
      request: requestCodec,
      response: () => responseCodec,
      handle: async ({ groupId, count, waitedMs }) => {
        const limiter = coordinator.limiter(groupId);
        if (limiter === undefined) return NO_LIMIT;
        return isFailure(limiter) ? limiter : limiter.request(count, waitedMs);
      },
    });
    const apply = ({ groupId, grantId, startedCount, returnedCount }: PermitReport): undefined => {
      const limiter = coordinator.limiter(groupId);
      if (!isFailure(limiter)) limiter?.report(grantId, startedCount, returnedCount);
    };
    this.#reports = batchedCalls(context, {
      kind: requestKinds.sharePermitReports,
      timeoutMs: TIMEOUT_MS,
      request: reportCodec,
      handle: (reports) => Promise.resolve(reports.map(apply)),
    });
  }

  async request(request: PermitRequest): Promise<PermitResponse | Failure> {
    if (this.#requestCount >= MAX_REQUESTS) return failure('THROTTLING_QUOTA_EXCEEDED');
    this.#requestCount += 1;
    const response = await this.#requests.callCoordinator(SHARE_STATE_TOPIC, request.groupId, request);
    this.#requestCount -= 1;
    return response;
  }

  report(report: PermitReport): void {
    void this.#reports.callCoordinator(SHARE_STATE_TOPIC, report.groupId, report);
  }
}
