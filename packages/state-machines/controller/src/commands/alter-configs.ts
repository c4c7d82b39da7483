// AlterConfigs: sets and removes overrides of topics, brokers and groups, atomically for each resource
// (KIP-339). The resulting config is validated with the same descriptors as a node's config file.

import { flag, listOf, ownerCodec, struct, text, type Owner, type CodecValue } from '@tidemark/codec';
import {
  BACKUP_CONFIG,
  plainConfigText,
  brokerConfigs,
  checkBrokerOverrides,
  checkGroupOverrides,
  checkInternalTopicOverrides,
  checkTopicOverrides,
  DEAD_LETTER_TOPIC_CONFIG,
  describeProblems,
  formatConfigValue,
  groupConfigs,
  specOf,
  topicConfigs,
  type ConfigKeys,
  type ConfigProblem,
  UNROUTABLE_TOPIC_CONFIG,
} from '@tidemark/config';
import { failure, isFailure, type BrokerId, type Failure } from '@tidemark/core';
import { checkCleanupPolicy, deadLetterOwnerRecords } from '../dead-letter-topics.ts';
import { resultCodec, enumOf } from '../field-codecs.ts';
import { checkGroupFilter } from '../group-filter.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { ConfiguredGroupQuota } from '../namespaces/configured-group-quota.ts';
import { checkDeleteDelay, checkReferences } from '../namespaces/namespace-rules.ts';
import { alteredQueue, configChange, type ConfigChange } from '../queues/queue-changes.ts';
import { queueRecords, withQueueTopicSettings } from '../queues/queue-parts.ts';
import { checkQueueBackup, withQueueTiering } from '../queues/queue-tiering.ts';
import { checkTiering, tieringRecords } from '../tiering/tiering-rules.ts';
import { UnroutableTopicChanges } from '../unroutable-topics.ts';
import { defineCommand, commandResult, type CommandContext } from './command.ts';

/** A topic name, a group ID, or a broker id in decimal. An empty broker name stands for all brokers. */
const configResource = struct({ type: enumOf('topic', 'broker', 'group'), name: text });
export type ConfigResource = CodecValue<typeof configResource>;
const resourceResult = resultCodec({ resource: configResource }, { resource: configResource });

/** Adds items to a config of type list, or removes them (KIP-339). */
const listChange = struct({
  resource: configResource,
  name: text,
  operation: enumOf('append', 'subtract'),
  value: text,
});
type ListChange = CodecValue<typeof listChange>;

type Overrides = ReadonlyMap<string, string>;

/** An existing resource: its current overrides, their validation, and the record for a change. */
interface Target {
  readonly table: ConfigKeys;
  readonly current: Overrides;
  readonly check: (overrides: Overrides) => readonly ConfigProblem[];
  /** Adds the overrides that the resource must have, or rejects values that it must not have. */
  readonly complete?: (overrides: Overrides) => Overrides | Failure;
  readonly record: (name: string, value: string | null) => MetadataRecord;
}

