// Detects deadlocks between full queues, as when the workers of A wait to add jobs to B, and the workers of B
// wait to add jobs to A. The queues can have different leaders, so each leader broadcasts the waits that it
// causes. A lost message only delays the detection until the next broadcast.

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

  /**
   * Call this when a worker of the queue `wait.source` tries to add jobs to the full queue `wait.target`.
   * Returns false if making it wait could cause a deadlock.
   */
  mayWait(wait: QueueWait): boolean {
    const { clock, image } = this.#context;
    const nowMs = clock.monotonicMs();
    // An ordinary share group cannot be part of a cycle, because only the workers of queues wait in this way.
    if (image().queue(wait.target) === undefined) return true;
    if (nowMs - this.#graph.reportedAtMs(wait) >= REPORT_INTERVAL_MS)
      for (const { id, fenced } of image().brokers()) if (!fenced) void this.#calls.call(id, wait);
    return !this.#graph.closesCycle(wait, nowMs);
  }
}
