// Two nodes on simulated time, with both ends of PeerService and handlers that the test finishes by hand.

import { EventEmitter } from 'node:events';
import { expect } from 'chai';
import { allowAuthenticated, type ApiCall, type Caller } from '@tidemark/api';
import { NodeMemory, WorkScheduler } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import { copied, clusterService, peerService, withDecodeLimits, type CallOptions } from '@tidemark/grpc';
import { SimClock } from '@tidemark/simulation';
import { RequestMetrics } from '../src/metrics/request-metrics.ts';
import { ForwardedCalls, type ForwardedCallStream } from '../src/network/forwarded-calls.ts';
import { PeerLinks, type PeerLinksOptions } from '../src/network/peer-links.ts';
import { RemoteConnection } from '../src/network/remote-connection.ts';
import type { LocalNode } from '../src/network/served-call.ts';

const KIB = 1024;
const ADDRESS = 'other:9093';
const ann: Caller = { principal: 'User:ann', host: '10.0.0.1', clientId: 'shop' };
const bob: Caller = { principal: 'User:bob', host: '10.0.0.2', clientId: '' };
const METADATA = clusterService.GetMetadata.path;
const HEARTBEAT = '/tidemark.internal.v1.GroupService/ConsumerGroupHeartbeat';
const FETCH = '/tidemark.internal.v1.LogService/ForwardFetch';
const unchanged = (bytes: Buffer): Buffer => bytes;

interface Started {
  readonly text: string;
  readonly call: ApiCall;
  readonly respond: (response: Buffer | Promise<Buffer>) => void;
}

class TwoNodes {
  readonly clock = new SimClock();
  readonly memory = new NodeMemory(this.clock, { heapBytes: 8192 * KIB, bufferBytes: 4096 * KIB });
  readonly callingScheduler = new WorkScheduler(this.clock);
  readonly started: Started[] = [];
  readonly streams: { readonly path: string; readonly events: EventEmitter; isOpen: boolean }[] = [];
  readonly messageCounts = { requests: 0, responses: 0 };
  readonly reconnected: string[] = [];
  isReading = true;
  readonly #serving: LocalNode;
  readonly #links: PeerLinks;
  #onImage: (image: object, previous: object) => void = () => undefined;

