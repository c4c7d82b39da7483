// Rules that keep topics and groups within their namespace. They apply to operators, too.
import { type ConfigOverrides, referencedNames } from '@tidemark/config';
import { failure, type Failure, isInNamespace, scramMechanisms } from '@tidemark/core';
import { scramCredential } from '../access.ts';
import { type MetadataImage, topicCollisionKey, type TopicImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';

export const topicsInNamespace = (image: MetadataImage, namespace: string): readonly TopicImage[] =>
  [...image.topics()].filter(({ name }) => isInNamespace(namespace, name));

export const partitionCountOf = (topics: readonly TopicImage[]): number =>
  topics.reduce((sum, { partitions }) => sum + partitions.length, 0);

export const principalsInNamespace = ({ access }: MetadataImage, namespace: string): readonly string[] =>
  [...access.namespaceUsers.values()]
    .filter((user) => user.namespace === namespace)
    .map(({ principal }) => principal)
    .sort();

/** The settings of the topic or group `owner` must not name anything across the border of a namespace, in either direction. */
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

/** `shop_orders` would keep the namespace `shop` from creating `shop.orders`, and the error would reveal it. */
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
