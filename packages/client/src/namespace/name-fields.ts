// Which fields of requests and responses contain names of topics, groups or transactional IDs. A test fails
// for a new text field until it is listed here or declared to contain no such name.
import { referencedNames } from '@tidemark/config';
import { decodeAssignment, decodeSubscription, encodeAssignment, encodeSubscription } from '@tidemark/group';

/**
 * Adds or removes the namespace prefix. Returns undefined for a name outside the namespace, which must be
 * omitted.
 */
export type Rename = (name: string) => string | undefined;
export type Message = Readonly<Record<string, unknown>>;
/** Converts the value of a field, or one item of a list. */
export type FieldRenamer = (value: never, rename: Rename, message: Message) => unknown;

const plain = (name: string, rename: Rename) => rename(name);

const configValue = (value: string, rename: Rename, { name }: Message): string => {
  const names = referencedNames(name as string, value);
  return names.length === 0 ? value : names.flatMap((each) => rename(each) ?? []).join(',');
};

const partitionsOf = <P extends { readonly topic: string }>(partitions: readonly P[], rename: Rename): P[] =>
  partitions.flatMap((partition) => {
    const topic = rename(partition.topic);
    return topic === undefined ? [] : [{ ...partition, topic }];
  });

/**
 * Renames the topics inside an encoded subscription. They need their full names, because the coordinator and
 * any Kafka consumers in the group also decode these bytes.
 */
function subscription(bytes: Uint8Array, rename: Rename): Uint8Array {
  const decoded = decodeSubscription(bytes);
  if (!decoded.ok) return bytes;
  const { topics, ownedPartitions } = decoded.subscription;
  return encodeSubscription({
    ...decoded.subscription,
    topics: topics.flatMap((topic) => rename(topic) ?? []),
    ownedPartitions: partitionsOf(ownedPartitions, rename),
  });
}

function renamedAssignment(bytes: Uint8Array, rename: Rename, isNested: boolean): Uint8Array {
  const decoded = decodeAssignment(bytes);
  if (bytes.length === 0 || !decoded.ok) return bytes;
  const { partitions, userData } = decoded.assignment;
  return encodeAssignment({
    partitions: partitionsOf(partitions, rename),
    // The group leader lists new partitions in `userData`, as a nested assignment; see `group/assignment.ts`.
    userData: userData === undefined || isNested ? userData : renamedAssignment(userData, rename, true),
  });
}

const assignment = (bytes: Uint8Array, rename: Rename) => renamedAssignment(bytes, rename, false);

/**
 * Map from a field to its renamer. A key is either `Message.field`, or just `field` to match that field in
 * every message.
 */
const renamers: Readonly<Record<string, FieldRenamer>> = {
  topic: plain,
  topics: plain,
  targetTopic: plain,
  subscribedTopics: plain,
  queue: plain,
  group: plain,
  groupId: plain,
  groupIds: plain,
  transactionalId: plain,
  transactionalIds: plain,
  transactionalIdPrefix: plain,
  'CreatePartitionsResult.name': plain,
  'CreateTopicResult.name': plain,
  'DeleteTopic.name': plain,
  'DeleteTopicResult.name': plain,
  'NewPartitions.name': plain,
  'NewTopic.name': plain,
  'TopicMetadata.name': plain,
  'TopicNames.names': plain,
  'TopicRef.name': plain,
  'ConfigResource.name': (name: string, rename, { type }) =>
    type === 'CONFIG_RESOURCE_TYPE_BROKER' ? name : rename(name),
  'ConfigChange.value': configValue,
  'ConfigEntry.value': configValue,
  'ConfigSynonym.value': configValue,
  'NewTopic.configs': (configs: Readonly<Record<string, unknown>>, rename) =>
    Object.fromEntries(
      Object.entries(configs).map(([name, value]) => [name, configValue(String(value), rename, { name })]),
    ),
  'DescribedMember.metadata': subscription,
  'GroupProtocol.metadata': subscription,
  'JoinedMember.metadata': subscription,
  assignment,
};

/** Returns the renamer of a field that is not a message. */
export const fieldRenamer = (message: string, field: string): FieldRenamer | undefined =>
  renamers[`${message}.${field}`] ?? renamers[field];
