// How an API of the Kafka protocol is served: its handler translates the request to one of `api`, runs it,
// and translates the response back.

import type { BrokerContext, Caller, RequestDefinition } from '@tidemark/api';
import { errorTable, type ErrorName } from '@tidemark/core';
import type { ResponseError } from '@tidemark/messages';
import type { KnownGaps } from '../requests/known-gaps.ts';
import type { Api } from '../wire/api.ts';
import type { FetchSessionCache } from './fetch-session-cache.ts';
import type { KnownBrokers } from './known-brokers.ts';
import type { SaslSession } from './sasl.ts';
import type { SessionConnection, ShareSessionCache } from './share-session-cache.ts';

/** One request on a connection. */
export interface KafkaCall {
  readonly context: BrokerContext;
  readonly caller: Caller;
  readonly fetchSessions: FetchSessionCache;
  readonly shareSessions: ShareSessionCache;
  readonly connection: SessionConnection;
  readonly knownBrokers: KnownBrokers;
  readonly knownGaps: KnownGaps;
  /** Undefined if the listener has no SASL. */
  readonly sasl: SaslSession | undefined;
  /** The version of the request, which is also that of the response. */
  readonly version: number;
  /** Runs a request of `api` with this client's permissions and quotas. */
  readonly run: <Request, Response extends object>(
    definition: RequestDefinition<BrokerContext, Request, Response>,
    request: NoInfer<Request>,
  ) => Promise<Response>;
}

export interface Handler {
  readonly api: Api<unknown, unknown>;
  /** Returns the response or a promise of it. May throw. */
  handle(call: KafkaCall, request: unknown): unknown;
  /**
   * The response if the request fails as a whole, for example because the client may not alter the cluster.
   */
  errorResponse(request: unknown, error: ResponseError, version: number): unknown;
}

/** Declares the handler of an API. */
export function defineHandler<Request, Response>(
  api: Api<Request, Response>,
  handler: {
    handle(call: KafkaCall, request: Request): Promise<Response> | Response;
    errorResponse(request: Request, error: ResponseError, version: number): Response;
  },
): Handler {
  const served = {
    api,
    handle: handler.handle.bind(handler),
    errorResponse: handler.errorResponse.bind(handler),
  };
  return served as unknown as Handler;
}

/** The code of an error in a response of `api`, or 0. */
export const errorCode = (error: { readonly code?: number } | null | undefined): number => error?.code ?? 0;

/** Groups the partitions of a response by topic, in the order in which the topics first appear. */
export function groupByTopic<Item, Partition>(
  items: readonly Item[],
  topicOf: (item: Item) => string,
  partitionOf: (item: Item) => Partition,
): readonly { readonly topic: string; readonly first: Item; readonly partitions: readonly Partition[] }[] {
  const first = items[0];
  if (first === undefined) return [];
  const only = topicOf(first);
  if (items.every((item) => topicOf(item) === only))
    return [{ topic: only, first, partitions: items.map((item) => partitionOf(item)) }];
  const topics = new Map<string, { topic: string; first: Item; partitions: Partition[] }>();
  for (const item of items) {
    const topic = topicOf(item);
    const known = topics.get(topic);
    if (known === undefined) topics.set(topic, { topic, first: item, partitions: [partitionOf(item)] });
    else known.partitions.push(partitionOf(item));
  }
  return [...topics.values()];
}

/**
 * Like `errorCode`, but returns `instead` for errors that Kafka does not return in this place, and that
 * clients handle badly there.
 */
export function errorCodeReplacing(unexpected: readonly ErrorName[], instead: ErrorName): typeof errorCode {
  const codes: ReadonlySet<number> = new Set(unexpected.map((name) => errorTable[name].code));
  return (error) => {
    const code = errorCode(error);
    return codes.has(code) ? errorTable[instead].code : code;
  };
}
