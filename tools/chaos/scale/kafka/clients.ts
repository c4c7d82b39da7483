// Thousands of Kafka clients in a separate process with its own event loop. A message selects what they do
// next. The process responds when it is done.
import { setTimeout as pause } from 'node:timers/promises';
import { errorName } from '@tidemark/core';
import {
  apiVersions,
  fetch,
  findCoordinator,
  heartbeat,
  joinGroup,
  metadata,
  syncGroup,
} from '../../../../packages/server/kafka/src/generated/apis.ts';
import {
  assignmentOf,
  isLoading,
  subscriptionTo,
} from '../../../../packages/server/kafka/test/kafka-member.ts';
import { RawClient } from '../../../../packages/server/kafka/test/raw-client.ts';

export type Order =
  | { readonly do: 'connect'; readonly port: number; readonly count: number }
  /** The first `count` clients join a group each. They then send heartbeats. */
  | { readonly do: 'join'; readonly count: number }
  /** The last `count` clients read a partition each, and wait for records. */
  | { readonly do: 'fetch'; readonly count: number }
  | { readonly do: 'disconnect' };

export interface Done {
  /** Requests that failed since the previous message, and the last failure. */
  readonly failures: number;
  readonly lastFailure: string;
}

export const TOPIC = 'quiet';
export const PARTITIONS = 10;
/** Clients that connect at the same time. */
const PARALLEL = 500;
const HEARTBEAT_MS = 3_000;
const SESSION_MS = 45_000;
const FETCH_WAIT_MS = 500;

/** Clients that are not disconnected, in the order of their connection. */
const clients = new Set<RawClient>();
let topicId = '';
let failures = 0;
let lastFailure = '';

function failed(cause: unknown): void {
  failures += 1;
  lastFailure = String(cause);
}

/** Requests in flight may fail when their client disconnects. */
const failedOf =
  (client: RawClient) =>
  (cause: unknown): void => {
    if (clients.has(client)) failed(cause);
  };

function check(errorCode: number, what: string): void {
  if (errorCode !== 0) throw new Error(`${what}: ${errorName(errorCode)}`);
}

async function connect(port: number): Promise<void> {
  const client = await RawClient.connect(port);
  clients.add(client);
  const software = { clientSoftwareName: 'scale', clientSoftwareVersion: '1' };
  check((await client.call(apiVersions, 4, software)).errorCode, 'ApiVersions');
  const { topics } = await client.call(metadata, 12, {
    topics: [{ topicId: '', name: TOPIC }],
    allowAutoTopicCreation: false,
  });
  check(topics[0]!.errorCode, 'Metadata');
  topicId = topics[0]!.topicId;
}

async function join(client: RawClient, groupId: string): Promise<void> {
  let memberId = '';
  for (;;) {
    // The first request creates the topic of the coordinators.
    const { coordinators = [] } = await client.call(findCoordinator, 4, {
      keyType: 0,
      coordinatorKeys: [groupId],
    });
    if (isLoading(coordinators[0]!.errorCode)) {
      await pause(100);
      continue;
    }
    check(coordinators[0]!.errorCode, 'FindCoordinator');
    break;
  }
  for (;;) {
    const joined = await client.call(joinGroup, 9, {
      groupId,
      memberId,
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: 300_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: subscriptionTo(TOPIC) }],
    });
    memberId = joined.memberId;
    if (errorName(joined.errorCode) === 'MEMBER_ID_REQUIRED') continue;
    if (isLoading(joined.errorCode)) {
      await pause(100);
      continue;
    }
    check(joined.errorCode, 'JoinGroup');
    const { generationId = -1 } = joined;
    const member = { groupId, memberId, generationId };
    const synced = await client.call(syncGroup, 5, {
      ...member,
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: [{ memberId, assignment: assignmentOf(TOPIC, 0) }],
    });
    check(synced.errorCode, 'SyncGroup');
    void beat(client, member).catch(failedOf(client));
    return;
  }
}

async function beat(
  client: RawClient,
  member: { readonly groupId: string; readonly memberId: string; readonly generationId: number },
): Promise<void> {
  // Groups that joined together do not send their heartbeats together.
  let waitMs = Math.random() * HEARTBEAT_MS;
  for (;;) {
    await pause(waitMs);
    waitMs = HEARTBEAT_MS;
    if (!clients.has(client)) return;
    check((await client.call(heartbeat, 4, member)).errorCode, 'Heartbeat');
  }
}

/** Reads with a fetch session. The partition has no records, so each request waits. */
async function read(client: RawClient, partition: number, afterMs: number): Promise<void> {
  await pause(afterMs);
  const wait = { maxWaitMs: FETCH_WAIT_MS, minBytes: 1, maxBytes: 52_428_800, isolationLevel: 0 };
  const wanted = { partition, fetchOffset: 0, partitionMaxBytes: 1_048_576, replicaDirectoryId: '' };
  const unknown = { currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 };
  const partitions = [{ ...wanted, ...unknown, highWatermark: Number.MAX_SAFE_INTEGER }];
  const rest = { forgottenTopicsData: [], rackId: '' };
  const topics = [{ topic: TOPIC, topicId, partitions }];
  let sessionId = 0;
  for (let sessionEpoch = 0; clients.has(client); sessionEpoch++) {
    // Without a session, because the broker has too many, each request names the partition.
    const isFull = sessionId === 0;
    const response = await client.call(fetch, 17, {
      ...wait,
      ...rest,
      sessionId,
      sessionEpoch: isFull ? 0 : sessionEpoch,
      topics: isFull ? topics : [],
    });
    check(response.errorCode, 'Fetch');
    if (isFull) sessionEpoch = 0;
    ({ sessionId } = response);
  }
}

async function obey(order: Order): Promise<void> {
  switch (order.do) {
    case 'connect': {
      let left = order.count;
      const worker = async (): Promise<void> => {
        while (left-- > 0) await connect(order.port).catch(failed);
      };
      await Promise.all(Array.from({ length: PARALLEL }, worker));
      return;
    }
    case 'join':
      await Promise.all(
        [...clients].slice(0, order.count).map((client, at) => join(client, `group-${at}`).catch(failed)),
      );
      return;
    case 'fetch':
      for (const [at, client] of [...clients].slice(-order.count).entries()) {
        // The requests of independent consumers do not arrive at the same time.
        void read(client, at % PARTITIONS, (at / order.count) * FETCH_WAIT_MS).catch(failedOf(client));
      }
      return;
    case 'disconnect': {
      const all = [...clients];
      clients.clear();
      for (const { socket } of all) socket.destroy();
      await Promise.all(all.map(({ closed }) => closed));
    }
  }
}

if (process.send !== undefined) {
  process.on('disconnect', () => process.exit(0));
  process.on('message', (order: Order) => {
    void obey(order).then(() => {
      process.send!({ failures, lastFailure } satisfies Done);
      failures = 0;
    });
  });
}