export const alterConfigs = defineCommand({
  type: 'alterConfigs',
  code: 14,
  fields: {
    resources: listOf(struct({ resource: configResource, changes: listOf(configChange) })),
    validateOnly: flag,
  },
  /**
   * - `replaced`: the resources whose config is replaced as a whole. They lose every override of a Kafka
   *   setting that the command does not name.
   * - `owner`: the requesting client, which is recorded as the owner of settings that name a topic.
   */
  optional: {
    listChanges: listOf(listChange),
    replaced: listOf(configResource),
    owner: ownerCodec,
  },
  response: { resources: listOf(resourceResult) },
  growth: ({ resources }, image) =>
    resources.some(
      ({ resource: { type, name } }) =>
        type === 'group' && image.groupOverrides(name).size === 0 && !image.queue(name),
    )
      ? 'new'
      : 'existing',
  handle: ({ resources, validateOnly, listChanges = [], replaced = [], owner }, context) => {
    const { image } = context;
    const records: MetadataRecord[] = [];
    const resourceKey = ({ type, name }: ConfigResource) => `${type}:${name}`;
    const times = new Map<string, number>();
    for (const { resource } of resources)
      times.set(resourceKey(resource), (times.get(resourceKey(resource)) ?? 0) + 1);
    const emptied = new Set(replaced.map(resourceKey));
    const edits = new Map<string, ListChange[]>();
    for (const edit of listChanges) {
      const known = edits.get(resourceKey(edit.resource));
      if (known === undefined) edits.set(resourceKey(edit.resource), [edit]);
      else known.push(edit);
    }
    const unroutable = new UnroutableTopicChanges(image);
    const groupQuota = new ConfiguredGroupQuota(image);
    const results = resources.map(({ resource, changes }): CodecValue<typeof resourceResult> => {
      if (times.get(resourceKey(resource))! > 1) {
        const message = `The request contains ${resource.type} ${resource.name} more than once.`;
        return { ...failure('INVALID_REQUEST', message), resource };
      }
      const target = findTarget(resource, image);
      if ('error' in target) return { ...target, resource };
      const all = [...changes];
      for (const edit of edits.get(resourceKey(resource)) ?? []) {
        const change = editedList(target, edit);
        if ('error' in change) return { ...change, resource };
        all.push(change);
      }
      if (emptied.has(resourceKey(resource))) all.push(...unnamed(target, all));
      const queue = resource.type === 'group' ? image.queue(resource.name) : undefined;
      if (queue !== undefined) {
        const altered = alteredQueue(queue, all, context.wallMs);
        if (isFailure(altered)) return { ...altered, resource };
        if (altered !== queue) records.push(...queueRecords(image, altered));
        return { ok: true, resource };
      }
      const values = new Map(all.map(({ name, value = '' }) => [name, value]));
      const altered =
        checkReferences(image, resource.name, values) ??
        checkDeleteDelay(image, resource.name, values) ??
        alter(target, all);
      if (!altered.ok) return { ...altered, resource };
      const owners = deadLetterRecords(image, resource, all, altered.records, owner);
      if (isFailure(owners)) return { ...owners, resource };
      const tiering =
        resource.type === 'topic' ? alterTiering(context, resource.name, altered.overrides) : [];
      if (isFailure(tiering)) return { ...tiering, resource };
      const named =
        resource.type === 'topic' ? all.find(({ name }) => name === UNROUTABLE_TOPIC_CONFIG) : undefined;
      const invalid = named && unroutable.set(resource.name, named.value);
      if (invalid !== undefined) return { ...invalid, resource };
      const overQuota =
        resource.type === 'group' && altered.records.length > 0 ? groupQuota.admit(resource.name) : undefined;
      if (overQuota !== undefined) return { ...overQuota, resource };
      records.push(...altered.records, ...owners, ...tiering);
      return { ok: true, resource };
    });
    if (validateOnly) return commandResult({ resources: results });
    records.push(...unroutable.records(owner));
    return commandResult({ resources: results }, records);
  },
});

function alterTiering(
  context: CommandContext,
  name: string,
  overrides: Overrides,
): readonly MetadataRecord[] | Failure {
  const { id } = context.image.topicByName(name)!;
  return (
    checkTiering(context, name, overrides) ??
    checkQueueBackup(context.image, name, overrides.get(BACKUP_CONFIG)) ??
    withQueueTiering(context, name, tieringRecords(context, id, name, overrides))
  );
}

/**
 * Applies the rules for dead-letter topics to the valid `changes` of a resource, whose effects are `records`.
 */
function deadLetterRecords(
  image: MetadataImage,
  { type, name }: ConfigResource,
  changes: readonly ConfigChange[],
  records: readonly MetadataRecord[],
  owner: Owner | undefined,
): readonly MetadataRecord[] | Failure {
  for (const record of records) {
    if (record.type !== 'topicConfig' || record.name !== 'cleanup.policy') continue;
    return checkCleanupPolicy(image, name, record.value ?? '') ?? [];
  }
  const change =
    type === 'group' ? changes.find((each) => each.name === DEAD_LETTER_TOPIC_CONFIG) : undefined;
  return change === undefined ? [] : deadLetterOwnerRecords(image, name, change.value, owner);
}

