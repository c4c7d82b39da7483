// Requests to a node that has withdrawn because its disk hangs.

import { expect } from 'chai';
import { ANONYMOUS_CALLER, type BrokerContext } from '@tidemark/api';
import { NodeMemory } from '@tidemark/async';
import { WireReader } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import { TestMemory } from '../../../transport/grpc/test/test-memory.ts';
import { apiVersions } from '../src/requests/api-versions.ts';
import { findCoordinator } from '../src/requests/groups/find-coordinator.ts';
import { heartbeat } from '../src/requests/groups/heartbeat.ts';
import { offsetCommit } from '../src/requests/groups/offset-commit.ts';
import { handlers } from '../src/requests/index.ts';
import { metadata } from '../src/requests/metadata.ts';
import { produce } from '../src/requests/produce.ts';
import { Connection } from '../src/server/connection.ts';
import { FetchSessionCache } from '../src/server/fetch-session-cache.ts';
import { ShareSessionCache } from '../src/server/share-session-cache.ts';
import { TransactionLimits } from '../src/server/transaction-limits.ts';
import { encoded } from './raw-client.ts';

/** The body of the response on a new connection, or `closed`. */
function outcomeOf(request: Buffer): Promise<WireReader | 'closed'> {
  return new Promise((resolve, reject) => {
    const ignore = (): void => undefined;
    const context = {
      clock: { monotonicMs: () => 0 },
      memory: new NodeMemory({} as never, { heapBytes: Infinity, bufferBytes: Infinity }),
      metadata: { image: { partitionCount: 0, parts: { features: new Map() } } },
      disk: { isWithdrawn: true },
      scheduler: { mayStart: () => true },
    };
    new Connection({
      stream: {
        onData: (listener) => queueMicrotask(() => listener(request)),
        onClose: ignore,
        pause: ignore,
        resume: ignore,
        end: ignore,
        write: ([response]) => resolve(new WireReader(Buffer.concat(response!.parts).subarray(8))),
        destroy: () => resolve('closed'),
      },
      context: context as unknown as BrokerContext,
      handlers,
      received: new TestMemory(1_000_000),
      caller: ANONYMOUS_CALLER,
      sasl: undefined,
      maxRequestBytes: 1_000_000,
      heapBytes: 0,
      fetchSessions: new FetchSessionCache(0),
      shareSessions: new ShareSessionCache(),
      transactionLimits: new TransactionLimits(new ManualClock()),
      filterProduce: (response) => response,
      onDenied: ignore,
      onMalformed: (cause) => reject(new Error(cause)),
      onFatal: reject,
    });
  });
}

describe('a withdrawn node', () => {
  const { code } = errorTable.NOT_COORDINATOR;
  const member = { groupId: 'g', memberId: 'm' };

  it('notifies members of groups that it is not their coordinator', async () => {
    const versions = (await outcomeOf(encoded(apiVersions, 0, {}))) as WireReader;
    expect(apiVersions.response.read(versions, 0)).to.include({ errorCode: 0 });
    const beat = (await outcomeOf(encoded(heartbeat, 3, { ...member, generationId: 1 }))) as WireReader;
    expect(heartbeat.response.read(beat, 3)).to.include({ errorCode: code });
    const partition = {
      partitionIndex: 0,
      committedOffset: 1,
      committedLeaderEpoch: -1,
      committedMetadata: '',
    };
    const topics = [{ name: 't', topicId: '', partitions: [partition] }];
    const commit = (await outcomeOf(encoded(offsetCommit, 5, { ...member, topics }))) as WireReader;
    expect(offsetCommit.response.read(commit, 5)).to.nested.include({
      'topics[0].partitions[0].errorCode': code,
    });
  });

  it('closes the connection instead of responding with outdated metadata, or accepting records', async () => {
    const requests = [
      encoded(metadata, 6, { topics: [] }),
      encoded(findCoordinator, 2, { key: 'g' }),
      encoded(produce, 7, { acks: -1, topicData: [] }),
    ];
    for (const request of requests) expect(await outcomeOf(request)).to.equal('closed');
  });
});
