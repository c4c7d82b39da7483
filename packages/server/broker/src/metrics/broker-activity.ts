// Records the activity of a broker while any registered broker has a CONSOLE listener.

import type { ActivityHistory } from '@tidemark/api';
import type { BrokerServices } from '@tidemark/node';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import { ActivityRecorder } from './activity-recorder.ts';

export function recordActivity(
  { clock, closing, log, metadata, metrics, traffic }: ProcessContext,
  broker: BrokerServices,
): ActivityHistory {
  const recorder = new ActivityRecorder({
    clock,
    counters() {
      const [streamed, forwarded] = [
        metrics.rpc('ProduceStream').latency.buckets,
        metrics.rpc('ForwardProduce').latency.buckets,
      ];
      return {
        ...traffic.totals,
        produceLatencyCounts: streamed.map((count, at) => count + forwarded[at]!),
      };
    },
    async backlog() {
      const [consumerLag = -1, waitingJobs = -1] = await Promise.all([
        broker.consumerLag.total(),
        broker.jobs.waiting.count(),
      ]);
      return { consumerLag, waitingJobs };
    },
    onError: (cause) => log.error({ err: cause }, 'the activity of this broker could not be recorded'),
  });
  const update = (): void => {
    const hasConsole = metadata.image
      .brokers()
      .some(({ endpoints }) => endpoints.some(({ name }) => name === 'CONSOLE'));
    if (hasConsole && !closing.aborted) recorder.enable();
    else recorder.disable();
  };
  update();
  metadata.onImage(update);
  closing.addEventListener('abort', update);
  return recorder;
}
