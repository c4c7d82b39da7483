// The permissions that a request needs, with the operations and resources of Kafka's KafkaApis and
// ControllerApis. Every request declares its rule. A rule names the fields that it reads and writes, and
// compiles only if request and response have them with the right types.

import { CLUSTER_RESOURCE } from '@tidemark/controller';
import type { AclOperation, AclResourceType } from '@tidemark/core';
import type { ConfigResourceOutput } from '@tidemark/messages';
import type { ErrorField, FieldOf, ListField, ListItem, ResultsField } from '../message-fields.ts';

/** The resource that one item of a request refers to. */
export interface AccessItem<Result = unknown> {
  readonly type: AclResourceType;
  /**
   * Names of the resources, on each of which the operation must be allowed. The list is empty if the
   * requested resource does not exist; the handler then returns the error.
   */
  readonly names: readonly string[];
  /** The fields that identify the item in the response if it is denied. */
  readonly identity: { readonly [Key in keyof Result]?: Result[Key] | undefined };
  /** The name and the topic ID in the request. Empty if they are missing. */
  readonly given: { readonly name: string; readonly topicId?: string | undefined };
}

interface TopicFields {
  readonly topic?: string;
  readonly name?: string;
  readonly topicId?: string;
  readonly partition?: number;
}

type TopicItem = TopicFields & ({ readonly topic: string } | { readonly name: string });

/**
 * Returns the names of the topics that a request item refers to. An item can contain a name, an id or both,
 * which may refer to two different topics.
 */
export type TopicNameResolver = (item: TopicFields) => readonly string[];

interface Alternatives {
  /** A client that may perform this operation on the cluster is allowed all items of the request. */
  readonly orCluster?: AclOperation;
  /** An alternative operation: permission to perform it on an item's resource also allows the item. */
  readonly orOperation?: AclOperation;
}

/** Denied items never reach the handler. Their errors are inserted into the response at their positions. */
export interface PerItemAccessRule<Request, Response> extends Alternatives {
  readonly kind: 'items';
  readonly operation: AclOperation;
  /** The repeated fields of the request and of the response, whose items correspond to each other. */
  readonly request: FieldOf<Request, readonly unknown[]>;
  readonly response: ResultsField<Response>;
  readonly items: (
    request: Request,
    topicNames: TopicNameResolver,
  ) => readonly AccessItem<ListItem<Response>>[];
}

/**
 * A rule under which one denied item rejects the whole request. It is used where the items of the response
 * have no error field.
 */
export interface EveryItemRule<Request, Response> {
  readonly kind: 'everyItem';
  readonly operation: AclOperation;
  readonly items: (request: Request, topicNames: TopicNameResolver) => readonly AccessItem[];
  readonly error: ErrorField<Response>;
}

/** Requires the operation on the resource whose name is in a field of the request. */
export interface ResourceRule<Request, Response> {
  readonly kind: 'resource';
  readonly operation: AclOperation;
  readonly type: AclResourceType;
  readonly name: FieldOf<Request, string>;
  readonly error: ErrorField<Response>;
  /** The rule that applies instead of this one if the request leaves the resource name empty. */
  readonly ifUnnamed?: AccessRule<Request, Response>;
}

/** Requires `operation` on the cluster or `onTopic` on any topic. */
export interface ClusterOrTopicRule<Response> {
  readonly kind: 'clusterOrTopic';
  readonly operation: AclOperation;
  readonly onTopic: AclOperation;
  readonly error: ErrorField<Response>;
}

/** Removes the items that the client may not describe from the response. */
export interface FilterRule<Response> extends Pick<Alternatives, 'orCluster'> {
  readonly kind: 'filter';
  readonly type: AclResourceType;
  readonly response: ListField<Response>;
  readonly name: FieldOf<ListItem<Response>, string | undefined>;
}

export type AccessRule<Request, Response> =
  /** Allowed without authentication, and not subject to quotas. */
  | { readonly kind: 'open' }
  /** Allowed for every authenticated client. */
  | { readonly kind: 'known' }
  /** The handler checks the permissions itself, because the request names resources at several levels. */
  | { readonly kind: 'handler' }
  | { readonly kind: 'cluster'; readonly operation: AclOperation }
  | ClusterOrTopicRule<Response>
  | ResourceRule<Request, Response>
  | PerItemAccessRule<Request, Response>
  | EveryItemRule<Request, Response>
  | FilterRule<Response>
  | { readonly kind: 'all'; readonly rules: readonly AccessRule<Request, Response>[] };