function findTarget({ type, name }: ConfigResource, image: MetadataImage): Target | Failure {
  if (type === 'topic') {
    const topic = image.topicByName(name);
    if (topic === undefined) return failure('UNKNOWN_TOPIC_OR_PARTITION', `Topic ${name} does not exist.`);
    return {
      table: topicConfigs,
      current: topic.configs,
      check: (overrides) => [
        ...checkTopicOverrides(overrides),
        ...checkInternalTopicOverrides(name, overrides),
      ],
      complete: (overrides) => withQueueTopicSettings(image, name, overrides),
      record: (key, value) => ({ type: 'topicConfig', topicId: topic.id, name: key, value }),
    };
  }
  if (type === 'group') {
    if (name === '') return failure('INVALID_REQUEST', 'The ID of the group is empty.');
    return {
      table: groupConfigs,
      current: image.groupOverrides(name),
      check: (overrides) => [...checkGroupOverrides(overrides), ...checkGroupFilter(overrides)],
      record: (key, value) => ({ type: 'groupConfig', groupId: name, name: key, value }),
    };
  }
  if (name !== '' && !/^\d{1,10}$/.test(name)) {
    return failure(
      'INVALID_REQUEST',
      `${JSON.stringify(name)} is not a broker ID. Use a broker ID, or an empty name for all brokers.`,
    );
  }
  const brokerId = name === '' ? null : (Number(name) as BrokerId);
  if (brokerId !== null && image.broker(brokerId) === undefined) {
    return failure('BROKER_ID_NOT_REGISTERED', `Broker ${name} is not registered.`);
  }
  return {
    table: brokerConfigs,
    current: image.brokerConfigs(brokerId ?? ''),
    check: (overrides) =>
      brokerId === null
        ? checkBrokerOverrides(overrides, 'dynamic-default')
        : [...checkBrokerOverrides(overrides, 'dynamic-broker'), ...clusterWideOnly(overrides)],
    record: (key, value) => ({ type: 'brokerConfig', brokerId, name: key, value }),
  };
}

/** The controller uses these settings regardless of which broker is the leader. */
const CLUSTER_WIDE = [
  'min.insync.replicas',
  'unclean.leader.election.enable',
  'auto.replica.repair.enable',
  'auto.replica.repair.delay.ms',
  'auto.replica.repair.min.free.bytes',
] as const;

function clusterWideOnly(overrides: Overrides): readonly ConfigProblem[] {
  return CLUSTER_WIDE.flatMap((name) => {
    const value = overrides.get(name);
    if (value === undefined) return [];
    const source = { kind: 'dynamic-broker', where: 'broker config set at run time' } as const;
    const cause = 'cannot be set for a single broker, because the controller uses it for the whole cluster';
    const remedy = `Set it for all brokers${name in topicConfigs.specs ? ' or for a topic' : ''}.`;
    return [{ name, value, source, cause, remedy }];
  });
}

/**
 * Appends items to a list setting, or subtracts items from it. If the setting has no override, the edit
 * starts from the default value, as in Kafka.
 */
function editedList(
  { table, current }: Target,
  { name, operation, value }: ListChange,
): ConfigChange | Failure {
  const spec = specOf(table, name);
  // Pass an unknown setting on, so that the later validation rejects it with the usual error.
  if (spec === undefined) return { name, value };
  if (spec.type !== 'list') {
    return failure('INVALID_CONFIG', `${name} is not a list, so it has no items to add or remove.`);
  }
  const before = itemsOf(current.get(name) ?? formatConfigValue(spec.default));
  const items = itemsOf(value);
  const after =
    operation === 'append'
      ? [...before, ...items.filter((item) => !before.includes(item))]
      : before.filter((item) => !items.includes(item));
  return { name, value: after.join(',') };
}

const itemsOf = (list: string): string[] =>
  list
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');

/**
 * Removes the overrides that the changes do not name. Tidemark's own settings stay, because Kafka's tools
 * leave out what is marked as read-only.
 */
function unnamed({ table, current }: Target, changes: readonly ConfigChange[]): readonly ConfigChange[] {
  const named = new Set(changes.map(({ name }) => name));
  return [...current.keys()]
    .filter((name) => !named.has(name) && specOf(table, name)?.own !== true)
    .map((name) => ({ name }));
}

function alter(
  { table, current, check, complete, record }: Target,
  changes: readonly ConfigChange[],
):
  | { readonly ok: true; readonly records: readonly MetadataRecord[]; readonly overrides: Overrides }
  | Failure {
  const next = new Map(current);
  const names = new Set<string>();
  for (const { name, value } of changes) {
    if (names.has(name)) return failure('INVALID_REQUEST', `The request changes ${name} more than once.`);
    names.add(name);
    const text = value === undefined ? undefined : plainConfigText(specOf(table, name), value);
    if (text === current.get(name)) continue;
    if (text === undefined) next.delete(name);
    else next.set(name, text);
  }
  // A request is not rejected for stored values that it does not change.
  const problems = check(next).filter(({ name }) => names.has(name));
  if (problems.length > 0) return failure('INVALID_CONFIG', describeProblems(problems));
  const overrides = complete?.(next) ?? next;
  if (isFailure(overrides)) return overrides;
  const changed = [...names].filter((name) => overrides.get(name) !== current.get(name));
  return { ok: true, overrides, records: changed.map((name) => record(name, overrides.get(name) ?? null)) };
}
