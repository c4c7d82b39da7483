// Messages between nodes as bytes on a connection: what the queue writes, the reader returns, however the
// data is split.
import { expect } from 'chai';
import fc from 'fast-check';
import { BufferPool, releaseBytes, retainBytes } from '@tidemark/core';
import { FrameQueue } from '../src/peer/frame-queue.ts';
import { HEARTBEAT_FRAME_LENGTH, FrameReader } from '../src/peer/frame-reader.ts';

const MAX_BYTES = 200_000;

interface Collected {
  readonly reader: FrameReader;
  readonly messages: Buffer[];
  readonly tooLong: number[];
  heldBytes: number;
}

function collect(): Collected {
  const collected: Collected = {
    messages: [],
    tooLong: [],
    heldBytes: 0,
    reader: new FrameReader({
      maxBytes: MAX_BYTES,
      memory: { buffers: new BufferPool({ poison: true }), limitBytes: Infinity },
      onMessage: (payload) => {
        retainBytes(payload);
        collected.messages.push(payload);
      },
      onHeld: (bytes) => (collected.heldBytes = bytes),
      onTooLong: (bytes) => collected.tooLong.push(bytes),
    }),
  };
  return collected;
}

function framed(...payloads: readonly Uint8Array[]): Buffer {
  const queue = new FrameQueue();
  for (const payload of payloads) queue.add([payload], true);
  return Buffer.concat(queue.take());
}

const beat = Buffer.alloc(4);
beat.writeUInt32BE(HEARTBEAT_FRAME_LENGTH);

describe('messages on a connection between nodes', () => {
  const sizes = fc.oneof(fc.integer({ min: 0, max: 40 }), fc.integer({ min: 0, max: 70_000 }));
  const sent = fc.record({ size: sizes, isOwned: fc.boolean(), isWritten: fc.boolean() });

  it('arrive unchanged and in order, however they are split', () => {
    fc.assert(
      fc.property(
        fc.array(sent, { maxLength: 30 }),
        fc.array(fc.integer({ min: 1, max: 70_000 })),
        (all, cuts) => {
          const queue = new FrameQueue();
          const expected: Buffer[] = [];
          const wire: Buffer[] = [];
          const take = (): void => {
            if (queue.isEmpty) return;
            wire.push(Buffer.concat(queue.take()), beat);
            queue.written();
          };
          for (const [at, { size, isOwned, isWritten }] of all.entries()) {
            const payload = Buffer.alloc(size, at + 1);
            expected.push(Buffer.from(payload));
            queue.add([payload], isOwned);
            // The sender may reuse its buffer unless it has handed it over.
            if (!isOwned) payload.fill(0);
            if (isWritten) take();
          }
          take();
          const { reader, messages } = collect();
          let rest: Buffer = Buffer.concat(wire);
          for (const cut of [...cuts, Infinity]) {
            reader.read(rest.subarray(0, cut));
            // A socket reuses its buffer.
            rest.subarray(0, cut).fill(0);
            rest = rest.subarray(cut);
          }
          expect(messages.length).to.equal(expected.length);
          expect(messages.every((each, at) => each.equals(expected[at]!))).to.equal(true);
        },
      ),
      { numRuns: 60 },
    );
  });

  it('are read into their own buffer if they are split, which counts until they are complete', () => {
    const collected = collect();
    const wire = framed(Buffer.alloc(100_000, 1));
    collected.reader.read(wire.subarray(0, 60_004));
    const target = collected.reader.target!;
    expect(collected.heldBytes).to.equal(target.buffer.byteLength).and.within(100_000, 120_000);
    collected.reader.read(Buffer.from(target.buffer, target.byteOffset, wire.copy(target, 0, 60_004)));
    expect(collected.heldBytes).to.equal(0);
    expect(collected.messages[0]!.buffer).to.equal(target.buffer);
    expect(collected.messages[0]!.equals(wire.subarray(4))).to.equal(true);
  });

  it('above the limit end the connection before memory is allocated', () => {
    const { reader, messages, tooLong } = collect();
    const wire = Buffer.concat([framed(Buffer.alloc(3)), framed(Buffer.alloc(MAX_BYTES + 1)), framed(beat)]);
    reader.read(wire);
    reader.read(framed(Buffer.alloc(3)));
    expect(tooLong).to.deep.equal([MAX_BYTES + 1]);
    expect(messages.length).to.equal(1);
  });

  it('are not received after `stop`, even if they are in the same chunk', () => {
    const received: Buffer[] = [];
    const reader: FrameReader = new FrameReader({
      maxBytes: MAX_BYTES,
      memory: { buffers: new BufferPool(), limitBytes: Infinity },
      onHeld: () => undefined,
      onTooLong: () => undefined,
      onMessage: (payload) => {
        received.push(payload);
        reader.stop();
      },
    });
    reader.read(framed(Buffer.alloc(3), Buffer.alloc(3)));
    expect(received.length).to.equal(1);
  });
});

describe('the queue to a node', () => {
  it('writes small messages as one part, and large ones without a copy', () => {
    const queue = new FrameQueue();
    const large = Buffer.alloc(10_000);
    for (let at = 0; at < 50; at++) queue.add([Buffer.alloc(100)], true);
    queue.add([large], true);
    queue.add([Buffer.alloc(100)], true);
    const parts = queue.take();
    expect(parts.map(({ length }) => length)).to.deep.equal([50 * 104 + 4, 10_000, 104]);
    expect(parts[1]).to.equal(large);
    expect(queue.isEmpty).to.equal(true);
  });

  it('retains pooled parts until they are written, and for ever if their connection ends during the write', () => {
    for (const end of ['written', 'clear'] as const) {
      const pool = new BufferPool();
      const queue = new FrameQueue();
      const part = pool.acquire(10_000);
      queue.add([part], true);
      releaseBytes(part);
      queue.take();
      expect(pool.usedCount).to.equal(1);
      queue[end]();
      expect([pool.usedCount, pool.idleBytes > 0]).to.deep.equal([0, end === 'written']);
    }
  });

  it('does not change parts that are still being written', () => {
    const queue = new FrameQueue();
    queue.add([Buffer.alloc(100, 1)], false);
    const [part] = queue.take();
    const before = Buffer.from(part!);
    queue.add([Buffer.alloc(100, 2)], false);
    queue.written();
    queue.add([Buffer.alloc(100, 3)], false);
    expect(before.equals(part!)).to.equal(true);
    expect(Buffer.concat(queue.take()).length).to.equal(208);
  });
});
