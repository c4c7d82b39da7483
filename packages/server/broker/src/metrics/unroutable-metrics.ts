// Reports the number of unroutable records, which are records that match no binding. Topics that are
// configured to keep unroutable records do not check for them, so they are not counted.

import { isBrokerContext, type NodeContext } from '@tidemark/api';
import type { PrometheusWriter } from './prometheus-writer.ts';

export function writeUnroutableMetrics(page: PrometheusWriter, context: NodeContext): void {
  if (!isBrokerContext(context)) return;
  const { image, unroutable } = context.replicas;
  const name = 'tidemark_unroutable_records_total';
  page.family(
    name,
    'counter',
    'Number of unroutable records that this broker has rejected or forwarded to another topic. A rejected record counts once per attempt.',
    [...unroutable.counts].flatMap(([topicId, counts]) => {
      const topic = image.topicById(topicId)?.name;
      if (topic === undefined) return [];
      return Object.entries(counts).map(
        ([outcome, count]) => `${name}{topic="${topic}",outcome="${outcome}"} ${count}`,
      );
    }),
  );
}
