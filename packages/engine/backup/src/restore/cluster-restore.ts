// Restores a whole cluster: checks the backup, restores the metadata in one step, fills the logs, and starts
// the coordinators.
//
// Nothing is changed until all checks have passed. After that point, repeating the request continues an
// interrupted restore.

import { MalformedRecord } from '@tidemark/codec';
import {
  activeBindings,
  checkEmpty,
  imageEntriesCodec,
  imageFromEntries,
  originalReplicas,
  type ControllerCommand,
  type MetadataImage,
} from '@tidemark/controller';
import { isInternalTopic, TidemarkError, type KeyValueEntry } from '@tidemark/core';
import {
  CONTROLLER_TIMEOUT_MS,
  currentImage,
  decodeObject,
  orThrow,
  type Generation,
} from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { STATE_TOPICS, type BackupManifest } from '../backup-format.ts';
import type { LogRestores } from './log-restores.ts';
import type { BackupContents, ClusterRestoreReport, ClusterRestoreRequest } from './restore-types.ts';
import { RestoredStates } from './restored-states.ts';
import { TopicPlanner, type TopicPlan } from './restored-topics.ts';
import type { StateWriter } from './state-writer.ts';
import { backupId, chooseBackup, readBackup, type StoredBackup } from './stored-backups.ts';

const CONCURRENT_TOPICS = 8;
const MAX_NAMES = 20;

export interface RestoreWriters {
  readonly states: StateWriter;
  readonly logs: LogRestores;
}

/**
 * Restores a backup into this empty cluster, or continues an interrupted restore of the same backup. Rejects
 * with ObjectStoreError or TidemarkError.
 */
export async function restoreCluster(
  context: BackupContext,
  writers: RestoreWriters,
  request: ClusterRestoreRequest,
): Promise<ClusterRestoreReport> {
  const {
    clock,
    scanner: { store },
  } = context;
  const image = await currentImage(context);
  const earlier = image.clusterRestore;
  if (earlier !== undefined && isRequested(earlier.prefix, request)) {
    const backup = await readBackup(store, earlier.prefix);
    const report = {
      backup: backupId(earlier.prefix),
      takenMs: backup?.manifest.takenMs ?? Number.parseInt(backupId(earlier.prefix), 10),
      topics: [],
      deletedTopics:
        backup === undefined
          ? []
          : await deletedTopics(context, request, orThrow(imageFromEntries(backup.manifest.entries))),
      warnings: [],
    };
    if (!earlier.isRunning) return { ...report, result: 'already-restored' };
    if (backup === undefined)
      throw new TidemarkError(
        'RESOURCE_NOT_FOUND',
        `${earlier.prefix} was deleted before its restore was finished. Start again with empty disks.`,
      );
    const losses = request.validateOnly ? [] : await restoreRecords(context, writers, backup, request);
    return {
      ...report,
      result: 'restored',
      warnings: ['An earlier command had begun this restore, and its options apply.', ...losses],
    };
  }

  const backup = await chooseBackup(store, image, request.sourceCluster, request.backup).catch(
    (cause: unknown) => {
      // If the cluster is not empty, report that error instead. No backup can be restored then, so advice on
      // choosing a backup would mislead.
      orThrow(checkEmpty(image));
      throw cause;
    },
  );
  if (backup === undefined)
    return { result: 'no-backup', backup: '', takenMs: -1, topics: [], deletedTopics: [], warnings: [] };
  const { prefix, manifest } = backup;
  orThrow(checkEmpty(image));
  const source = orThrow(imageFromEntries(manifest.entries));
  const stateCounts = await new RestoredStates(backup, source, clock.wallMs()).verify(store);
  const credentials = await decryptCredentials(context, manifest, request);
  const planner = new TopicPlanner(context, request, manifest, source);
  const plans = await planTopics(planner, source);
  const topics = plans.map(({ report }) => report).filter(({ topic }) => !isInternalTopic(topic));
  const report = {
    backup: backupId(prefix),
    takenMs: manifest.takenMs,
    contents: {
      ...definitionCounts(source),
      ...stateCounts,
      users: credentials.length === 0 ? 0 : manifest.users.length,
    },
    topics,
    deletedTopics: await deletedTopics(context, request, source),
    warnings: [
      ...clusterWarnings(image, source, manifest, request, planner.hosts, credentials),
      ...heldWarnings(manifest, source),
      ...topicWarnings(plans),
    ],
  };
  const isDamaged = topics.some(({ partitions }) => partitions.some(({ damage }) => damage !== ''));
  if (isDamaged && !request.allowIncomplete) return { ...report, result: 'incomplete' };

  const { validateOnly } = request;
  const { entries } = manifest;
  await submit(context, {
    type: 'restoreCluster',
    prefix,
    entries,
    credentials,
    topics: plans.map(({ topic }) => topic),
    validateOnly,
  });
  const losses = validateOnly ? [] : await restoreRecords(context, writers, backup, request);
  return { ...report, result: 'restored', warnings: [...report.warnings, ...losses] };
}

