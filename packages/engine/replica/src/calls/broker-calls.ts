// Calls to the broker that leads a partition or coordinates a key. Calls to this broker skip the network.
//
// Contract: every call settles with the response of its broker, or with an error of `PeerRequests`. After
// REQUEST_TIMED_OUT the outcome is unknown. Calls are not repeated: use `retry`.

import { FieldReader, FieldWriter, MalformedRecord, type FieldCodec } from '@tidemark/codec';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import {
  failure,
  isFailure,
  coordinatorPartitionFor,
  partitionName,
  TidemarkError,
  type BrokerId,
  type Clock,
  type ErrorName,
  type Failure,
  type NodeId,
  type TopicName,
} from '@tidemark/core';
import type { PeerRequests } from '@tidemark/quorum';
import { withGrowingTimeouts } from './growing-timeouts.ts';

/** What a part of a broker needs to call other brokers. */
export interface CallContext {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly requests: Pick<PeerRequests, 'call' | 'serve'>;
  readonly image: () => MetadataImage;
}

/** One kind of request, with its encoding and its handler on this broker. */
export interface CallKind<Request, Response> {
  /** A number from `requestKinds`. */
  readonly kind: number;
  /**
   * How long to wait for another broker, in ms. A large request can get more time (`growing-timeouts.ts`).
   */
  readonly timeoutMs: number;
  readonly request: FieldCodec<Request>;
  readonly response: (request: Request) => FieldCodec<Response>;
  /** `timeoutMs`: how long the caller still waits. */
  readonly handle: (request: Request, timeoutMs: number) => Promise<Response | Failure>;
}

/** After these errors, the coordinator or its successor may accept the same request soon. */
export const RETRIABLE_AT_COORDINATOR: ReadonlySet<ErrorName> = new Set([
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
  'NETWORK_EXCEPTION',
  'REQUEST_TIMED_OUT',
  'THROTTLING_QUOTA_EXCEEDED',
  'UNSUPPORTED_VERSION',
]);

export class BrokerCalls<Request, Response> {
  readonly #image: () => MetadataImage;
  readonly call: (to: BrokerId, request: Request) => Promise<Response | Failure>;

  constructor({ image }: CallContext, call: BrokerCalls<Request, Response>['call']) {
    this.#image = image;
    this.call = call;
  }

  /**
   * Sends the request to the leader of a partition. Resolves with LEADER_NOT_AVAILABLE if the partition does
   * not exist or has no leader.
   */
  callLeader(
    topic: TopicImage | undefined,
    partition: number,
    request: Request,
  ): Promise<Response | Failure> {
    const leader = leaderOf(topic, partition);
    return isFailure(leader) ? Promise.resolve(leader) : this.call(leader, request);
  }

  /**
   * Calls the leader of the partition of the internal `topic` that contains `key`. COORDINATOR_NOT_AVAILABLE
   * if there is none.
   */
  callCoordinator(topic: TopicName, key: string, request: Request): Promise<Response | Failure> {
    const found = this.#image().topicByName(topic);
    const leader = leaderOf(found, coordinatorPartitionFor(key, found?.partitions.length ?? 1));
    if (!isFailure(leader)) return this.call(leader, request);
    return Promise.resolve(failure('COORDINATOR_NOT_AVAILABLE', leader.message));
  }
}

/** Serves a kind of request on this broker, and returns the means to send it. Each call is one message. */
export function brokerCalls<Request, Response>(
  context: CallContext,
  call: CallKind<Request, Response>,
): BrokerCalls<Request, Response> {
  const { self, clock, requests } = context;
  const { kind, timeoutMs, request: codec, response, handle } = call;
  requests.serve(kind, async (_from, body, { deadlineMs }) => {
    const request = decode(codec, body);
    if (isFailure(request)) throw TidemarkError.from(request);
    const result = await handle(request, Math.max(0, deadlineMs - clock.monotonicMs()));
    if (isFailure(result)) throw TidemarkError.from(result);
    return encode(response(request), result);
  });
  const peers = withGrowingTimeouts(requests, clock);
  const callSelf = async (request: Request) => handle(request, timeoutMs);
  return new BrokerCalls(context, (to, request) =>
    to === self ? callSelf(request) : callPeer(peers, call, to, request),
  );
}

/** Calls another broker. The caller need not serve this kind of request. */
export async function callPeer<Request, Response>(
  requests: Pick<PeerRequests, 'call'>,
  { kind, timeoutMs, request: codec, response }: Omit<CallKind<Request, Response>, 'handle'>,
  to: BrokerId,
  request: Request,
): Promise<Response | Failure> {
  const result = await requests.call(to as number as NodeId, kind, encode(codec, request), timeoutMs);
  return result.ok ? decode(response(request), result.body) : result;
}

/** LEADER_NOT_AVAILABLE if the partition does not exist or has no leader. */
export function leaderOf(topic: TopicImage | undefined, partition: number): BrokerId | Failure {
  if (topic === undefined) return failure('LEADER_NOT_AVAILABLE', 'the topic does not exist');
  const leader = topic.partitions[partition]?.leader ?? -1;
  if (leader >= 0) return leader as BrokerId;
  return failure('LEADER_NOT_AVAILABLE', `${partitionName(topic.name, partition)} has no leader`);
}

function encode<T>(codec: FieldCodec<T>, value: T): Uint8Array {
  const writer = new FieldWriter();
  codec.write(writer, value);
  return writer.handOver();
}

function decode<T>(codec: FieldCodec<T>, body: Uint8Array): T | Failure {
  try {
    return codec.read(new FieldReader(body));
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    return failure('CORRUPT_MESSAGE', `A message from another broker ${error.message}.`);
  }
}
