// Lets calls about single partitions share their requests. Each call keeps its own errors and retries, so a
// partition without a leader delays no other.
import { partitionName } from '@tidemark/core';
import type { Connection } from '../connection/transport.ts';
import type { TopicPartition } from './cluster-info.ts';
import type { LeaderRequest } from './leader-calls.ts';

/** Keeps encoding a request and handling its response within a short turn of the event loop. */
const MAX_MERGED_PARTITIONS = 500;

/** A request that is not sent yet. Both maps have the names of the partitions as keys. */
interface OpenRequest<T, A> {
  readonly targets: Map<string, T>;
  readonly results: Promise<ReadonlyMap<string, A>>;
  timeoutMs: number;
}

const nameOf = ({ topic, partition }: TopicPartition): string => partitionName(topic, partition);

/**
 * Returns a function like `send` that merges the requests which are made to one broker at the same moment.
 * The merged request has the longest of their timeouts.
 */
export function mergeRequests<T extends TopicPartition, A extends TopicPartition>(
  send: LeaderRequest<T, A>,
): LeaderRequest<T, A> {
  const open = new Map<Connection, OpenRequest<T, A>>();
  const begin = (channel: Connection): OpenRequest<T, A> => {
    const results = Promise.resolve().then(async () => {
      if (open.get(channel) === request) open.delete(channel);
      const response = await send(channel, [...request.targets.values()], request.timeoutMs);
      return new Map(response.results.map((each) => [nameOf(each), each]));
    });
    const request: OpenRequest<T, A> = { targets: new Map(), results, timeoutMs: 0 };
    open.set(channel, request);
    return request;
  };
  return async (channel, targets, timeoutMs) => {
    const names = targets.map(nameOf);
    const last = open.get(channel);
    // A response could not tell two questions about the same partition apart.
    const fits =
      last !== undefined &&
      last.targets.size + names.length <= MAX_MERGED_PARTITIONS &&
      !names.some((name) => last.targets.has(name));
    const request = fits ? last : begin(channel);
    for (const [at, name] of names.entries()) request.targets.set(name, targets[at]!);
    request.timeoutMs = Math.max(request.timeoutMs, timeoutMs);
    const results = await request.results;
    return { results: names.flatMap((name) => results.get(name) ?? []) };
  };
}
