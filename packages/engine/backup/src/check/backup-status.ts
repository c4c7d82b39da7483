// Reports how well the latest backup covers each topic, each queue and the cluster's own state. The CLI, the
// health check and the metrics all use this status. `backup.proto` documents its fields.

import { topicConfigOf, type BrokerConfig } from '@tidemark/config';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import {
  OFFSETS_TOPIC,
  partitionName,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
  type TopicId,
} from '@tidemark/core';
import { BackupScope } from '../copy/backup-scope.ts';
import { listPasswordUsers } from '../take/take-backup.ts';
import type { BackupSummary } from './backup-summary.ts';

/** The backup states, ordered from best to worst. A queue is reported with the worst state of its topics. */
const STATES = ['current', 'pending', 'excluded', 'overdue', 'held-back', 'missing'] as const;

export interface BackupPart {
  readonly type: 'cluster' | 'queue' | 'topic';
  readonly name: string;
  readonly state: (typeof STATES)[number];
  readonly ageMs: number;
  readonly detail: string;
}

export interface BackupStatus {
  readonly backup: string;
  readonly wholeBackup: string;
  readonly intervalMs: number;
  readonly goalMs: number;
  readonly parts: BackupPart[];
}

export interface StatusInputs {
  readonly config: BrokerConfig;
  readonly image: MetadataImage;
  /** The summary of the latest backup, or undefined before the first backup. */
  readonly summary: BackupSummary | undefined;
  readonly nowMs: number;
  readonly hasSecret: boolean;
  /** Map from topic ID to the key of a damaged object that a verification found in the topic's backup. */
  readonly damagedKeys?: ReadonlyMap<TopicId, string>;
  /** The reason why the next backup is overdue, or undefined if backups are on schedule. */
  readonly overdueCause: string | undefined;
}

type Condition = Pick<BackupPart, 'ageMs' | 'detail' | 'state'>;

const STATE_NAMES = new Map<string, string>([
  [OFFSETS_TOPIC, 'offsets'],
  [SHARE_STATE_TOPIC, 'job states'],
  [SCHEDULES_TOPIC, 'schedules'],
  [TRANSACTIONS_TOPIC, 'transactions'],
]);

export const isUnhealthy = ({ state }: BackupPart): boolean =>
  STATES.indexOf(state) >= STATES.indexOf('overdue');

/** Formats a status entry for a message, for example "topic orders: backup.enable is false". */
export const partText = ({ type, name, detail }: BackupPart): string =>
  `${type === 'cluster' ? name : `${type} ${name}`}: ${detail}`;

/** Returns the backup status of every topic, queue and kind of cluster state, sorted by type and name. */
export function describeParts(inputs: StatusInputs): BackupPart[] {
  const { image, summary, hasSecret } = inputs;
  const parts = new Map<string, BackupPart>();
  const add = (type: BackupPart['type'], name: string, condition: Condition): void => {
    const key = `${type} ${name}`;
    const known = parts.get(key);
    if (known === undefined || STATES.indexOf(condition.state) > STATES.indexOf(known.state))
      parts.set(key, { type, name, ...condition });
  };
  add('cluster', 'definitions', regular(inputs, true));
  if (listPasswordUsers(image).length > 0) {
    const missing = absent('missing', 'remote.backup.secret is not set');
    add('cluster', 'passwords', hasSecret ? regular(inputs, summary?.hasPasswords === true) : missing);
  }
  const scope = new BackupScope(inputs.config, image);
  for (const topic of image.topics()) {
    const [state, queue] = [STATE_NAMES.get(topic.name), image.queueOwning(topic.name)?.queue.name];
    const type = queue === undefined ? 'topic' : 'queue';
    add(
      state === undefined ? type : 'cluster',
      state ?? queue ?? topic.name,
      topicCondition(inputs, scope, topic),
    );
  }
  return [...parts.keys()].sort().map((key) => parts.get(key)!);
}

function topicCondition(inputs: StatusInputs, scope: BackupScope, topic: TopicImage): Condition {
  const { config, image, summary, nowMs } = inputs;
  if (!STATE_NAMES.has(topic.name) && !scope.includes(topic))
    return absent('excluded', 'backup.enable is false');
  if (
    image.remoteTopic(topic.id) !== undefined &&
    topicConfigOf(config, topic.configs).get('remote.log.copy.disable')
  )
    return absent('missing', 'remote.log.copy.disable is true');
  const damagedKey = inputs.damagedKeys?.get(topic.id);
  if (damagedKey !== undefined && scope.isCopied(topic))
    return absent('missing', `${damagedKey} is missing or damaged`);
  const stored = summary?.topics.get(topic.id);
  if (stored?.held === undefined) return regular(inputs, stored?.hasRecords === true);
  const { by, takenMs } = stored.held;
  const offline = partitionName(image.topicById(by.topicId)?.name ?? by.topicId, by.partition);
  const cause =
    by.topicId === topic.id
      ? `${offline} was offline or could not be copied`
      : `it depends on ${offline}, which was not available`;
  if (takenMs < 0 || !stored.hasRecords) return absent('held-back', `${cause}, and no earlier backup has it`);
  return { state: 'held-back', ageMs: Math.max(0, nowMs - takenMs), detail: cause };
}

/**
 * Returns the status of data that is backed up normally: `overdue` if backups are late, `pending` if no
 * backup contains the data yet, and otherwise `current`.
 */
function regular({ summary, nowMs, overdueCause }: StatusInputs, isStored: boolean): Condition {
  const ageMs = isStored && summary !== undefined ? Math.max(0, nowMs - summary.takenMs) : -1;
  if (overdueCause !== undefined) return { state: 'overdue', ageMs, detail: overdueCause };
  return ageMs < 0
    ? absent('pending', 'it waits for the next backup')
    : { state: 'current', ageMs, detail: '' };
}

const absent = (state: BackupPart['state'], detail: string): Condition => ({ state, ageMs: -1, detail });
