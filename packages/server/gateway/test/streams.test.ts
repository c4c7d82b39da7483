// How the streams of RecordService use their connection, without a cluster.
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import { connectStream } from '../src/stream-connection.ts';
import { MEMORY_PER_STREAM_BYTES, streamSlots } from '../src/stream-slots.ts';
import type { GatewayContext } from '../src/context.ts';

const caller = { principal: 'User:ann', host: '10.0.0.1', clientId: '' };

function contextOf(streams: number, hasPeer = true): GatewayContext {
  const access = { brokers: ['node1:9291'], transport: () => undefined as never };
  return {
    clock: undefined as never,
    gateway: {
      connect: hasPeer ? () => access : undefined,
      brokerCount: () => 1,
      namespaceOf: ({ clientId }) => clientId || undefined,
      slots: streamSlots(streams * MEMORY_PER_STREAM_BYTES),
    },
  };
}

describe('streams of RecordService', () => {
  it('are limited by record.streams.max.bytes', () => {
    const context = contextOf(2);
    const first = connectStream(context, caller);
    connectStream(context, caller);
    expect(() => connectStream(context, caller))
      .to.throw(TidemarkError, /has 2 streams .* record\.streams\.max\.bytes .* another broker/)
      .with.property('retriable', true);
    first.release();
    connectStream(context, caller);
  });

  it('of one namespace leave room for others', () => {
    const context = contextOf(4);
    const open = (namespace: string) => connectStream(context, { ...caller, clientId: namespace });
    const [first] = [open('shop'), open('shop')];
    expect(() => open('shop')).to.throw('namespace shop has its share of the 4 streams');
    first.release();
    for (const namespace of ['shop', 'bank', '']) open(namespace);
  });

  it('need a PEER listener', () => {
    expect(() => connectStream(contextOf(1, false), caller)).to.throw(/add PEER:\/\//);
  });
});
