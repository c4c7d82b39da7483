// What the parts of the scenario share: the calls to a node, and the state of a full cluster.
import { QUEUE, TOPIC } from '../../../test/integration/memory/filled-requests.ts';
import { setTimeout as sleep } from 'node:timers/promises';
import { callGrpc, findError } from './any-call.ts';
import type { ProbedCluster } from './probed-cluster.ts';

export const PARTITION_COUNT = 3_000;
export const GROUP_COUNT = 1_000;

export interface Trial {
  readonly nodes: ProbedCluster['nodes'];
  /** Reports the longest turn during `action`. The run fails if the result contains an error. */
  readonly measure: (label: string, action: () => Promise<unknown>) => Promise<void>;
  /** Sends a request to the last node. */
  readonly grpc: (name: string, request: object, timeoutMs?: number) => Promise<object>;
  readonly kafka: (name: string, request: object) => Promise<object>;
}

export const times = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));

/** Repeats a request on one node after the other until it succeeds, for example on its coordinator. */
export async function callAnyNode({ nodes }: Trial, name: string, request: object): Promise<object> {
  for (let attempt = 1; ; attempt++) {
    const response = await callGrpc(nodes[attempt % nodes.length]!.address, name, request);
    const error = findError(response);
    if (error === undefined) return response;
    if (attempt === 300) throw new Error(`${name} has failed: ${error}`);
    if (attempt % nodes.length === 0) await sleep(200);
  }
}

/**
 * Creates a topic with 3,000 partitions, a queue, and 1,000 groups with 100,000 offsets. Returns the topic's
 * ID.
 */
export async function fill(trial: Trial): Promise<string> {
  const topics = [{ name: TOPIC, partitionCount: PARTITION_COUNT, replicationFactor: trial.nodes.length }];
  const created = await callAnyNode(trial, 'CreateTopics', { topics, timeoutMs: 120_000 });
  await callAnyNode(trial, 'DeclareQueue', { queue: QUEUE });
  await callAnyNode(trial, 'FindCoordinator', { groupIds: ['g0'] });
  await callAnyNode(trial, 'FindTransactionCoordinators', { transactionalIds: ['t0'] });
  const offsets = times(100, (partition) => ({ topic: TOPIC, partition }));
  for (let from = 0; from < GROUP_COUNT; from += 10) {
    await Promise.all(
      times(10, (at) =>
        callAnyNode(trial, 'CommitOffsets', { groupId: `g${from + at}`, generationId: -1, offsets }),
      ),
    );
  }
  await trial.measure('creating the partitions, groups and offsets', () => Promise.resolve());
  return (created as { results: [{ topicId: string }] }).results[0].topicId;
}
