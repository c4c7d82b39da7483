// The permissions that a request needs, with the operations and resources of Kafka's KafkaApis and ControllerApis. Every request declares
// its rule.

import type { AclOperation, AclResourceType } from '@tidemark/core';
import { CLUSTER_RESOURCE } from '@tidemark/controller';

/** One item of a request: the permission it requires, and the fields that identify it in the response if it is denied. */
export interface Item {
  readonly type: AclResourceType;
  /** The operation must be allowed on all of these. Empty if the requested resource does not exist; the handler then returns the error. */
  readonly names: readonly string[];
  readonly operation: AclOperation;
  readonly answer: object;
  /** The name and the topic ID in the request. Empty if they are missing. */
  readonly given: { readonly name: string; readonly topicId?: string | undefined };
}

/**
 * Returns the names of the topics that a request item refers to. An item can contain a name, an id or both, which may refer to two
 * different topics.
 */
export type TopicNamesOf = (item: {
  readonly topic?: string;
  readonly name?: string;
  readonly topicId?: string;
}) => readonly string[];

export interface ItemsRule {
  readonly kind: 'items';
  /** The repeated fields of the request and of the response, whose items correspond to each other. */
  readonly request: string;
  readonly response: string;
  readonly item: (item: never, topicNames: TopicNamesOf) => Item;
  /** Also requires this operation on the request's group. */
  readonly group?: AclOperation;
  /** Also requires this operation on the request's transactional ID. */
  readonly transactionalId?: AclOperation;
  /** This operation on the cluster allows all items. */
  readonly orCluster?: AclOperation;
  /** This operation on the resource of an item allows it, too. */
  readonly orOperation?: AclOperation;
  /** The items of the response have no error field, so a denied item rejects the whole request. */
  readonly whole?: boolean;
}

export type AccessRule =
  /** Allowed without authentication, and not subject to quotas. */
  | { readonly kind: 'open' }
  /** Allowed for every authenticated client. */
  | { readonly kind: 'known' }
  | { readonly kind: 'cluster'; readonly operation: AclOperation }
  /** Requires `operation` on the cluster or `onTopic` on any topic. The response must have an error field. */
  | { readonly kind: 'clusterOrTopic'; readonly operation: AclOperation; readonly onTopic: AclOperation }
  | { readonly kind: 'group'; readonly operation: AclOperation }
  /** The operation on the request's transactional ID, and `group` on its group. */
  | {
      readonly kind: 'transactionalId';
      readonly operation: AclOperation;
      readonly group?: AclOperation;
      /** Applies instead if the request has no transactional ID. */
      readonly without?: AccessRule;
    }
  | ItemsRule
  /** Removes the items that the client may not describe from the response. */
  | {
      readonly kind: 'hidden';
      readonly response: string;
      readonly type: AclResourceType;
      readonly nameOf: (item: never) => string;
      /** This operation on the cluster allows all items. */
      readonly orCluster?: AclOperation;
    }
  /** The handler checks the permissions itself, because the request names resources at several levels. */
  | { readonly kind: 'handler' };

/** Requires the operation on the topic of each item. */
export const onTopics = (
  request: string,
  operation: AclOperation,
  rest: Partial<ItemsRule> = {},
  response = 'results',
): ItemsRule => ({
  kind: 'items',
  request,
  response,
  item: (
    item: { topic?: string; name?: string; topicId?: string; partition?: number },
    topicNames: TopicNamesOf,
  ): Item => ({
    type: 'topic',
    names: topicNames(item),
    operation,
    answer: { topic: item.topic, name: item.name, topicId: item.topicId, partition: item.partition },
    given: { name: item.topic ?? item.name ?? '', topicId: item.topicId },
  }),
  ...rest,
});

/** Requires the operation on each group of `groupIds`. */
export const onGroups = (response: string, operation: AclOperation): ItemsRule => ({
  kind: 'items',
  request: 'groupIds',
  response,
  item: (groupId: string): Item => ({
    type: 'group',
    names: [groupId],
    operation,
    answer: { groupId },
    given: { name: groupId },
  }),
});

/** Requires the operation on each transactional ID of `transactionalIds`. */
export const onTransactionalIds = (response: string, operation: AclOperation): ItemsRule => ({
  kind: 'items',
  request: 'transactionalIds',
  response,
  item: (transactionalId: string): Item => ({
    type: 'transactional-id',
    names: [transactionalId],
    operation,
    answer: { transactionalId },
    given: { name: transactionalId },
  }),
});

interface ConfigItem {
  readonly type?: string;
  readonly name?: string;
}

/** Requires the operation on the topic or group of each item, or on the cluster for the configuration of brokers. */
export const onConfigs = (
  operation: AclOperation,
  resourceOf: (item: never) => ConfigItem | null,
): ItemsRule => ({
  kind: 'items',
  request: 'resources',
  response: 'results',
  item: (item: never): Item => {
    const resource = resourceOf(item);
    const name = resource?.name ?? '';
    const shared = { operation, answer: { resource }, given: { name } };
    switch (resource?.type) {
      case 'CONFIG_RESOURCE_TYPE_TOPIC':
        return { type: 'topic', names: [name], ...shared };
      case 'CONFIG_RESOURCE_TYPE_GROUP':
        return { type: 'group', names: [name], ...shared };
      case undefined:
      default:
        return { type: 'cluster', names: [CLUSTER_RESOURCE], ...shared };
    }
  },
});

/** Requires the operation on the cluster. */
export const onCluster = (operation: AclOperation): AccessRule => ({ kind: 'cluster', operation });
/** Requires the operation on the request's group. */
export const onGroup = (operation: AclOperation): AccessRule => ({ kind: 'group', operation });
/** Requires the operation on the request's transactional ID, and `group` on its group. */
export const onTransactionalId = (operation: AclOperation, group?: AclOperation): AccessRule =>
  group === undefined
    ? { kind: 'transactionalId', operation }
    : { kind: 'transactionalId', operation, group };
/** Allowed for every authenticated client. */
export const anyone: AccessRule = { kind: 'known' };
/** The handler checks the permissions. */
export const checkedByHandler: AccessRule = { kind: 'handler' };