/**
 * Resolves with true if the source cluster created this tiered topic after the backup from which this cluster
 * was restored. In case of doubt the result is false, because true causes all transactions in the topic to be
 * rolled back. Rejects with ObjectStoreError or TidemarkError.
 */
export async function isAfterBackup(
  { metadata, scanner }: BackupContext,
  { prefix, topic, writtenMs }: Generation,
): Promise<boolean> {
  const restored = metadata.image.clusterRestore?.prefix;
  // A topic with several prefixes was itself restored in the source cluster, so its records can be older than
  // the backup even if the topic is newer.
  const isOriginal = topic.prefixes.length + topic.borrowedPrefixes.length === 1;
  if (!isOriginal || restored?.startsWith(`${prefix.split('/')[0]}/`) !== true) return false;
  const manifest = (await readBackup(scanner.store, restored))?.manifest;
  if (manifest === undefined || writtenMs < manifest.takenMs) return false;
  const source = orThrow(imageFromEntries(manifest.entries));
  return source.topicByName(topic.name) === undefined && !source.retiredPrefixes().includes(prefix);
}

const isRequested = (prefix: string, { sourceCluster, backup }: ClusterRestoreRequest): boolean =>
  prefix.startsWith(`${sourceCluster}/`) && (backup === '' || backup === backupId(prefix));

/**
 * Returns the names of the tiered topics that were deleted before the backup but still have objects in the
 * bucket. A name that was reused after the deletion is left out, because it also has a prefix that is not
 * retired.
 */
export async function deletedTopics(
  { scanner }: BackupContext,
  { sourceCluster }: Pick<ClusterRestoreRequest, 'sourceCluster'>,
  source: MetadataImage,
): Promise<string[]> {
  const retired = new Set(source.retiredPrefixes());
  const deleted: string[] = [];
  for (const name of new Set([...retired].map((prefix) => prefix.split('/')[1]!))) {
    const prefixes = await scanner.prefixes(sourceCluster, name);
    if (prefixes.length > 0 && prefixes.every((prefix) => retired.has(prefix))) deleted.push(name);
  }
  return deleted.sort();
}

async function planTopics(planner: TopicPlanner, source: MetadataImage): Promise<readonly TopicPlan[]> {
  const topics = [...source.topics()]
    .filter(({ name }) => !isInternalTopic(name) || STATE_TOPICS.includes(name))
    .sort((one, other) => (one.name < other.name ? -1 : 1));
  const plans: TopicPlan[] = [];
  for (let at = 0; at < topics.length; at += CONCURRENT_TOPICS)
    plans.push(
      ...(await Promise.all(topics.slice(at, at + CONCURRENT_TOPICS).map((topic) => planner.plan(topic)))),
    );
  return plans;
}

/**
 * Writes the internal topics, waits for the log downloads, and marks the restore as finished. Resolves with
 * warnings about damaged records that were skipped.
 */
async function restoreRecords(
  context: BackupContext,
  writers: RestoreWriters,
  backup: StoredBackup,
  { allowIncomplete }: ClusterRestoreRequest,
): Promise<readonly string[]> {
  const source = orThrow(imageFromEntries(backup.manifest.entries));
  const states = new RestoredStates(backup, source, context.clock.wallMs());
  for await (const batch of states.batches(context.scanner.store, context.newProducerId))
    await writers.states.write(batch);
  const losses = await writers.logs.finish(
    [...source.topics()].map(({ id }) => id),
    allowIncomplete,
  );
  await submit(context, { type: 'finishRestore' });
  return losses;
}

async function submit({ metadata }: BackupContext, command: ControllerCommand): Promise<void> {
  orThrow(await metadata.submit(command, CONTROLLER_TIMEOUT_MS));
  // Wait for the local metadata to show the change. A timeout is ignored, because the change is committed
  // either way.
  await metadata.readBarrier(CONTROLLER_TIMEOUT_MS);
}

