// Finds full queues whose workers wait for each other. The queues of a cycle can have different leaders, so a leader
// tells all brokers about the waits that it causes. A lost message only delays the detection until the next one.

import { struct, text } from '@tidemark/codec';
import { WaitGraph, type QueueWait } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type CallContext } from '@tidemark/replica';

const REPORT_INTERVAL_MS = 1_000;

export class QueueDeadlocks {
  readonly #context: CallContext;
  readonly #graph = new WaitGraph();
  readonly #calls: BrokerCalls<QueueWait, object>;

  constructor(context: CallContext) {
    this.#context = context;
    this.#calls = brokerCalls<QueueWait, object>(context, {
      kind: requestKinds.queueWaits,
      timeoutMs: REPORT_INTERVAL_MS,
      request: struct({ source: text, target: text }),
      response: () => struct({}),
      handle: (wait) => {
        this.#graph.report(wait, context.clock.monotonicMs());
        return Promise.resolve({});
      },
    });
  }

  /** Call this when the commit of a job meets a full queue. Returns false if its wait might never end. */
  mayWait(wait: QueueWait): boolean {
    const { clock, image } = this.#context;
    const nowMs = clock.monotonicMs();
    // Only the workers of a queue wait, so another share group cannot be part of a cycle.
    if (image().queue(wait.target) === undefined) return true;
    if (nowMs - this.#graph.reportedAtMs(wait) >= REPORT_INTERVAL_MS)
      for (const { id, fenced } of image().brokers()) if (!fenced) void this.#calls.call(id, wait);
    return !this.#graph.closesCycle(wait, nowMs);
  }
}
