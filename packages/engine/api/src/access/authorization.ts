// Checks the access rule of a request. Returns the permitted part of the request, and a function that
// completes the response: it inserts the errors of the denied items at their positions, or removes what the
// client may not see.

import { CLUSTER_RESOURCE } from '@tidemark/controller';
import { type AclOperation, type AclResourceType, type ErrorName, TidemarkError } from '@tidemark/core';
import { errorDetail, type ResponseError } from '@tidemark/messages';
import {
  errorResponse,
  fieldOf,
  listOf,
  resultsResponse,
  type ErrorField,
  type ListItem,
} from '../message-fields.ts';
import type {
  AccessRule,
  ClusterOrTopicRule,
  EveryItemRule,
  FilterRule,
  AccessItem,
  PerItemAccessRule,
  ResourceRule,
  TopicNameResolver,
} from './access-rule.ts';
import {
  authorizationErrorMessage,
  topicAuthorizationErrorMessage,
  withHint,
} from './authorization-messages.ts';
import type { Authorizer } from './authorizer.ts';
import type { Caller } from './caller.ts';

export const authorizationErrors: Readonly<Record<AclResourceType, ErrorName>> = {
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  'transactional-id': 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
};

interface Permitted<Request, Response> {
  /** The request without its denied items. */
  readonly request: Request;
  /** Completes the handler's response. */
  readonly complete: (response: Response) => Response;
}

/** Nothing of the request is permitted. */
interface Denied<Response> {
  readonly response: Response;
}

export type AuthorizationDecision<Request, Response> = Permitted<Request, Response> | Denied<Response>;

export interface AuthorizationOptions {
  readonly authorizer: Authorizer;
  readonly caller: Caller;
  readonly topicNames: TopicNameResolver;
  /** Called once for each request of which at least one item is denied. */
  readonly onDenied: () => void;
}

const unchanged = <Response>(response: Response): Response => response;
const permitted = <Request>(request: Request) => ({ request, complete: unchanged });

export class Authorization {
  readonly #parts: AuthorizationOptions;

  constructor(parts: AuthorizationOptions) {
    this.#parts = parts;
  }

  /** Throws CLUSTER_AUTHORIZATION_FAILED if the rule concerns the cluster and is not fulfilled. */
  check<Request, Response>(
    rule: AccessRule<Request, Response>,
    request: Request,
  ): AuthorizationDecision<Request, Response> {
    switch (rule.kind) {
      case 'open':
      case 'known':
      case 'handler':
        return permitted(request);
      case 'cluster':
        if (this.#onCluster(rule.operation)) return permitted(request);
        this.#parts.onDenied();
        throw new TidemarkError(
          authorizationErrors.cluster,
          this.#withHint(authorizationErrorMessage(this.#parts.caller, rule.operation, 'cluster')),
        );
      case 'clusterOrTopic':
        return this.#clusterOrTopic(rule, request);
      case 'resource':
        return this.#resource(rule, request);
      case 'items':
        return this.#items(rule, request);
      case 'everyItem':
        return this.#everyItem(rule, request);
      case 'filter':
        return this.#filter(rule, request);
      case 'all':
        return this.#all(rule.rules, request);
    }
  }

  #allows(operation: AclOperation, type: AclResourceType, name: string): boolean {
    return this.#parts.authorizer.allows(this.#parts.caller, operation, type, name);
  }