/**
 * Decrypts the users' credentials in a backup. If the secret is missing or wrong, the function rejects with
 * INVALID_CONFIG, or returns no credentials with `allowIncomplete`. Malformed content causes CORRUPT_MESSAGE.
 */
export async function decryptCredentials(
  { cipher }: BackupContext,
  { credentials }: BackupManifest,
  { allowIncomplete }: ClusterRestoreRequest,
): Promise<readonly KeyValueEntry[]> {
  const decrypted = credentials && (await cipher?.decrypt(credentials));
  try {
    if (decrypted !== undefined) return decodeObject(imageEntriesCodec, decrypted);
  } catch (cause) {
    throw cause instanceof MalformedRecord
      ? new TidemarkError('CORRUPT_MESSAGE', `The list of credentials ${cause.message}.`)
      : cause;
  }
  if (credentials === undefined || allowIncomplete) return [];
  const message = `The passwords in the backup are encrypted, and remote.backup.secret is ${cipher === undefined ? 'not set' : 'another one'}. Restart the brokers with the secret of the source, or add --allow-incomplete to restore without users.`;
  throw new TidemarkError('INVALID_CONFIG', message);
}

function definitionCounts(
  source: MetadataImage,
): Pick<BackupContents, 'acls' | 'bindings' | 'namespaces' | 'queues' | 'quotas'> {
  const { acls, quotas, namespaces } = source.access;
  const bindings = [...source.topics()].flatMap(({ id }) =>
    [...(source.bindings(id)?.values() ?? [])].flatMap(activeBindings),
  );
  return {
    acls: acls.size,
    quotas: quotas.size,
    namespaces: namespaces.size,
    bindings: bindings.length,
    queues: [...source.queues()].length,
  };
}

function clusterWarnings(
  image: MetadataImage,
  source: MetadataImage,
  { users }: BackupManifest,
  { replicationFactor }: ClusterRestoreRequest,
  hosts: number,
  credentials: readonly KeyValueEntry[],
): readonly string[] {
  const warnings: string[] = [];
  const existing = new Set([...image.access.scram.values()].map(({ user }) => user));
  const [kept, missing] = [
    users.filter((user) => existing.has(user)),
    users.filter((user) => !existing.has(user)),
  ];
  if (kept.length > 0)
    warnings.push(`These users exist here, and keep their current passwords: ${namesText(kept)}.`);
  if (missing.length > 0 && credentials.length === 0)
    warnings.push(
      `These users are not restored, because that needs remote.backup.secret in both clusters: ${namesText(missing)}. Create them again. Their ACLs and quotas are restored.`,
    );
  const needed = [...source.topics()].reduce(
    (most, { partitions }) => Math.max(most, originalReplicas(partitions[0]!).length),
    0,
  );
  if (replicationFactor === 0 && hosts < needed)
    warnings.push(
      `The replication factor is at most ${hosts} instead of ${needed}, because this cluster has no more active hosts.`,
    );
  const configured = source.brokers().filter(({ id }) => source.brokerConfigs(id).size > 0);
  if (configured.length > 0)
    warnings.push(
      `The settings of single brokers are not restored. The source had some for ${configured.map(({ id }) => id).join(', ')}.`,
    );
  return warnings;
}

function heldWarnings({ partitions, wholeBackup }: BackupManifest, source: MetadataImage): readonly string[] {
  const held = partitions.filter((each) => each.held !== undefined);
  if (held.length === 0) return [];
  const names = [...new Set(held.map(({ topicId }) => source.topicById(topicId)!.name))].sort();
  const choice =
    wholeBackup && ` For one moment of the whole cluster, use --backup=${backupId(wholeBackup)}.`;
  return [
    `Offline partitions have held back ${namesText(names)}. Their records and states are those of an earlier backup, or empty if none had them.${choice}`,
  ];
}

function topicWarnings(plans: readonly TopicPlan[]): readonly string[] {
  const later = plans.filter(({ hasLaterCommits }) => hasLaterCommits).map(({ report }) => report.topic);
  const rollback = `Transactions that were committed after the backup are rolled back in ${namesText(later)}. Applications repeat them from the restored offsets. To see their records, run "tidemark restore TOPIC --as NAME" before a take-over.`;
  return [...(later.length > 0 ? [rollback] : []), ...plans.flatMap(({ warnings }) => warnings)];
}

export const namesText = (names: readonly string[]): string =>
  names.slice(0, MAX_NAMES).join(', ') +
  (names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : '');
