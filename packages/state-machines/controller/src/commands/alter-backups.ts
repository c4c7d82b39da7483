// The commands with which a broker registers a backup before it writes the first object, and forgets it after
// it has deleted the last one. So the cluster knows all of its backups, and never deletes one of another
// cluster.

import { flag, text } from '@tidemark/codec';
import { failure, topicIdFromBytes } from '@tidemark/core';
import { backupTable, HISTORY_FOLDER_PREFIX, historyOf } from '../backups/backup-tables.ts';
import { clusterFolderOf } from '../tiering/tiering-rules.ts';
import { commandResult, defineCommand } from './command.ts';

/**
 * The maximum number of incomplete backups. Failed backups are deleted after `remote.log.cleanup.delay.ms`,
 * so this limit matters if the object store rejects deletions as well as writes.
 */
const MAX_INCOMPLETE = 64;
/**
 * The start time in a backup's folder name, in ms, is padded to this many digits, so that the folders sort by
 * age.
 */
const TIME_DIGITS = 15;

export const beginBackup = defineCommand({
  type: 'beginBackup',
  code: 100,
  fields: {
    /**
     * Whether a copy of this cluster has stored a later backup in the same history folder. This cluster then
     * starts a new history, and leaves the old history and its backups to the copy.
     */
    isShared: flag,
    isPartial: flag,
  },
  response: { prefix: text },
  handle: ({ isShared, isPartial }, { image, prng, wallMs }) => {
    const [backups, left] = isShared ? [[], image.backups()] : [image.backups(), []];
    const incomplete = backups.filter(({ isComplete }) => !isComplete).length;
    if (incomplete >= MAX_INCOMPLETE) {
      const message = `${incomplete} failed backups are not deleted yet, which is the limit. Check that brokers may write and delete objects.`;
      return failure('POLICY_VIOLATION', message);
    }
    const random = (): string => topicIdFromBytes(prng.bytes(16)).slice(0, 8);
    const last = backups.at(-1);
    const startedMs = Math.max(Math.floor(wallMs), (image.backups().at(-1)?.startedMs ?? -1) + 1);
    const history =
      last === undefined
        ? `${clusterFolderOf(image.clusterId)}/${HISTORY_FOLDER_PREFIX}${random()}/`
        : historyOf(last.prefix);
    const prefix = `${history}${String(startedMs).padStart(TIME_DIGITS, '0')}-${random()}/`;
    return commandResult({ prefix }, [
      ...left.map((each) => ({ type: 'removeBackup', prefix: each.prefix }) as const),
      { type: 'backup', prefix, startedMs, isComplete: false, isPartial },
    ]);
  },
});

/**
 * Marks a backup as complete. Fails with INVALID_UPDATE_VERSION if a later backup has begun, because the
 * earlier, incomplete backup may then be deleted.
 */
export const completeBackup = defineCommand({
  type: 'completeBackup',
  code: 101,
  fields: { prefix: text },
  response: {},
  handle: ({ prefix }, { image }) => {
    const last = image.backups().at(-1);
    if (last?.prefix !== prefix)
      return failure('INVALID_UPDATE_VERSION', 'Another broker has begun a later backup.');
    return commandResult({}, last.isComplete ? [] : [{ type: 'backup', ...last, isComplete: true }]);
  },
});

/** Sent when the objects of a backup are gone. */
export const forgetBackup = defineCommand({
  type: 'forgetBackup',
  code: 102,
  fields: { prefix: text },
  response: {},
  handle: ({ prefix }, { image }) =>
    commandResult(
      {},
      backupTable.of(image.parts).get(prefix) === undefined ? [] : [{ type: 'removeBackup', prefix }],
    ),
});
