import { EventEmitter, once } from 'node:events';
import { Metadata } from '@grpc/grpc-js';
import { expect } from 'chai';
import { NodeMemory } from '@tidemark/async';
import { BufferPool } from '@tidemark/core';
import { Channel, defaultGrpcLimits, GrpcListener, logService, serverLogService } from '@tidemark/grpc';
import type { ProduceStreamRequestOutput } from '@tidemark/messages';
import { TestMemory } from '../../../transport/grpc/test/test-memory.ts';
import { GrpcStream, type StreamCall } from '../src/grpc/grpc-stream.ts';

/** A call that completes a write only when the test says so. */
class FakeCall extends EventEmitter {
  readonly metadata = new Metadata();
  readonly request = {};
  cancelled = false;
  readonly writableEnded = false;
  readonly flushes: (() => void)[] = [];
  readonly call = {
    stream: {},
    sendMessage: (_: unknown, flushed: () => void) => this.flushes.push(flushed),
  };
}

const context = {
  memory: new NodeMemory({} as never, { heapBytes: Infinity, bufferBytes: Infinity }),
} as never;

describe('GrpcStream', () => {
  it('waits until a message is flushed or the call ends', async () => {
    const call = new FakeCall();
    const stream = new GrpcStream(context, call as unknown as StreamCall);
    const taken = stream.sent({});
    call.flushes[0]!();
    await taken;
    // grpc-js drops the callback of a write if the call ends first.
    const dropped = stream.sent({});
    call.cancelled = true;
    stream.ended();
    await dropped;
    await stream.sent({});
    expect(call.flushes).to.have.length(2);
  });

  it('releases a borrowed message after its listener has returned', async () => {
    const pool = new BufferPool({ poison: true });
    const listener = new GrpcListener(defaultGrpcLimits, undefined, new TestMemory(1_000_000, pool));
    const channel = new Channel(`127.0.0.1:${await listener.listen('127.0.0.1', 0)}`);
    const batches = Buffer.alloc(100_000, 7);
    let wasIntact = false;
    const serve = (call: StreamCall): void => {
      const stream = new GrpcStream<ProduceStreamRequestOutput, never>(context, call, true);
      stream.onMessage(({ request }) => {
        wasIntact = batches.equals(request!.partitions[0]!.batches);
        stream.end();
      });
    };
    listener.serve([[serverLogService(), { ProduceStream: serve }]]);
    try {
      const call = channel.stream(logService.ProduceStream);
      call.write({ request: { partitions: [{ batches }] } });
      await once(call.resume(), 'end');
      expect([wasIntact, pool.usedCount]).to.deep.equal([true, 0]);
      expect(pool.idleBytes).to.be.above(batches.length);
    } finally {
      channel.close();
      await listener.close(0);
    }
  });
});
