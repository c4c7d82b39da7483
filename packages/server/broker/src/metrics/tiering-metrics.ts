// Metrics of tiered storage and backups. Each broker reports the partitions that it leads, so that sums over
// all nodes are correct.

import { isBrokerContext, type NodeContext } from '@tidemark/api';
import { isInternalTopic } from '@tidemark/core';
import type { ReplicaDescription } from '@tidemark/replica';
import type { PrometheusWriter } from './prometheus-writer.ts';

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

export function writeTieringMetrics(
  page: PrometheusWriter,
  context: NodeContext,
  replicas: readonly ReplicaDescription[],
): void {
  const gauge = (name: string, help: string, value: number | undefined): void =>
    page.family(name, 'gauge', help, value === undefined ? [] : [`${name} ${value}`]);
  const { metadata } = context;
  gauge(
    'tidemark_remote_pending_topic_deletions',
    'Number of deleted or no longer tiered topics whose objects may still be in the store.',
    metadata.isActive ? metadata.image.retiredTopics().length : undefined,
  );
  if (!isBrokerContext(context)) return;
  const { backups, remoteLogs } = context;
  const led = [...remoteLogs.uploadStatuses()];
  gauge(
    'tidemark_remote_size_bytes',
    'Size of the uploaded records of the partitions that this broker leads.',
    sum(led.map(([{ log }]) => log.remote?.state.sizeBytes ?? 0)),
  );
  gauge(
    'tidemark_remote_upload_lag_bytes',
    'Estimated size of the records that this broker has yet to upload.',
    sum(led.map(([, { lagBytes }]) => lagBytes)),
  );
  gauge(
    'tidemark_remote_upload_lag_seconds',
    'For how long the oldest record has waited for its upload by this broker.',
    led.reduce((longest, [, { lagMs }]) => Math.max(longest, lagMs), 0) / 1_000,
  );
  const { metrics: status } = backups;
  gauge(
    'tidemark_backup_age_seconds',
    'Age of the oldest part of the latest backup, or the time spent without a first one. Only the broker that takes backups reports it.',
    status && Math.round(status.ageMs) / 1_000,
  );
  gauge(
    'tidemark_backup_interval_seconds',
    'The intended time between two backups. Only the broker that takes backups reports it.',
    status && status.intervalMs / 1_000,
  );
  gauge(
    'tidemark_backup_unhealthy_parts',
    'Number of topics, queues and kinds of state whose backup is overdue, held back or missing. Only the broker that takes backups reports it.',
    status?.unhealthyParts,
  );
  const isBackedUp = backups.backedUpTopics();
  const excluded = replicas.filter(
    ({ isLeader, topic, topicId }) => isLeader && !isInternalTopic(topic) && !isBackedUp(topicId),
  );
  gauge(
    'tidemark_backup_excluded_bytes',
    'Size of the led partitions that no restore brings back, because they are excluded or there is no bucket. Without internal topics.',
    sum(excluded.map(({ sizeBytes }) => sizeBytes)),
  );
  gauge(
    'tidemark_remote_upload_overdue_partitions',
    'Number of led partitions whose uploads keep failing or are more than a minute late.',
    led.filter(([, { isOverdue }]) => isOverdue).length,
  );
  gauge(
    'tidemark_remote_conflict_partitions',
    'Number of led partitions that delete no objects, because the store shows another history or cluster.',
    led.filter(([, { hasConflict }]) => hasConflict).length,
  );
  gauge(
    'tidemark_remote_missing_objects',
    'Number of objects that led partitions need, but that the store lacks.',
    sum(led.map(([, { missingObjects }]) => missingObjects)),
  );
  gauge(
    'tidemark_remote_cache_bytes',
    'Memory in use for downloads from the object store.',
    remoteLogs.cachedBytes,
  );
  page.family(
    'tidemark_remote_read_errors_total',
    'counter',
    'Number of failed reads of uploaded records.',
    Object.entries(remoteLogs.readErrors.counts).map(
      ([reason, count]) => `tidemark_remote_read_errors_total{reason="${reason}"} ${count}`,
    ),
  );
}
