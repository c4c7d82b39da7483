// Checks the access rule of a request. Returns the permitted part of the request, and a function that completes the response: it inserts
// the errors of the denied items at their positions, or removes what the client may not see.

import { CLUSTER_RESOURCE } from '@tidemark/controller';
import { type AclOperation, type AclResourceType, type ErrorName, TidemarkError } from '@tidemark/core';
import { errorDetail, type WireError } from '@tidemark/messages';
import type { AccessRule, Item, ItemsRule, TopicNamesOf } from './access-rule.ts';
import type { Authorizer } from './authorizer.ts';
import type { Caller } from './caller.ts';
import { refusalText, topicRefusalText } from './refusal-text.ts';

const errors: Readonly<Record<AclResourceType, ErrorName>> = {
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  'transactional-id': 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
};

export interface Permitted {
  /** The request without its denied items. */
  readonly request: object;
  /** Completes the handler's response. Undefined if it is complete. */
  readonly complete?: (response: object) => object;
}

/** Nothing of the request is permitted. */
export interface Denied {
  readonly response: object;
}

export interface AuthorizationParts {
  readonly authorizer: Authorizer;
  readonly caller: Caller;
  readonly topicNames: TopicNamesOf;
  /** Called once for each request of which at least one item is denied. */
  readonly onDenied: () => void;
}

type Items = Readonly<Record<string, readonly never[] | undefined>>;

export class Authorization {
  readonly #parts: AuthorizationParts;

  constructor(parts: AuthorizationParts) {
    this.#parts = parts;
  }

  /** Throws CLUSTER_AUTHORIZATION_FAILED if the rule concerns the cluster and is not fulfilled. */
  check(rule: AccessRule, request: object): Permitted | Denied {
    switch (rule.kind) {
      case 'open':
      case 'known':
      case 'handler':
        return { request };
      case 'cluster':
        if (this.#onCluster(rule.operation)) return { request };
        this.#parts.onDenied();
        throw new TidemarkError(errors.cluster, refusalText(this.#parts.caller, rule.operation, 'cluster'));
      case 'clusterOrTopic':
        return this.#onClusterOrTopic(rule, request);
      case 'group':
        return this.#onGroup(rule.operation, request) ?? { request };
      case 'transactionalId':
        return this.#onTransactionalId(rule, request);
      case 'hidden':
        return { request, ...this.#visible(rule) };
      case 'items':
        return this.#items(rule, request);
    }
  }

  #allows(operation: AclOperation, type: AclResourceType, name: string): boolean {
    return this.#parts.authorizer.allows(this.#parts.caller, operation, type, name);
  }

  #onCluster(operation: AclOperation): boolean {
    return this.#allows(operation, 'cluster', CLUSTER_RESOURCE);
  }

  #onClusterOrTopic(
    { operation, onTopic }: Extract<AccessRule, { kind: 'clusterOrTopic' }>,
    request: object,
  ): Permitted | Denied {
    const { authorizer, caller } = this.#parts;
    if (this.#onCluster(operation) || authorizer.allowsSome(caller, onTopic, 'topic')) return { request };
    return this.#denied(errorDetail(errors.cluster, refusalText(caller, onTopic, 'topic')));
  }

  #denied(error: WireError): Denied {
    this.#parts.onDenied();
    return { response: { error } };
  }

  #onTransactionalId(
    { operation, group, without }: Extract<AccessRule, { kind: 'transactionalId' }>,
    request: object,
  ): Permitted | Denied {
    const { transactionalId } = request as { readonly transactionalId: string };
    if (transactionalId === '' && without !== undefined) return this.check(without, request);
    return (
      this.#onId(operation, transactionalId) ??
      (group === undefined ? undefined : this.#onGroup(group, request)) ?? { request }
    );
  }

  /** Returns undefined if the operation is allowed. */
  #onId(operation: AclOperation, transactionalId: string): Denied | undefined {
    const type = 'transactional-id';
    if (this.#allows(operation, type, transactionalId)) return undefined;
    const text = refusalText(this.#parts.caller, operation, type, transactionalId);
    return this.#denied(errorDetail(errors[type], text));
  }

  /** Returns undefined if the operation is allowed. */
  #onGroup(operation: AclOperation, request: object): Denied | undefined {
    const { groupId } = request as { readonly groupId: string };
    if (this.#allows(operation, 'group', groupId)) return undefined;
    return this.#denied(
      errorDetail(errors.group, refusalText(this.#parts.caller, operation, 'group', groupId)),
    );
  }

  #visible(rule: Extract<AccessRule, { kind: 'hidden' }>): Pick<Permitted, 'complete'> {
    const { response: field, type, nameOf, orCluster } = rule;
    if (orCluster !== undefined && this.#onCluster(orCluster)) return {};
    return {
      complete: (response) => {
        const items = (response as Items)[field];
        if (items === undefined) return response;
        return { ...response, [field]: items.filter((item) => this.#allows('describe', type, nameOf(item))) };
      },
    };
  }

  #items(rule: ItemsRule, request: object): Permitted | Denied {
    const { transactionalId = '' } = request as { readonly transactionalId?: string };
    const denied =
      (rule.transactionalId === undefined ? undefined : this.#onId(rule.transactionalId, transactionalId)) ??
      (rule.group === undefined ? undefined : this.#onGroup(rule.group, request));
    if (denied !== undefined) return denied;
    if (rule.orCluster !== undefined && this.#onCluster(rule.orCluster)) return { request };
    const all = (request as Items)[rule.request] ?? [];
    const items = all.map((item) => rule.item(item, this.#parts.topicNames));
    const refusals = items.map((item) => this.#refusalOf(item, rule));
    const first = refusals.find(isThere);
    if (first === undefined) return { request, ...(rule.whole === true ? this.#visibleTopics(rule) : {}) };
    if (rule.whole === true) return this.#denied(first);
    this.#parts.onDenied();
    const results = items.map(({ answer }, at) => ({ ...answer, error: refusals[at] }));
    if (refusals.every(isThere)) return { response: { [rule.response]: results } };
    return {
      request: { ...request, [rule.request]: all.filter((_, at) => refusals[at] === undefined) },
      complete: (response) => {
        const told: readonly object[] | undefined = (response as Items)[rule.response];
        let next = 0;
        const merged = results.map((result) => (result.error === undefined ? told?.[next++] : result));
        return { ...response, [rule.response]: merged.filter(isThere) };
      },
    };
  }

  /** Removes the topics that the client may not describe from a response that lists all topics. */
  #visibleTopics(rule: ItemsRule): Pick<Permitted, 'complete'> {
    const nameOf = (item: { topic: string }): string => item.topic;
    return this.#visible({ kind: 'hidden', response: rule.response, type: 'topic', nameOf });
  }

  /** Returns undefined if the item is allowed. */
  #refusalOf({ operation, type, names, given }: Item, { orOperation }: ItemsRule): WireError | undefined {
    const refused = names.find(
      (name) =>
        !this.#allows(operation, type, name) &&
        (orOperation === undefined || !this.#allows(orOperation, type, name)),
    );
    if (refused === undefined) return undefined;
    const { caller } = this.#parts;
    if (type !== 'topic') return errorDetail(errors[type], refusalText(caller, operation, type, refused));
    const topic = { denied: refused, given: given.name, topicId: given.topicId ?? '' };
    const isKnown = (name: string): boolean => this.#allows('describe', 'topic', name);
    return errorDetail(errors.topic, topicRefusalText(caller, operation, topic, isKnown));
  }
}

const isThere = <T>(value: T | undefined): value is T => value !== undefined;
