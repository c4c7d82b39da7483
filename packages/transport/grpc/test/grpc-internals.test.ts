// One test for each internal of grpc-js that packages/transport/grpc/src/grpc-internals uses. If one fails
// after an upgrade of grpc-js, the module that it names has to be adapted.
import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  ServerInterceptingCall,
  status,
  type ChannelCredentials,
  type ClientDuplexStream,
  type ServerDuplexStream,
  type ServerInterceptor,
} from '@grpc/grpc-js';
import { expect } from 'chai';
import { Channel, healthService } from '@tidemark/grpc';
import { ConnectorCredentials } from '../src/grpc-internals/connector-credentials.ts';
import { asBuffer } from '../src/grpc-internals/copied-message.ts';
import { allowPreframedMessages, type FramingMessage } from '../src/grpc-internals/preframed-messages.ts';
import {
  baseCallOfHandler,
  baseCallOf,
  resetCall,
  type BaseCall,
} from '../src/grpc-internals/server-call.ts';
import { onServerSession, setHttp2Options, takeOverStreams } from '../src/grpc-internals/server-sessions.ts';
import { selfSigned } from './self-signed.ts';

type Call = ServerDuplexStream<Buffer, Buffer>;

const PATH = '/test.Internals/Exchange';
const same = (bytes: Buffer): Buffer => bytes;
const codec = {
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
};

