// LogService.Produce: one request, one response. The request waits for its share of the request memory before
// it is validated.

import { TidemarkError } from '@tidemark/core';
import type { ProduceRequestOutput, ProduceResponseData } from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { recordBytes, requestMemoryBytes, startProduce } from './produce-partitions.ts';
import { producePermission } from './produce-permission.ts';

export const produce = defineRequest({
  name: 'Produce',
  allow: checkedByHandler,
  recordBytes: requestMemoryBytes,
  async handle(
    context: BrokerContext,
    request: ProduceRequestOutput,
    call: ApiCall,
  ): Promise<ProduceResponseData> {
    const { caller, traceParent } = call;
    const receivedMs = context.clock.monotonicMs();
    const bytes = recordBytes(request);
    const memoryBytes = requestMemoryBytes(request, bytes);
    const quota = context.quotas.of(caller);
    if (quota.waitMs('producer_byte_rate') > 0) {
      await context.quotas.readyHeld(quota, 'producer_byte_rate', memoryBytes, () => call.isClosed);
    }
    const budget = context.replicas.requestBudget;
    if (!(await budget.acquire(memoryBytes))) {
      throw new TidemarkError(
        'THROTTLING_QUOTA_EXCEEDED',
        'too many requests are waiting for memory: try again later',
      );
    }
    context.metrics.rpc('Produce').requestBytes += bytes;
    let released: Promise<void> | undefined;
    try {
      const arrival = { bytes, receivedMs, traceParent, traffic: context.traffic.of(caller), quota };
      const started = startProduce(context, request, arrival, producePermission(context, caller));
      released = started.released;
      const results = await started.results;
      return { results, throttleMs: quota.use('producer_byte_rate', bytes) };
    } finally {
      // A request that timed out may still be in the write queue. Its memory is released when the log no
      // longer needs the bytes.
      void (released ?? Promise.resolve()).then(() => budget.release(memoryBytes));
    }
  },
});
