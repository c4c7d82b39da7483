// Restores one topic from its copy in a backup. The cluster does not have to be empty.
//
// Nothing is changed until all checks have passed. Repeating the request continues an interrupted restore.

import { clusterFolderOf, imageFromEntries, originalReplicas, type TopicImage } from '@tidemark/controller';
import { TidemarkError } from '@tidemark/core';
import {
  checkRepeatedJobs,
  CONTROLLER_TIMEOUT_MS,
  currentImage,
  orThrow,
  restoredSettings,
  type RestoreReport,
  type RestoreRequest,
} from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import type { LogRestores } from './log-restores.ts';
import { planCopy } from './restored-copies.ts';
import { lastingConfigs } from './restored-topics.ts';
import {
  backupId,
  chooseBackup,
  latestBackup,
  otherHistories,
  readBackup,
  readIntactBackup,
  withoutParents,
  type StoredBackup,
} from './stored-backups.ts';

interface CopiedTopic {
  readonly backup: StoredBackup;
  readonly topic: TopicImage;
  readonly retention: ReadonlyMap<string, string>;
}

/**
 * Builds a restore report with defaults. `ownsObjects` is always true: the records are downloaded to disk, so
 * unlike with a tiered topic, the operator has no bucket objects to take over afterwards.
 */
const report = (fields: Partial<RestoreReport>): RestoreReport => ({
  result: 'restored',
  prefix: '',
  ownsObjects: true,
  warnings: [],
  awaitedTopics: [],
  partitions: [],
  ...fields,
});

/**
 * Restores a topic, or continues its interrupted restore. Resolves with undefined if no backup contains the
 * topic or another topic already has the name. Rejects with ObjectStoreError or TidemarkError.
 */
export async function restoreSingleTopic(
  context: BackupContext,
  logs: LogRestores,
  request: RestoreRequest,
): Promise<RestoreReport | undefined> {
  const { topic: name, storedTopic, allowIncomplete, validateOnly } = request;
  const finish = async (begun: RestoreReport): Promise<RestoreReport> => {
    const topic = (await currentImage(context)).topicByName(name);
    if (validateOnly || topic === undefined || begun.result === 'incomplete') return begun;
    return { ...begun, warnings: [...begun.warnings, ...(await logs.finish([topic.id], allowIncomplete))] };
  };
  const image = await currentImage(context);
  const existing = image.topicByName(name);
  if (existing === undefined) {
    const found = await findTopic(context, request);
    return found && finish(await createTopic(context, found, request));
  }
  const restored = existing.partitions.map(({ partition }) =>
    image.restoredPartition(existing.id, partition),
  );
  if (restored.some((each) => each?.copy?.isSingleTopic === true))
    return finish(
      report({ warnings: ['An earlier command had begun this restore, and its options apply.'] }),
    );
  // Do not report "already restored" if the whole cluster was restored. The existing topic then came from
  // that restore, and may be older than the topic of the same name that the operator wants.
  const isRepeated = name === storedTopic && request.generation === '' && image.clusterRestore === undefined;
  return isRepeated && restored[0] !== undefined ? report({ result: 'already-restored' }) : undefined;
}

/**
 * Returns the names of the topics whose logs are in the latest backup of `sourceCluster`. If that backup is
 * damaged or there are several candidates, the topics of the alternative backups are returned. Restoring
 * these topics then asks the operator to choose a backup, which is better than silently leaving them out.
 */
export async function listCopiedTopics(
  { metadata, scanner }: BackupContext,
  sourceCluster: string,
): Promise<readonly string[]> {
  const found: StoredBackup[] = [];
  for (const history of await otherHistories(scanner.store, metadata.image, sourceCluster)) {
    const backup = await latestBackup(scanner.store, history, '', readIntactBackup);
    if (backup !== undefined) found.push(backup);
  }
  return [
    ...new Set(
      withoutParents(found)
        .flatMap(copiedTopics)
        .map(({ topic }) => topic.name),
    ),
  ];
}

function copiedTopics(backup: StoredBackup | undefined): readonly CopiedTopic[] {
  if (backup === undefined) return [];
  const source = orThrow(imageFromEntries(backup.manifest.entries));
  return backup.manifest.copiedTopics.map(({ topicId, retention }) => ({
    backup,
    topic: source.topicById(topicId)!,
    retention,
  }));
}

/**
 * Finds the backup from which to restore a topic. This cluster's own backups are searched too, newest first,
 * so that a topic that was deleted by mistake can be recovered.
 */
async function findTopic(
  { metadata: { image }, scanner: { store } }: BackupContext,
  { sourceCluster, storedTopic, generation: id }: RestoreRequest,
): Promise<CopiedTopic | undefined> {
  const findIn = (backup: StoredBackup | undefined) =>
    copiedTopics(backup).find(({ topic }) => topic.name === storedTopic);
  const own = sourceCluster === clusterFolderOf(image.clusterId) ? image.backups() : [];
  for (const { prefix, isComplete } of own.toReversed()) {
    if (!isComplete || (id !== '' && id !== backupId(prefix))) continue;
    const found = findIn(await readBackup(store, prefix));
    if (found !== undefined) return found;
  }
  const backup = await chooseBackup(store, image, sourceCluster, id).catch((cause: unknown) => {
    // An unknown backup ID is not an error here, because the same request field can instead name a generation
    // (a stored incarnation) of a tiered topic.
    if (cause instanceof TidemarkError && cause.error === 'RESOURCE_NOT_FOUND') return undefined;
    throw cause;
  });
  return findIn(backup);
}

async function createTopic(
  { metadata, scanner }: BackupContext,
  { backup: { prefix, manifest }, topic, retention }: CopiedTopic,
  request: RestoreRequest,
): Promise<RestoreReport> {
  const source = {
    name: topic.name,
    configs: lastingConfigs(topic),
    replicationFactor: originalReplicas(topic.partitions[0]!).length,
    retention,
  };
  const { configs, replicationFactor, queues, warnings } = orThrow(
    restoredSettings(metadata.image, source, request),
  );
  const cuts = manifest.partitions
    .filter(({ topicId }) => topicId === topic.id)
    .sort((one, other) => one.partition - other.partition);
  const planned = await scanner.mapPartitions([...cuts.keys()], (partition) =>
    planCopy(scanner.store, manifest, cuts[partition]!, true),
  );
  const partitions = planned.map((each) => each.report);
  if (!request.allowIncomplete && partitions.some(({ damage }) => damage !== ''))
    return report({ result: 'incomplete', prefix, partitions });
  orThrow(checkRepeatedJobs(request, queues, partitions));
  const { topic: name, validateOnly } = request;
  const copies = planned.map(({ copy }) => copy);
  const command = {
    type: 'restoreCopiedTopic',
    name,
    replicationFactor,
    configs,
    copies,
    validateOnly,
  } as const;
  orThrow(await metadata.submit(command, CONTROLLER_TIMEOUT_MS));
  return report({ prefix, partitions, warnings: [...warnings] });
}
