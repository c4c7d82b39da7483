// Which changes of topic and group settings delete records, keep them from a group, or weaken their
// durability.
import { RETENTION_GROUPS_CONFIG, DEAD_LETTER_TOPIC_CONFIG, type ConfigValue } from '@tidemark/config';

type Condition = (before: ConfigValue, after: ConfigValue) => boolean;

const items = (value: ConfigValue): readonly unknown[] => [value].flat();
const lowers: Condition = (before, after) => Number(after) < Number(before);
const adds =
  (item: ConfigValue): Condition =>
  (before, after) =>
    !items(before).includes(item) && items(after).includes(item);
const removesAny: Condition = (before, after) => items(before).some((item) => !items(after).includes(item));
const setsOther: Condition = (before, after) => after !== '' && after !== before;

const FILTERED = 'The group skips records that do not match, and does not get them later.';

const RULES: readonly (readonly [setting: string, Condition, warning: string])[] = [
  ['retention.ms', lowers, 'Retention permanently deletes records that are older than the new limit.'],
  [
    'retention.bytes',
    lowers,
    'Retention permanently deletes the oldest records of each partition that is above the new limit.',
  ],
  [
    'cleanup.policy',
    adds('delete'),
    'Retention permanently deletes old records, even the latest record of a key.',
  ],
  [
    'cleanup.policy',
    adds('compact'),
    'Compaction permanently deletes all but the latest record of each key.',
  ],
  [
    'remote.storage.enable',
    adds(false),
    'Records that are only in the object store are permanently deleted.',
  ],
  ['min.compaction.lag.ms', lowers, 'Compaction deletes replaced records sooner.'],
  [
    'delete.retention.ms',
    lowers,
    'Compaction deletes tombstones sooner, so slow consumers can miss deletions.',
  ],
  [RETENTION_GROUPS_CONFIG, removesAny, 'Retention can delete the unfinished jobs of the removed groups.'],
  [
    'share.record.ttl.ms',
    lowers,
    'Waiting records that are older than the new limit expire and are not delivered.',
  ],
  [
    'share.expiration.enable',
    adds(true),
    'Waiting records whose expiration time has passed are not delivered.',
  ],
  [
    'share.delivery.count.limit',
    lowers,
    'The group gives up on failing records sooner. Only a dead-letter topic keeps them.',
  ],
  ['share.filter.selector', setsOther, FILTERED],
  ['share.filter.tags', setsOther, FILTERED],
  [
    DEAD_LETTER_TOPIC_CONFIG,
    adds(''),
    'Records that fail their last attempt are no longer kept as dead letters.',
  ],
  [
    'unclean.leader.election.enable',
    adds(true),
    'A replica that lacks acknowledged records can become the leader.',
  ],
  [
    'min.insync.replicas',
    lowers,
    'Records can be acknowledged with fewer copies, so fewer failures can lose them.',
  ],
  [
    'flush.policy',
    adds('os'),
    'Records are acknowledged before they are on disk, so a power failure can lose them.',
  ],
];

/**
 * Returns a warning if changing the setting from `before` to `after` can lose records. Both values must be
 * parsed, so that "no limit" compares as the largest number.
 */
export const dataLossWarning = (
  setting: string,
  before: ConfigValue,
  after: ConfigValue,
): string | undefined => RULES.find(([name, applies]) => name === setting && applies(before, after))?.[2];
