// Cluster-wide metrics, reported only by the active controller.

import type { ProcessContext } from '../grpc/grpc-context.ts';
import { partitionHealth, type PartitionHealth } from '@tidemark/api';
import { singleSample, type AddGauge, type GaugeSample } from './gauge.ts';

export function addClusterGauges(add: AddGauge, { metadata, config }: ProcessContext): void {
  const whenActive = (read: () => Iterable<GaugeSample>) => (): Iterable<GaugeSample> =>
    metadata.isActive ? read() : [];
  // Caches the result of the pass over all partitions for the gauges of one scrape. The image object changes
  // with every metadata change.
  let evaluated:
    | { readonly image: unknown; readonly reports: number; readonly health: PartitionHealth }
    | undefined;
  const health = (): PartitionHealth => {
    const { image, sessions } = metadata;
    const reports = sessions.offlineReports;
    if (evaluated?.image !== image || evaluated.reports !== reports) {
      const found = partitionHealth(image, config, sessions.offlineReplicas(image));
      evaluated = { image, reports, health: found };
    }
    return evaluated.health;
  };
  add(
    'kafka_brokers',
    'Number of Brokers in the Kafka Cluster.',
    [],
    whenActive(() => singleSample(metadata.image.brokers().filter(({ fenced }) => !fenced).length)),
  );
  add(
    'kafka_broker_info',
    'Information about the Kafka Broker.',
    ['id', 'address'],
    whenActive(function* () {
      for (const { id, endpoints } of metadata.image.brokers()) {
        const client = endpoints.find(({ name }) => name.startsWith('CLIENT'));
        yield {
          labels: { id, address: client === undefined ? '' : `${client.host}:${client.port}` },
          value: 1,
        };
      }
    }),
  );
  add(
    'kafka_topic_partitions',
    'Number of partitions for this Topic',
    ['topic'],
    whenActive(function* () {
      let left = config.get('metrics.max.partitions');
      for (const topic of metadata.image.topics()) {
        if (left-- <= 0) return;
        yield { labels: { topic: topic.name }, value: topic.partitions.length };
      }
    }),
  );
  add(
    'tidemark_registered_brokers',
    'Number of registered brokers, including fenced brokers.',
    [],
    whenActive(() => singleSample(metadata.image.brokers().length)),
  );
  add(
    'tidemark_fenced_brokers',
    'Number of fenced brokers. A broker is fenced while it starts or shuts down, or if it sends no heartbeats.',
    [],
    whenActive(() => singleSample(metadata.image.brokers().filter(({ fenced }) => fenced).length)),
  );
  add(
    'tidemark_offline_partitions',
    'Number of partitions without an available leader.',
    [],
    whenActive(() => singleSample(health().offline.count)),
  );
  add(
    'tidemark_under_min_isr_partitions',
    'Number of partitions with fewer in-sync replicas than min.insync.replicas. They reject writes with acks=all.',
    [],
    whenActive(() => singleSample(health().underMinIsr.count)),
  );
  add(
    'tidemark_under_replicated_partitions',
    'Number of partitions with replicas that are not in sync, excluding offline partitions and those below min.insync.replicas.',
    [],
    whenActive(() => singleSample(health().underReplicated.count)),
  );
}
