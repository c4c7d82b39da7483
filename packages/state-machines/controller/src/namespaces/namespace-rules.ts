// Rules that keep topics and groups within their namespace. They apply to operators, too.
import {
  plainConfigText,
  specOf,
  type ConfigOverrides,
  referencedNames,
  topicConfigs,
} from '@tidemark/config';
import { failure, type Failure, isInNamespace, scramMechanisms } from '@tidemark/core';
import { scramCredential } from '../access.ts';
import { type MetadataImage, topicCollisionKey, type TopicImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';

const DELETE_DELAY_CONFIG = 'file.delete.delay.ms';
const MAX_DELETE_DELAY_MS = 60_000;

export const topicsInNamespace = (image: MetadataImage, namespace: string): readonly TopicImage[] =>
  [...image.topics()].filter(({ name }) => isInNamespace(namespace, name));

export const partitionCountOf = (topics: readonly TopicImage[]): number =>
  topics.reduce((sum, { partitions }) => sum + partitions.length, 0);

export const principalsInNamespace = ({ access }: MetadataImage, namespace: string): readonly string[] =>
  [...access.namespaceUsers.values()]
    .filter((user) => user.namespace === namespace)
    .map(({ principal }) => principal)
    .sort();

/**
 * The settings of the topic or group `owner` must not name anything across the border of a namespace, in
 * either direction.
 */
export function checkReferences(
  image: MetadataImage,
  owner: string,
  configs: ConfigOverrides,
): Failure | undefined {
  const own = image.namespaceOf(owner);
  for (const [setting, value] of configs) {
    const other = referencedNames(setting, value).find((name) => image.namespaceOf(name) !== own);
    if (other === undefined) continue;
    const rule = own === undefined ? 'must not be in a namespace' : `must be in namespace ${own.name}`;
    return failure(
      'INVALID_CONFIG',
      `${setting} of ${owner.slice(0, 249)} names ${other.slice(0, 249)}, which ${rule}.`,
    );
  }
  return undefined;
}

/**
 * Limits `file.delete.delay.ms` for topics in a namespace. Deleted segments do not count against the storage
 * limit, so they must not stay on disk for long. An operator can allow a longer delay with a topic default of
 * the namespace.
 */
export function checkDeleteDelay(
  image: MetadataImage,
  topic: string,
  configs: ConfigOverrides,
): Failure | undefined {
  const namespace = image.namespaceOf(topic);
  const value = configs.get(DELETE_DELAY_CONFIG);
  if (namespace === undefined || value === undefined) return undefined;
  const delayMs = Number(plainConfigText(specOf(topicConfigs, DELETE_DELAY_CONFIG), value));
  const limitMs = Math.max(
    MAX_DELETE_DELAY_MS,
    Number(namespace.topicDefaults.get(DELETE_DELAY_CONFIG) ?? 0),
  );
  // A value that is not a number passes here, because the general validation of settings reports it.
  if (Number.isNaN(delayMs) || delayMs <= limitMs) return undefined;
  return failure(
    'INVALID_CONFIG',
    `${DELETE_DELAY_CONFIG} is ${delayMs}, above the limit of ${limitMs} in namespace ${namespace.name}. Lower it, or raise the topic default of the namespace.`,
  );
}

/**
 * Rejects a topic outside of a namespace whose name could collide with a topic inside. For example,
 * `shop_orders` would keep the namespace `shop` from creating `shop.orders`, and the error would reveal the
 * outside topic to the namespace's users.
 */
export function checkReservedPrefix(image: MetadataImage, topic: string): Failure | undefined {
  const namespace = image.namespaceOf(topicCollisionKey(topic).replace('_', '.'))?.name;
  if (namespace === undefined || isInNamespace(namespace, topic)) return undefined;
  return failure(
    'INVALID_TOPIC_EXCEPTION',
    `The topic name ${topic} conflicts with namespace ${namespace}, because "." and "_" are the same in metric names.`,
  );
}

/** The records that remove a user from its namespace. Deleting the passwords ends its sessions. */
export function lockUserRecords({ access }: MetadataImage, principal: string): readonly MetadataRecord[] {
  const user = principal.replace(/^User:/, '');
  return [
    { type: 'namespaceUser', principal, namespace: null },
    ...scramMechanisms
      .filter((mechanism) => scramCredential(access, user, mechanism) !== undefined)
      .map((mechanism) => ({ type: 'removeScramCredential', user, mechanism }) as const),
  ];
}

export const namespaceNotFound = (name: string): Failure =>
  failure('RESOURCE_NOT_FOUND', `Namespace ${name.slice(0, 64)} does not exist.`);