  #onCluster(operation: AclOperation): boolean {
    return this.#allows(operation, 'cluster', CLUSTER_RESOURCE);
  }

  #error(type: AclResourceType, message: string): ResponseError {
    return errorDetail(authorizationErrors[type], this.#withHint(message));
  }

  #withHint(message: string): string {
    return withHint(message, this.#parts.authorizer, this.#parts.caller);
  }

  #denied<Response>(field: ErrorField<Response>, error: ResponseError): Denied<Response> {
    this.#parts.onDenied();
    return { response: errorResponse(field, error) };
  }

  #clusterOrTopic<Request, Response>(
    { operation, onTopic, error }: ClusterOrTopicRule<Response>,
    request: Request,
  ): AuthorizationDecision<Request, Response> {
    const { authorizer, caller } = this.#parts;
    if (this.#onCluster(operation) || authorizer.allowsSome(caller, onTopic, 'topic'))
      return permitted(request);
    return this.#denied(error, this.#error('cluster', authorizationErrorMessage(caller, onTopic, 'topic')));
  }

  #resource<Request, Response>(
    rule: ResourceRule<Request, Response>,
    request: Request,
  ): AuthorizationDecision<Request, Response> {
    const { operation, type, ifUnnamed } = rule;
    const name = fieldOf<Request, string>(request, rule.name);
    if (name === '' && ifUnnamed !== undefined) return this.check(ifUnnamed, request);
    if (this.#allows(operation, type, name)) return permitted(request);
    const text = authorizationErrorMessage(this.#parts.caller, operation, type, name);
    return this.#denied(rule.error, this.#error(type, text));
  }

  #items<Request, Response>(
    rule: PerItemAccessRule<Request, Response>,
    request: Request,
  ): AuthorizationDecision<Request, Response> {
    if (rule.orCluster !== undefined && this.#onCluster(rule.orCluster)) return permitted(request);
    const denials = rule.items(request, this.#parts.topicNames).map((item) => {
      const error = this.#errorOf(item, rule.operation, rule.orOperation);
      return error && { ...item.identity, error };
    });
    if (!denials.some(isPresent)) return permitted(request);
    this.#parts.onDenied();
    if (denials.every(isPresent)) return { response: resultsResponse(rule.response, denials) };
    const all = fieldOf<Request, readonly unknown[]>(request, rule.request);
    return {
      request: { ...request, [rule.request]: all.filter((_, at) => denials[at] === undefined) },
      complete: (response) => {
        const results = listOf(response, rule.response);
        let next = 0;
        const merged = denials.map((denial) => denial ?? results[next++]);
        return { ...response, [rule.response]: merged.filter(isPresent) };
      },
    };
  }

  #everyItem<Request, Response>(
    rule: EveryItemRule<Request, Response>,
    request: Request,
  ): AuthorizationDecision<Request, Response> {
    const items = rule.items(request, this.#parts.topicNames);
    const error = items.map((item) => this.#errorOf(item, rule.operation)).find(isPresent);
    return error === undefined ? permitted(request) : this.#denied(rule.error, error);
  }

  #filter<Request, Response>(
    { type, response: field, name, orCluster }: FilterRule<Response>,
    request: Request,
  ): AuthorizationDecision<Request, Response> {
    if (orCluster !== undefined && this.#onCluster(orCluster)) return permitted(request);
    const isVisible = (item: ListItem<Response>): boolean =>
      this.#allows('describe', type, fieldOf<ListItem<Response>, string | undefined>(item, name) ?? '');
    return {
      request,
      complete: (response) => {
        const items = listOf(response, field);
        return items.length === 0 ? response : { ...response, [field]: items.filter(isVisible) };
      },
    };
  }

  #all<Request, Response>(
    rules: readonly AccessRule<Request, Response>[],
    request: Request,
  ): AuthorizationDecision<Request, Response> {
    let decision: Permitted<Request, Response> = permitted(request);
    for (const rule of rules) {
      const { complete } = decision;
      const next = this.check(rule, decision.request);
      if ('response' in next) return { response: complete(next.response) };
      decision = { request: next.request, complete: (response) => complete(next.complete(response)) };
    }
    return decision;
  }

  /** Returns undefined if the item is allowed. */
  #errorOf(
    { type, names, given }: Omit<AccessItem, 'identity'>,
    operation: AclOperation,
    orOperation?: AclOperation,
  ): ResponseError | undefined {
    const rejected = names.find(
      (name) =>
        !this.#allows(operation, type, name) &&
        (orOperation === undefined || !this.#allows(orOperation, type, name)),
    );
    if (rejected === undefined) return undefined;
    const { caller } = this.#parts;
    if (type !== 'topic')
      return this.#error(type, authorizationErrorMessage(caller, operation, type, rejected));
    const topic = { denied: rejected, given: given.name, topicId: given.topicId ?? '' };
    const isKnown = (name: string): boolean => this.#allows('describe', 'topic', name);
    return this.#error('topic', topicAuthorizationErrorMessage(caller, operation, topic, isKnown));
  }
}

const isPresent = <T>(value: T | undefined): value is T => value !== undefined;
