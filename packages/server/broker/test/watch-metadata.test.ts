import { EventEmitter } from 'node:events';
import { Metadata, status } from '@grpc/grpc-js';
import { expect } from 'chai';
import { NodeMemory } from '@tidemark/async';
import { MetadataImage } from '@tidemark/controller';
import { streams } from '@tidemark/api';
import { streamCallHandler } from '../src/grpc/grpc-stream.ts';

/** The parts of a call that the handler uses. */
class WatchCall extends EventEmitter {
  readonly request = { topics: [], allTopics: false };
  readonly metadata = new Metadata();
  cancelled = false;
  readonly writableEnded = false;
  readonly messages: unknown[] = [];
  readonly errors: { readonly code: status }[] = [];
  readonly call = {
    stream: {},
    sendMessage: (message: unknown, taken: () => void): void => {
      this.messages.push(message);
      taken();
    },
  };

  constructor() {
    super();
    this.on('error', (error: { readonly code: status }) => {
      this.errors.push(error);
      this.cancelled = true;
      this.emit('cancelled');
    });
  }
}

describe('WatchMetadata on a broker that loses contact with the controller', () => {
  it('ends existing and new watches, so that clients watch another broker', async () => {
    const listeners = new Set<() => void>();
    const replicas = {
      isCutOff: false,
      onCutOff: (listener: () => void) => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    };
    const outcomes: boolean[] = [];
    const context = {
      replicas,
      scheduler: { mayStart: () => true },
      memory: new NodeMemory({} as never, { heapBytes: Infinity, bufferBytes: Infinity }),
      closing: new AbortController().signal,
      metrics: {
        rpc: () => ({ streams: 0, observe: (_ms: number, failed: boolean) => outcomes.push(failed) }),
      },
      metadata: { image: MetadataImage.empty(), leader: undefined, onImage: () => () => undefined },
    };
    const watch = streamCallHandler(context as never, streams.watchMetadata as never) as unknown as (
      call: WatchCall,
    ) => void;
    const call = new WatchCall();
    watch(call);
    expect([call.messages.length, call.errors.length]).to.deep.equal([1, 0]);
    replicas.isCutOff = true;
    for (const listener of listeners) listener();
    expect(call.errors.map(({ code }) => code)).to.deep.equal([status.UNAVAILABLE]);
    expect(outcomes, 'the metrics count the failure').to.deep.equal([true]);
    await new Promise(setImmediate);
    expect(listeners.size, 'no listeners left').to.equal(0);
    const late = new WatchCall();
    watch(late);
    expect(late.messages).to.have.length(0);
    expect(late.errors.map(({ code }) => code)).to.deep.equal([status.UNAVAILABLE]);
  });
});