/** Allowed for every authenticated client. */
export const allowAuthenticated = { kind: 'known' } as const;

/** The handler checks the permissions. */
export const checkedByHandler = { kind: 'handler' } as const;

/**
 * For a request whose handler serves only the PEER listener, and whose caller applies the client's quotas.
 */
export const onlyForBrokers = { kind: 'open' } as const;

/** Applies the rules in order. Each one sees only what the previous ones have permitted. */
export const allOf = <const Rules extends readonly unknown[]>(...rules: Rules) =>
  ({ kind: 'all', rules }) as const;

/** Requires the operation on the cluster. */
export const onCluster = (operation: AclOperation) => ({ kind: 'cluster', operation }) as const;

/** Requires the operation on the request's group. */
export const onGroup = (operation: AclOperation) =>
  ({ kind: 'resource', operation, type: 'group', name: 'groupId', error: 'error' }) as const;

/** Requires the operation on the request's transactional ID. */
export const onTransactionalId = (operation: AclOperation) =>
  ({
    kind: 'resource',
    operation,
    type: 'transactional-id',
    name: 'transactionalId',
    error: 'error',
  }) as const;

const topicsIn =
  <Field extends string>(field: Field) =>
  (request: Readonly<Record<Field, readonly TopicItem[]>>, topicNames: TopicNameResolver) =>
    request[field].map((item): AccessItem<TopicFields> => ({
      type: 'topic',
      names: topicNames(item),
      identity: { topic: item.topic, name: item.name, topicId: item.topicId, partition: item.partition },
      given: { name: item.topic ?? item.name ?? '', topicId: item.topicId },
    }));

/**
 * Requires the operation on the topic of each item in the list that `request` names. Errors for denied items
 * are returned in the `results` of the response.
 */
export const onTopics = <Field extends string>(
  request: Field,
  operation: AclOperation,
  or: Alternatives = {},
) => ({ kind: 'items', operation, request, response: 'results', items: topicsIn(request), ...or }) as const;

/** Like `onTopics`, but one denied topic rejects the whole request. */
export const onEveryTopic = <Field extends string>(request: Field, operation: AclOperation) =>
  ({ kind: 'everyItem', operation, items: topicsIn(request), error: 'error' }) as const;

const named = <Identity>(type: AclResourceType, name: string, identity: Identity) => ({
  type,
  names: [name],
  identity,
  given: { name },
});

/**
 * Requires the operation on each group in `groupIds`. Errors for denied groups are returned in the list that
 * `response` names.
 */
export const onGroups = <Field extends string>(response: Field, operation: AclOperation) =>
  ({
    kind: 'items',
    operation,
    request: 'groupIds',
    response,
    items: ({ groupIds }: { readonly groupIds: readonly string[] }) =>
      groupIds.map((groupId) => named('group', groupId, { groupId })),
  }) as const;

/**
 * Requires the operation on each ID in `transactionalIds`. Errors for denied IDs are returned in the list
 * that `response` names.
 */
export const onTransactionalIds = <Field extends string>(response: Field, operation: AclOperation) =>
  ({
    kind: 'items',
    operation,
    request: 'transactionalIds',
    response,
    items: ({ transactionalIds }: { readonly transactionalIds: readonly string[] }) =>
      transactionalIds.map((transactionalId) =>
        named('transactional-id', transactionalId, { transactionalId }),
      ),
  }) as const;

function configItem(resource: ConfigResourceOutput | null) {
  if (resource?.type === 'CONFIG_RESOURCE_TYPE_TOPIC') return named('topic', resource.name, { resource });
  if (resource?.type === 'CONFIG_RESOURCE_TYPE_GROUP') return named('group', resource.name, { resource });
  return named('cluster', CLUSTER_RESOURCE, { resource });
}

/**
 * Requires the operation on the topic or group of each item of `resources`, or on the cluster for the
 * configuration of brokers.
 */
export const onConfigs = <Resource>(
  operation: AclOperation,
  resourceOf: (item: Resource) => ConfigResourceOutput | null,
) =>
  ({
    kind: 'items',
    operation,
    request: 'resources',
    response: 'results',
    items: ({ resources }: { readonly resources: readonly Resource[] }) =>
      resources.map((item) => configItem(resourceOf(item))),
  }) as const;
