// The settings of a restored topic: those of the source, adapted to a cluster with other defaults and
// brokers, and without groups.

import {
  brokerConfigs,
  checkTopicOverrides,
  Config,
  describeProblems,
  REMOTE_STORAGE_CONFIG,
  RETENTION_GROUPS_CONFIG,
  retentionGroupsOf,
  topicConfigOf,
  UNROUTABLE_POLICY_CONFIG,
  UNROUTABLE_TOPIC_CONFIG,
} from '@tidemark/config';
import { admittedBrokers, type MetadataImage } from '@tidemark/controller';
import { failure, hostCount, type Failure } from '@tidemark/core';
import type { TopicDescription } from '../format/object-formats.ts';
import type { PartitionReport, RestoreRequest } from './restore-types.ts';

export interface RestoredSettings {
  readonly configs: ReadonlyMap<string, string>;
  readonly replicationFactor: number;
  /** The share groups whose progress is lost. */
  readonly queues: readonly string[];
  readonly warnings: readonly string[];
}

/** A single topic is restored without bindings, so these settings would reject or move every new record. */
const ROUTING_CONFIGS = [UNROUTABLE_POLICY_CONFIG, UNROUTABLE_TOPIC_CONFIG];

export function restoredSettings(
  image: MetadataImage,
  source: Pick<TopicDescription, 'configs' | 'name' | 'replicationFactor' | 'retention'>,
  request: RestoreRequest,
): RestoredSettings | Failure {
  const { topic } = request;
  const fixed = [REMOTE_STORAGE_CONFIG, ...ROUTING_CONFIGS].find((name) => name in request.configs);
  if (fixed !== undefined)
    return failure('INVALID_CONFIG', `A restore cannot set ${fixed}. Use "tidemark topic alter" afterwards.`);

  const warnings: string[] = [];
  const configs = new Map([['cleanup.policy', 'delete'], ...source.configs, ...source.retention]);
  for (const name of ROUTING_CONFIGS.filter((each) => configs.has(each))) {
    warnings.push(
      `${name} is left out, because bindings are not restored with a single topic. Create them, then run "tidemark topic alter ${topic} --set ${name}=${configs.get(name)}".`,
    );
    configs.delete(name);
  }
  // The group of a queue has the name of its topic.
  const groups = retentionGroupsOf(configs.get(RETENTION_GROUPS_CONFIG)).map((group) =>
    group === source.name ? topic : group,
  );
  const queues = RETENTION_GROUPS_CONFIG in request.configs ? [] : groups;
  if (queues.length > 0) {
    configs.set(RETENTION_GROUPS_CONFIG, groups.join());
    warnings.push(
      `The progress of ${groups.join(', ')} (${RETENTION_GROUPS_CONFIG}) is not restored with a single topic, so finished jobs can run again, and retention waits for them. Set the offsets of these groups before you start workers.`,
    );
  }
  if (queues.includes(topic))
    warnings.push(
      `If ${source.name} was a queue, its options and its event log are not restored. Run "tidemark queue create ${topic} --adopt" before you start workers.`,
    );
  for (const [name, value] of Object.entries(request.configs)) configs.set(name, value);
  const problems = checkTopicOverrides(configs);
  if (problems.length > 0) return failure('INVALID_CONFIG', describeProblems(problems));

  const hosts = Math.max(1, hostCount(admittedBrokers(image).filter(({ id }) => image.isActive(id))));
  const replicationFactor = request.replicationFactor || Math.min(source.replicationFactor, hosts);
  if (request.replicationFactor === 0 && hosts < source.replicationFactor)
    warnings.push(
      `The replication factor is ${hosts} instead of ${source.replicationFactor}, because this cluster has no more active hosts.`,
    );
  return { configs, replicationFactor, queues, warnings };
}

/**
 * Returns POLICY_VIOLATION if these share groups would get records again, and the operator has not accepted
 * that.
 */
export function checkRepeatedJobs(
  request: RestoreRequest,
  queues: readonly string[],
  reports: readonly PartitionReport[],
): Failure | undefined {
  if (queues.length === 0 || request.allowRepeatedJobs) return undefined;
  const count = reports.reduce((sum, { startOffset, endOffset }) => sum + endOffset - startOffset, 0);
  if (count === 0) return undefined;
  const message = `The progress of ${queues.join(', ')} is restored only with a backup of the whole cluster that has this topic, so workers can run up to ${count} finished jobs again. To accept that, stop them, add --allow-repeated-jobs, and set the offsets of these groups before you start them.`;
  return failure('POLICY_VIOLATION', message);
}

/**
 * Returns the retention limits that the topic overrides in `configs` set. A limit without an override is
 * Infinity.
 */
export function retentionOf(configs: ReadonlyMap<string, string>): {
  readonly retentionMs: number;
  readonly retentionBytes: number;
} {
  const config = topicConfigOf(new Config(brokerConfigs, new Map()), configs);
  const limit = (name: 'retention.bytes' | 'retention.ms'): number =>
    configs.has(name) ? config.get(name) : Infinity;
  return { retentionMs: limit('retention.ms'), retentionBytes: limit('retention.bytes') };
}
