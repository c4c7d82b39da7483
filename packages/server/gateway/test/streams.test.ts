// How the streams of RecordService use their connection, without a cluster.
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import { connectCaller } from '../src/caller-connection.ts';
import { GatewayMemory, MEMORY_PER_STREAM_BYTES } from '../src/gateway-memory.ts';
import type { GatewayContext } from '../src/context.ts';

const caller = { principal: 'User:ann', host: '10.0.0.1', clientId: '' };

function contextOf(streams: number, hasPeer = true): GatewayContext {
  const access = { brokers: ['node1:9291'], transport: () => undefined as never };
  return {
    clock: undefined as never,
    gateway: {
      connect: hasPeer ? () => access : undefined,
      brokerCount: () => 1,
      memory: new GatewayMemory(streams * MEMORY_PER_STREAM_BYTES, ({ clientId }) => clientId || undefined),
    },
  };
}

describe('streams of RecordService', () => {
  it('are limited by record.streams.max.bytes', () => {
    const context = contextOf(2);
    const first = connectCaller(context, caller);
    connectCaller(context, caller);
    expect(() => connectCaller(context, caller))
      .to.throw(TidemarkError, /used up record\.streams\.max\.bytes \(1048576\).* another broker/)
      .with.property('retriable', true);
    first.release();
    connectCaller(context, caller);
  });

  it('of one namespace leave room for others', () => {
    const context = contextOf(4);
    const open = (namespace: string) => connectCaller(context, { ...caller, clientId: namespace });
    const [first] = [open('shop'), open('shop')];
    expect(() => open('shop')).to.throw('namespace shop has used up its share');
    first.release();
    for (const namespace of ['shop', 'bank', '']) open(namespace);
  });

  it('need a PEER listener', () => {
    expect(() => connectCaller(contextOf(1, false), caller)).to.throw(/add PEER:\/\//);
  });
});