describe('grpc-js internals', () => {
  let server: Server;
  let client: Client;

  /** Serves one method and opens a stream to it. */
  async function exchange(
    handler: (call: Call) => void,
    interceptors: ServerInterceptor[] = [],
    secured: ChannelCredentials = credentials.createInsecure(),
  ): Promise<ClientDuplexStream<Buffer, Buffer>> {
    server = new Server({ interceptors });
    const method = { path: PATH, requestStream: true, responseStream: true, ...codec };
    server.addService({ Exchange: method }, { Exchange: handler });
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      );
    });
    client = new Client(`127.0.0.1:${port}`, secured);
    const stream = client.makeBidiStreamRequest(PATH, same, same);
    // Closing the client cancels the stream.
    stream.on('error', () => undefined);
    return stream;
  }

  afterEach(() => {
    client.close();
    server.forceShutdown();
  });

  it('server-call.ts: the first interceptor can replace how a call reads its requests', async () => {
    const seen: string[] = [];
    let base: BaseCall | undefined;
    const interceptor: ServerInterceptor = (_method, intercepted) => {
      const call = baseCallOf(intercepted);
      base = call;
      const start = call.start.bind(call);
      call.start = (listener) => {
        call.startRead = () => void call.stream.resume();
        call.handleDataFrame = (data) => {
          seen.push(`${call.incomingEncoding} ${data.length} ${call.checkCancelled()}`);
          listener.onReceiveMessage(data.subarray(5));
        };
        call.handleEndEvent = () => listener.onReceiveHalfClose();
        start(listener);
      };
      return new ServerInterceptingCall(intercepted);
    };
    const stream = await exchange(
      (call) => call.on('data', (bytes: Buffer) => call.write(bytes)).on('end', () => call.end()),
      [interceptor],
    );
    stream.write(Buffer.from('abc'));
    const [response] = (await once(stream, 'data')) as [Buffer];
    expect(response.toString()).to.equal('abc');
    expect(seen).to.deep.equal(['identity 8 false']);
    expect(base?.stream.session?.socket.remoteAddress).to.equal('127.0.0.1');
    expect(typeof base?.stream.session?.destroy).to.equal('function');
    expect(typeof base?.sendStatus).to.equal('function');
    await once(stream.end(), 'end');
  });

  it('server-sessions.ts: a server has the options for HTTP/2', async () => {
    await exchange((call) => call.end());
    expect(() => setHttp2Options(server, {})).not.to.throw();
  });

  it('server-sessions.ts: a call is built at once when its stream is passed on, from the headers as they are then', async () => {
    let builtCount = 0;
    await exchange(
      (call) => call.write(Buffer.from(`${Number(call.getDeadline())}`)),
      [(_, call) => ((builtCount += 1), new ServerInterceptingCall(call))],
    );
    const buildCall = takeOverStreams(server);
    const counts: number[] = [];
    onServerSession(server, (session) =>
      session.on('stream', (stream, headers) => {
        delete headers['grpc-timeout'];
        const before = builtCount;
        buildCall(stream, headers);
        counts.push(builtCount - before);
      }),
    );
    const stream = client.makeBidiStreamRequest(PATH, same, same, { deadline: Date.now() + 86_400_000 });
    stream.on('error', () => undefined);
    expect(String(await once(stream, 'data'))).to.equal('Infinity');
    expect(new Set(counts)).to.deep.equal(new Set([1]));
  });

  it('server-call.ts: the HTTP/2 stream of a call can be reset, with or without interceptors', async () => {
    for (const interceptors of [
      [],
      [(_: unknown, call: Parameters<ServerInterceptor>[1]) => new ServerInterceptingCall(call)],
    ]) {
      const stream = await exchange((call) => resetCall(call), interceptors);
      stream.resume();
      const [error] = (await once(stream, 'error')) as [{ code: status }];
      expect(error.code).to.equal(status.RESOURCE_EXHAUSTED);
      client.close();
      server.forceShutdown();
    }
  });

  it('server-call.ts: the call of a handler leads to the call of the first interceptor', async () => {
    const calls: object[] = [];
    const interceptor: ServerInterceptor = (_method, intercepted) => {
      calls.push(baseCallOf(intercepted));
      return new ServerInterceptingCall(intercepted);
    };
    const stream = await exchange(
      (call) => {
        calls.push(baseCallOfHandler(call));
        call.end();
      },
      [interceptor],
    );
    await once(stream.resume(), 'end');
    expect(calls).to.have.length(2);
    expect(calls[1]).to.equal(calls[0]);
  });

  it('server-call.ts: a call writes one replaced frame at a time, and does not use it after the callback', async () => {
    const frame = Buffer.alloc(5 + 300_000);
    frame.writeUInt32BE(300_000, 1);
    const interceptor: ServerInterceptor = (_method, intercepted) => {
      baseCallOf(intercepted).serializeMessage = (message) => frame.fill(message as Buffer, 5);
      return new ServerInterceptingCall(intercepted);
    };
    const stream = await exchange(
      (call) => {
        for (const letter of 'abc') call.write(Buffer.from(letter));
        call.end();
      },
      [interceptor],
    );
    const responses = (await stream.toArray()) as Buffer[];
    expect(responses.map((response) => String.fromCharCode(...new Set(response)))).to.deep.equal([
      'a',
      'b',
      'c',
    ]);
  });

  it('copied-message.ts: a message is copied once, into the frame', async () => {
    const message = (text: string): Buffer =>
      asBuffer({
        length: text.length,
        byteLength: text.length,
        copy: (target, at = 0) => {
          target.set(Buffer.from(text), at);
          return text.length;
        },
      });
    const stream = await exchange((call) => {
      call.on('data', (bytes: Buffer) => call.write(message(`${bytes.toString()} and back`)));
    });
    stream.write(message('there'));
    const [response] = (await once(stream, 'data')) as [Buffer];
    expect(response.toString()).to.equal('there and back');
  });

  it('preframed-messages.ts: a request can provide its frame', async () => {
    await exchange((call) =>
      call.on('data', (bytes: Buffer) => call.write(bytes)).on('end', () => call.end()),
    );
    allowPreframedMessages(client);
    const stream = client.makeBidiStreamRequest(PATH, same, same);
    const frame = Buffer.concat([Buffer.from([0, 0, 0, 0, 3]), Buffer.from('own')]);
    const message: FramingMessage = { length: 3, byteLength: 3, copy: () => 0, frame: () => frame };
    stream.write(asBuffer(message));
    stream.end(Buffer.from('copied'));
    expect((await stream.toArray()).map(String)).to.deep.equal(['own', 'copied']);
  });

  it('connector-credentials.ts: a custom function secures each connection', async () => {
    const hosts: string[] = [];
    const secured = new ConnectorCredentials((socket: Socket, host) => {
      hosts.push(host);
      return Promise.resolve(socket);
    });
    const stream = await exchange((call) => call.end(), [], secured);
    stream.resume();
    await once(stream, 'end');
    expect(hosts).to.deep.equal(['127.0.0.1']);
  });
});

describe('the TLS credentials of grpc-js', () => {
  it('server-name.ts: a channel sends no IP address as the server name, but verifies the address', async () => {
    const { key, certificate } = selfSigned;
    const names: string[] = [];
    const secureServer = createSecureServer({
      key,
      cert: certificate,
      SNICallback: (name, done) => {
        names.push(name);
        done(null);
      },
    });
    secureServer.on('stream', (stream) =>
      stream.respond({ 'grpc-status': status.UNIMPLEMENTED }, { endStream: true }),
    );
    await once(secureServer.listen(0, '127.0.0.1'), 'listening');
    const verified: string[] = [];
    const checkServerIdentity = (host: string): undefined => void verified.push(host);
    const channel = new Channel(`127.0.0.1:${(secureServer.address() as AddressInfo).port}`, {
      credentials: credentials.createSsl(Buffer.from(certificate), null, null, { checkServerIdentity }),
    });
    await Promise.all([once(secureServer, 'stream'), channel.unary(healthService.Check, {}).catch(String)]);
    channel.close();
    secureServer.close();
    expect({ names, verified }).to.deep.equal({ names: [], verified: ['127.0.0.1'] });
  });
});
