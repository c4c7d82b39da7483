// Which topics can be tiered, and the records that switch tiering on and off (KIP-405, KIP-950).

import {
  NO_LIMIT,
  REMOTE_STORAGE_CONFIG,
  SAME_AS_TOTAL,
  topicConfigOf,
  type TopicConfig,
} from '@tidemark/config';
import {
  failure,
  isInternalTopic,
  topicIdFromBytes,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { effectiveConfig } from '../brokers/safest-defaults.ts';
import type { CommandContext } from '../commands/command.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { EMPTY_REMOTE_LOG, type RestoreSource } from './remote-tables.ts';

type Overrides = ReadonlyMap<string, string>;

const MAX_CLUSTER_FOLDER_LENGTH = 64;

/**
 * Returns INVALID_CONFIG if the topic, which may be new, cannot have these overrides. Each of them must be
 * valid by itself.
 */
export function checkTiering(
  context: CommandContext,
  name: string,
  overrides: Overrides,
): Failure | undefined {
  const message = tieringProblem(context, name, overrides);
  return message === undefined ? undefined : failure('INVALID_CONFIG', message);
}

function tieringProblem(context: CommandContext, name: string, overrides: Overrides): string | undefined {
  const { image } = context;
  const topic = image.topicByName(name);
  const wasTiered = topic !== undefined && image.remoteTopic(topic.id) !== undefined;
  if (!isTiered(context, overrides)) {
    if (!wasTiered || configOf(context, overrides).get('remote.log.delete.on.disable')) return undefined;
    return `Without ${REMOTE_STORAGE_CONFIG}=true, ${name} loses the records that are only in the object store. To delete them, also set remote.log.delete.on.disable=true. To keep them and stop the uploads, set remote.log.copy.disable=true instead.`;
  }
  const setting = `${REMOTE_STORAGE_CONFIG}=true`;
  if (isInternalTopic(name)) return `${setting} does not apply to the internal topic ${name}. Remove it.`;
  const config = configOf(context, overrides);
  if (config.get('cleanup.policy').includes('compact'))
    return `${name} cannot have both ${setting} and cleanup.policy=${config.get('cleanup.policy').join()}, because uploaded records are not compacted. Use cleanup.policy=delete, or a topic without tiered storage.`;
  if (!wasTiered && context.config.get('remote.log.storage.url') === '')
    return `${setting} needs an object store, but node ${context.config.get('node.id')} has none. Set remote.log.storage.url on all nodes, including controllers.`;
  return localLimitProblem(config, overrides, 'ms') ?? localLimitProblem(config, overrides, 'bytes');
}

/**
 * Returns an error message if the topic's own `local.retention.*` conflicts with its other settings. A local
 * limit that is inherited from the brokers is not an error: it is lowered to the total retention instead.
 */
function localLimitProblem(
  config: TopicConfig,
  overrides: Overrides,
  unit: 'ms' | 'bytes',
): string | undefined {
  const name = `local.retention.${unit}` as const;
  const [local, total] = [config.get(name), config.get(`retention.${unit}`)];
  if (!overrides.has(name) || local === SAME_AS_TOTAL || local === total) return undefined;
  const setting = `${name} is ${local === NO_LIMIT ? 'unlimited' : local}`;
  if (local > total)
    return `${setting}, above retention.${unit} of ${total}. Lower it, or raise retention.${unit}.`;
  if (!config.get('remote.log.copy.disable')) return undefined;
  return `${setting}, but with remote.log.copy.disable=true all new records stay on the disks. Set ${name}=${SAME_AS_TOTAL}.`;
}

/** The records that go with the new overrides of a topic, which `checkTiering` has accepted. */
export function tieringRecords(
  context: CommandContext,
  topicId: TopicId,
  name: string,
  overrides: Overrides,
): readonly MetadataRecord[] {
  const { image } = context;
  if (!isTiered(context, overrides)) return retirementRecords(image, topicId);
  if (image.remoteTopic(topicId) !== undefined) return [];
  return [newRemoteTopicRecord(context, topicId, name)];
}

/**
 * Returns the tiering records of a new topic. They include an empty remote log at offset 0 for each
 * partition, so that after a recovery of the metadata, lost uploads can be distinguished from records that
 * expired before any upload.
 */
export function newTopicTieringRecords(
  context: CommandContext,
  topicId: TopicId,
  name: string,
  overrides: Overrides,
  partitionCount: number,
): readonly MetadataRecord[] {
  if (!isTiered(context, overrides)) return [];
  const remoteLogs = Array.from(
    { length: partitionCount },
    (_, index) =>
      ({ type: 'remoteLog', topicId, partition: index as PartitionIndex, state: EMPTY_REMOTE_LOG }) as const,
  );
  return [newRemoteTopicRecord(context, topicId, name), ...remoteLogs];
}

/** The first folder in the keys of a cluster. */
export const clusterFolderOf = (clusterId: string): string =>
  clusterId.replaceAll(/[^\w-]/g, '_').slice(0, MAX_CLUSTER_FOLDER_LENGTH);

export function newRemoteTopicRecord(
  { image, prng }: CommandContext,
  topicId: TopicId,
  name: string,
  source?: RestoreSource,
): MetadataRecord {
  const prefix = `${clusterFolderOf(image.clusterId)}/${name}/${topicIdFromBytes(prng.bytes(16))}/`;
  return { type: 'remoteTopic', topicId, prefix, adoptedPrefixes: [], source };
}

/** The records that end the remote logs of a topic, if it has any, and have its objects deleted. */
export function retirementRecords(image: MetadataImage, topicId: TopicId): readonly MetadataRecord[] {
  const remote = image.remoteTopic(topicId);
  if (remote === undefined) return [];
  const { prefix, adoptedPrefixes } = remote;
  const lastCommits = image.topicById(topicId)!.partitions.map(({ partition }) => {
    const { version, commitId } = image.remoteLog(topicId, partition) ?? EMPTY_REMOTE_LOG;
    return { version, commitId };
  });
  return [
    { type: 'removeRemoteTopic', topicId },
    { type: 'retiredPrefix', prefix, adoptedPrefixes, lastCommits },
  ];
}

const isTiered = (context: CommandContext, overrides: Overrides): boolean =>
  overrides.has(REMOTE_STORAGE_CONFIG) && configOf(context, overrides).get(REMOTE_STORAGE_CONFIG);

const configOf = ({ config, image }: CommandContext, overrides: Overrides): TopicConfig =>
  topicConfigOf(effectiveConfig(image, config), overrides);
