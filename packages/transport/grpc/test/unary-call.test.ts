// Sends the same calls to a `GrpcListener` and to a plain grpc-js server, and compares their responses.

import { EventEmitter, once } from 'node:events';
import {
  connect,
  constants,
  type ClientHttp2Session,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { deflateSync, gzipSync } from 'node:zlib';
import { Metadata, Server, ServerCredentials, status } from '@grpc/grpc-js';
import { expect } from 'chai';
import {
  defaultGrpcLimits,
  GrpcListener,
  takeRequest,
  type GrpcLimits,
  type UnaryHandler,
  type UnaryServerCall,
} from '@tidemark/grpc';
import { baseCallOfHandler } from '../src/grpc-internals/server-call.ts';

const same = (bytes: Buffer): Buffer => bytes;
const service = {
  Call: {
    path: '/Test/Call',
    requestStream: false,
    responseStream: false,
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: (text: string) => Buffer.from(text),
    responseDeserialize: same,
  },
};

/** For these codes, grpc-js sends another `grpc-message`. */
const OTHER_TEXTS: readonly number[] = [status.OK, status.UNIMPLEMENTED];

function frame(message: string | Buffer, flag = 0): Buffer {
  const bytes = Buffer.concat([Buffer.of(flag, 0, 0, 0, 0), Buffer.from(message)]);
  bytes.writeUInt32BE(bytes.length - 5, 1);
  return bytes;
}

describe('unary calls', () => {
  const events = new EventEmitter();
  const Call: UnaryHandler<Buffer, string> = (call, respond) => {
    const text = String(takeRequest(call));
    const metadata = new Metadata();
    metadata.set('cause-bin', Buffer.of(0, 255));
    if (text === 'throw') throw new Error('a bug');
    else if (text === 'wait') events.emit('waiting', call, respond);
    else if (text === 'fail') respond({ code: status.NOT_FOUND, details: '100 % "ü"\n', metadata });
    else if (text === 'no response') respond(null);
    else respond(null, text + call.metadata.get('suffix').join());
  };
  let listener: GrpcListener;
  let session: ClientHttp2Session;

  async function start(limits: Partial<GrpcLimits> = {}): Promise<void> {
    listener = new GrpcListener({ ...defaultGrpcLimits, ...limits });
    const port = await listener.listen('127.0.0.1', 0);
    listener.serve([[service, { Call }]]);
    session = connect(`http://127.0.0.1:${port}`);
  }

  afterEach(async () => {
    session.destroy();
    await listener.close(0);
  });

  const open = (on: ClientHttp2Session, headers: OutgoingHttpHeaders = {}) =>
    on.request({ ':method': 'POST', ':path': '/Test/Call', 'content-type': 'application/grpc', ...headers });

  async function exchange(on: ClientHttp2Session, frames: readonly Buffer[], sent?: OutgoingHttpHeaders) {
    const stream = open(on, sent).end(Buffer.concat(frames));
    let trailers: IncomingHttpHeaders | undefined;
    stream.on('trailers', (received: IncomingHttpHeaders) => (trailers = received));
    const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders];
    const body = Buffer.concat((await stream.toArray()) as Buffer[]);
    const last = trailers ?? headers;
    const code = Number(last['grpc-status'] ?? headers[':status']);
    return {
      head: [headers[':status'], headers['content-type'], headers['grpc-accept-encoding']],
      body,
      hasTrailers: trailers !== undefined,
      code,
      message: OTHER_TEXTS.includes(code) ? '' : last['grpc-message'],
      cause: last['cause-bin'],
    };
  }

  const cases: Readonly<Record<string, readonly [code: number, Buffer[], OutgoingHttpHeaders?]>> = {
    'a request': [status.OK, [frame('a')], { 'grpc-timeout': '1H' }],
    'an empty request': [status.OK, [frame('')]],
    'a request in many frames': [status.OK, [frame('a'.repeat(300_000))]],
    'a repeated header': [status.OK, [frame('a')], { suffix: ['b', 'c'] }],
    gzip: [status.OK, [frame(gzipSync('a'), 1)], { 'grpc-encoding': 'gzip' }],
    deflate: [status.OK, [frame(deflateSync('a'), 1)], { 'grpc-encoding': 'deflate' }],
    'an unknown encoding': [status.UNIMPLEMENTED, [frame('a', 1)], { 'grpc-encoding': 'other' }],
    'no request': [status.UNIMPLEMENTED, []],
    'half a request': [status.UNIMPLEMENTED, [frame('abc').subarray(0, 6)]],
    'two requests': [status.UNIMPLEMENTED, [frame('a'), frame('b')]],
    'an error with trailers': [status.NOT_FOUND, [frame('fail')]],
    'a handler that throws': [status.UNKNOWN, [frame('throw')]],
    'a response that cannot be encoded': [status.INTERNAL, [frame('no response')]],
    'an expired deadline': [status.DEADLINE_EXCEEDED, [frame('wait')], { 'grpc-timeout': '2000u' }],
    'a malformed timeout': [status.INTERNAL, [frame('a')], { 'grpc-timeout': 'soon' }],
    'another content type': [415, [frame('a')], { 'content-type': 'text/plain' }],
  };

  for (const [name, [code, frames, headers]] of Object.entries(cases)) {
    it(`get the same response as from grpc-js for ${name}`, async () => {
      await start();
      const server = new Server();
      server.addService(service, { Call });
      const port = await new Promise<number>((resolve) =>
        server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, bound) => resolve(bound)),
      );
      const plain = connect(`http://127.0.0.1:${port}`);
      try {
        const response = await exchange(session, frames, headers);
        expect(response.code).to.equal(code);
        expect(response).to.deep.equal(await exchange(plain, frames, headers));
      } finally {
        plain.destroy();
        server.forceShutdown();
      }
    });
  }

  for (const name of ['grpc-timeout', 'grpc-encoding']) {
    it(`get a short status for a long and invalid ${name}`, async () => {
      await start();
      const stream = open(session, { [name]: 'x'.repeat(2_000) }).end(frame('a', 1));
      const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders];
      expect(headers['grpc-message']).to.include('xxx').and.have.length.below(1_000);
    });
  }

  const waiting = () => once(events, 'waiting') as Promise<[UnaryServerCall, Parameters<typeof Call>[1]]>;
  const endOf = (call: UnaryServerCall) => new Promise<void>((resolve) => call.once('cancelled', resolve));

  it('keep what a proxy has appended to a header that is not printable ASCII', async () => {
    await start();
    const { body } = await exchange(session, [frame('a')], { suffix: ['b\tc', '192.0.2.1'] });
    expect(body).to.deep.equal(frame('ab?c, 192.0.2.1'));
  });

  it('tell the handler when the client cancels, and ignore its response', async () => {
    await start();
    const stream = open(session).end(frame('wait'));
    const [call, respond] = await waiting();
    expect(call.cancelled).to.equal(false);
    stream.close(constants.NGHTTP2_CANCEL);
    await endOf(call);
    expect(call.cancelled).to.equal(true);
    respond(null, 'late');
    respond({ code: status.INTERNAL, details: 'late' });
  });

  it('are not kept in memory by their closed stream', async () => {
    await start();
    open(session).end(frame('wait')).resume();
    const [call, respond] = await waiting();
    const { stream } = baseCallOfHandler(call);
    respond(null, '');
    await once(stream, 'close');
    const listened = ['data', 'end', 'wantTrailers', 'close'].filter(
      (name) => stream.listenerCount(name) > 0,
    );
    expect([listened, Object.hasOwn(stream, 'push')]).to.deep.equal([[], false]);
  });

  it('keep their connection from being idle until they end', async () => {
    const maxIdleMs = 200;
    await start({ maxIdleMs });
    let isClosing = false;
    session.on('goaway', () => (isClosing = true));
    const { code } = await exchange(session, [frame('wait')], { 'grpc-timeout': `${2 * maxIdleMs}m` });
    expect([code, isClosing]).to.deep.equal([status.DEADLINE_EXCEEDED, false]);
    await once(session, 'close');
  });
});