  constructor() {
    const { clock, memory } = this;
    const method = (path: string, codec: object = { requestDeserialize: unchanged }) => {
      const handle = (_context: unknown, request: Buffer, call: ApiCall) =>
        new Promise((respond) => void this.started.push({ text: request.toString(), call, respond }));
      const request = { name: path.split('/')[2], allow: allowAuthenticated, cost: () => 0, handle };
      return [path, { codec: { ...codec, path, responseSerialize: unchanged }, request }] as const;
    };
    const context = {
      clock,
      memory,
      scheduler: new WorkScheduler(clock),
      quotas: { isOff: true },
      metrics: new RequestMetrics(),
      log: { isLevelEnabled: () => false },
    };
    const methods = [method('/a/Echo'), method(HEARTBEAT), method(FETCH)];
    methods.push(method(METADATA, withDecodeLimits(clusterService)['GetMetadata']));
    this.#serving = { address: ADDRESS, context, methods: new Map(methods) } as unknown as LocalNode;
    this.#links = new PeerLinks({
      clock,
      scheduler: this.callingScheduler,
      metadata: { image: imageOf(false), onImage: (listener: never) => (this.#onImage = listener) },
      maxRequestBytes: 1024 * KIB,
      connect: () => ({ stream: ({ path }: { path: string }) => this.#open(path), close: () => undefined }),
      reconnect: (address: string) => this.reconnected.push(address),
    } as unknown as PeerLinksOptions);
  }

  connect(caller = ann): RemoteConnection {
    return new RemoteConnection(this.#serving, this.#links, caller, ADDRESS);
  }

  /** Resolves with the text of the response or the error. */
  call(text: string, { path = '/a/Echo', on = this.connect(), ...options }: Call = {}): Promise<string> {
    const method = { path, requestSerialize: unchanged, responseDeserialize: unchanged };
    return on.unary(method, Buffer.from(text), options).then(String, String);
  }

  /** Lets the messages travel, and responds to each call with its request. */
  async echo(): Promise<void> {
    await this.clock.advance(5);
    for (const { text, respond } of this.started.splice(0)) respond(Buffer.from(text));
    await this.clock.advance(5);
  }

  setFenced(isFenced: boolean): void {
    this.#onImage(imageOf(isFenced), imageOf(!isFenced));
  }

  bufferBytesOf({ principal }: Caller): number {
    return this.memory.owners.get(principal)?.sum().bufferBytes ?? 0;
  }

  #open(path: string): object {
    const { clock, messageCounts } = this;
    const codec = peerService.ForwardCalls;
    const opened = { path, events: new EventEmitter(), isOpen: true };
    this.streams.push(opened);
    let receive: (message: unknown) => void;
    const handler = new ForwardedCalls(this.#serving, {
      onMessage: (listener: never) => (receive = listener),
      onHalfClose: () => undefined,
      send: (message: never, taken: () => void) => {
        const wire = copied(codec.responseSerialize(message));
        messageCounts.responses += 1;
        if (!this.isReading) return;
        clock.setTimer(1, () => opened.events.emit('data', codec.responseDeserialize(wire)));
        clock.setTimer(1, taken);
      },
    } as unknown as ForwardedCallStream);
    return {
      on: (event: string, listener: () => void) => opened.events.on(event, listener),
      write: (message: never, taken: () => void) => {
        const wire = copied(codec.requestSerialize(message));
        messageCounts.requests += 1;
        clock.setTimer(1, () => receive(codec.requestDeserialize(wire)));
        clock.setTimer(1, taken);
      },
      cancel: () => {
        opened.isOpen = false;
        clock.setTimer(1, () => handler.close());
      },
    };
  }
}

type Call = CallOptions & { readonly path?: string; readonly on?: RemoteConnection };

function imageOf(fenced: boolean): object {
  const endpoints = [{ name: 'PEER', host: 'other', port: 9093 }];
  return { parts: { brokers: {} }, brokers: () => [{ fenced, endpoints }], hasImpairment: () => false };
}

describe('the unary calls to another node', () => {
  let nodes: TwoNodes;

  beforeEach(() => {
    nodes = new TwoNodes();
  });

  it('share one message in each direction, whatever their clients', async () => {
    const texts = Array.from({ length: 100 }, (_, at) => `${at}`);
    const calls = texts.map((text, at) => nodes.call(text, { on: nodes.connect(at % 2 ? bob : ann) }));
    await nodes.clock.advance(5);
    const callerOf = (text: string) => nodes.started.find((each) => each.text === text)!.call.caller;
    expect([callerOf('0'), callerOf('1')]).to.deep.equal([ann, bob]);
    await nodes.echo();
    expect(await Promise.all(calls)).to.deep.equal(texts);
    expect(nodes.messageCounts).to.deep.equal({ requests: 1, responses: 1 });
    expect(nodes.memory.owners.size).to.equal(0);
  });

  it('keep urgent calls, records and large requests apart from the others', async () => {
    const calls = [{}, { path: HEARTBEAT }, { path: FETCH }, {}].map((call) => nodes.call('small', call));
    calls.push(nodes.call('x'.repeat(100 * KIB)));
    await nodes.echo();
    expect((await Promise.all(calls)).map(({ length }) => length)).to.deep.equal([5, 5, 5, 5, 100 * KIB]);
    expect(nodes.streams.map(({ path, isOpen }) => `${path.split('/')[2]} ${isOpen}`)).to.deep.equal([
      'ForwardCalls true',
      'ForwardCalls true',
      'ForwardBulkCalls true',
      'ForwardBulkCalls false',
    ]);
  });

  it('fail alone if they are malformed, unknown, too large or rejected', async () => {
    const calls = [
      nodes.call('\u0012\u007f', { path: METADATA }),
      nodes.call('', { path: '/a/Unknown' }),
      nodes.call('x'.repeat(2048 * KIB)),
      nodes.call('rejected'),
      nodes.call('fine'),
    ];
    nodes.streams[1]!.events.emit('error', new TidemarkError('MESSAGE_TOO_LARGE'));
    await nodes.clock.advance(5);
    const { respond } = nodes.started.find(({ text }) => text === 'rejected')!;
    respond(Promise.reject(new TidemarkError('CLUSTER_AUTHORIZATION_FAILED', 'denied')));
    await nodes.echo();
    expect((await Promise.all(calls)).map((text) => text.split(': ')[1] ?? text)).to.deep.equal([
      'INVALID_REQUEST',
      'INVALID_REQUEST',
      'MESSAGE_TOO_LARGE',
      'CLUSTER_AUTHORIZATION_FAILED',
      'fine',
    ]);
  });

  it('end on the other node after an abort, a timeout or the end of their client', async () => {
    const [aborting, closing] = [new AbortController(), nodes.connect()];
    const calls = [{ signal: aborting.signal }, { timeoutMs: 10 }, { on: closing }].map((call) =>
      nodes.call('', call),
    );
    await nodes.clock.advance(5);
    aborting.abort(new Error('enough'));
    closing.close();
    await nodes.clock.advance(10);
    expect((await Promise.all(calls)).join()).to.match(/enough.*REQUEST_TIMED_OUT.*the client is closed/);
    expect(nodes.started.map(({ call }) => call.isClosed)).to.deep.equal([true, true, true]);
    await nodes.echo();
    expect(nodes.memory.owners.size).to.equal(0);
  });

  it('are not sent if they are cancelled in the same turn', async () => {
    const closing = nodes.connect();
    void nodes.call('', { on: closing });
    closing.close();
    await nodes.clock.advance(5);
    expect(nodes.messageCounts.requests).to.equal(0);
  });

  it('do not start if they have expired in the queue, although their timer is late', async () => {
    void nodes.call('first');
    void nodes.call('late', { timeoutMs: 100 });
    const monotonicMs = nodes.clock.monotonicMs.bind(nodes.clock);
    nodes.clock.monotonicMs = () => monotonicMs() + 200 * nodes.started.length;
    await nodes.clock.advance(5);
    expect(nodes.started.map(({ text }) => text)).to.deep.equal(['first']);
  });

  it('are charged to their client until the response is sent', async () => {
    nodes.isReading = false;
    const calls = [bob, ann, ann].map((caller) =>
      nodes.call('x'.repeat(20 * KIB), { on: nodes.connect(caller) }),
    );
    await nodes.clock.advance(5);
    expect([nodes.bufferBytesOf(bob), nodes.bufferBytesOf(ann)]).to.deep.equal([20 * KIB, 40 * KIB]);
    // The first response fills the window of the stream, and the last one does not fit into the memory.
    for (const { respond, call } of nodes.started.toSorted((one) => (one.call.caller.clientId ? 1 : -1))) {
      respond(Buffer.alloc(call.caller.clientId ? 3000 * KIB : 1024 * KIB));
      await nodes.clock.advance(5);
    }
    expect([nodes.bufferBytesOf(bob), nodes.bufferBytesOf(ann)]).to.deep.equal([0, 3000 * KIB]);
    await nodes.clock.settle(Promise.all(calls));
    await nodes.clock.advance(5);
    expect(nodes.memory.owners.size).to.equal(0);
  });

  it('take a turn each for their responses and their failures', async () => {
    const startedCount = (): number => nodes.callingScheduler.totals.startedCount;
    for (const text of 'abc') void nodes.call(text);
    await nodes.echo();
    expect(startedCount()).to.equal(3);
    for (const text of 'abc') void nodes.call(text);
    nodes.streams[0]!.events.emit('end');
    await nodes.clock.advance(5);
    // The end of the stream takes a turn, too.
    expect(startedCount()).to.equal(7);
  });

  it('fail with an unknown outcome when the stream breaks, and later ones open another', async () => {
    const lost = nodes.call('lost');
    await nodes.clock.advance(5);
    nodes.streams[0]!.events.emit('error', new TidemarkError('THROTTLING_QUOTA_EXCEEDED'));
    await nodes.clock.advance(5);
    expect(await lost).to.contain('NETWORK_EXCEPTION');
    const later = nodes.call('later');
    await nodes.echo();
    expect(await later).to.equal('later');
  });

  it('fail like the streams while their broker is fenced', async () => {
    const events: string[] = [];
    const stream = nodes.connect().stream(peerService.ForwardCalls);
    stream.on('error', (error) => events.push(String(error)));
    stream.on('end', () => events.push('end'));
    const pending = nodes.call('pending');
    await nodes.clock.advance(5);
    nodes.setFenced(true);
    nodes.streams[0]!.events.emit('end');
    expect(events).to.deep.equal([]);
    await nodes.clock.advance(5);
    events.push(await pending, await nodes.clock.settle(nodes.call('meanwhile')));
    expect(events.map((text) => text.endsWith('has fenced it'))).to.deep.equal([true, true, true]);
    expect(nodes.streams.map(({ isOpen }) => isOpen)).to.deep.equal([false, false]);
    expect(nodes.reconnected).to.deep.equal([ADDRESS]);
    nodes.setFenced(false);
    const later = nodes.call('later');
    await nodes.echo();
    expect(await later).to.equal('later');
  });
});
