// One connection on a socket that only the test fills.

import { once } from 'node:events';
import { Socket } from 'node:net';
import { expect } from 'chai';
import { ANONYMOUS_CALLER, type BrokerContext } from '@tidemark/api';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import { TestMemory } from '../../../transport/grpc/test/test-memory.ts';
import { handlers } from '../src/requests/index.ts';
import { Connection } from '../src/server/connection.ts';
import { FetchSessionCache } from '../src/server/fetch-session-cache.ts';
import { ShareSessionCache } from '../src/server/share-session-cache.ts';
import { SocketStream } from '../src/server/socket-stream.ts';
import { TransactionLimits } from '../src/server/transaction-limits.ts';
import { framed } from './raw-client.ts';

describe('a Kafka connection', () => {
  it('releases its memory once if it is closed because the memory is full', async () => {
    const received = new TestMemory(1_000);
    const socket = new Socket();
    const closed: string[] = [];
    new Connection({
      stream: new SocketStream(socket),
      handlers,
      received,
      caller: ANONYMOUS_CALLER,
      sasl: undefined,
      context: {
        clock: { monotonicMs: () => 0 },
        memory: received.node,
        metadata: { image: { partitionCount: 0 } },
      } as unknown as BrokerContext,
      maxRequestBytes: 1_000_000,
      heapBytes: 0,
      fetchSessions: new FetchSessionCache(0),
      shareSessions: new ShareSessionCache(),
      transactionLimits: new TransactionLimits(new ManualClock()),
      filterProduce: (response) => response,
      onDenied: () => undefined,
      onMalformed: (cause) => closed.push(cause),
      onFatal: (cause) => closed.push(String(cause)),
    });
    // The message is incomplete.
    socket.push(framed(Buffer.alloc(2_000), 500_000));
    await once(socket, 'close');
    expect(closed).to.have.length(1);
    expect(closed[0]).to.contain('client.buffer.max.bytes');
    expect(received.bufferBytes).to.equal(0);
  });
});
