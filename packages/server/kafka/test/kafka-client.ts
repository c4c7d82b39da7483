// A Kafka connection to a broker in this process, on which single requests can be sent in any version.

import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { ANONYMOUS_CALLER, type BrokerContext, type Caller } from '@tidemark/api';
import { RequestServer } from '@tidemark/broker';
import { WireReader } from '@tidemark/codec';
import { TestMemory } from '../../../transport/grpc/test/test-memory.ts';
import { TestBroker } from '../../broker/test/harness.ts';
import { handlers } from '../src/requests/index.ts';
import { Connection } from '../src/server/connection.ts';
import { FetchSessionCache } from '../src/server/fetch-session-cache.ts';
import { FrameDecoder } from '../src/server/frame-decoder.ts';
import { ShareSessionCache } from '../src/server/share-session-cache.ts';
import { SocketStream } from '../src/server/socket-stream.ts';
import { TransactionLimits } from '../src/server/transaction-limits.ts';
import type { Api } from '../src/wire/api.ts';
import { responseHeader, responseHeaderVersion } from '../src/wire/header.ts';
import { encoded } from './raw-client.ts';

const MAX_BYTES = 100 * 1024 * 1024;

/** Starts a broker and returns the context of its request handlers. */
export async function startWithContext(
  settings: Readonly<Record<string, string>> = {},
): Promise<{ readonly broker: TestBroker; readonly context: BrokerContext }> {
  const { serve } = RequestServer.prototype; // oxlint-disable-line typescript/unbound-method -- called with its object
  let context: BrokerContext | undefined;
  RequestServer.prototype.serve = function (this: RequestServer, ...rest) {
    context = this.context as unknown as BrokerContext;
    serve.apply(this, rest);
  };
  try {
    const broker = await TestBroker.start(settings);
    return { broker, context: context! };
  } finally {
    RequestServer.prototype.serve = serve;
  }
}

export class KafkaClient {
  readonly #server: Server | undefined;
  readonly #socket: Socket;
  readonly #frames = new FrameDecoder(MAX_BYTES);
  readonly #waiting: {
    readonly resolve: (message: Buffer) => void;
    readonly reject: (cause: Error) => void;
  }[] = [];
  /** Why the broker closed the connection. */
  #failure: unknown;

  private constructor(server: Server | undefined, socket: Socket) {
    this.#server = server;
    this.#socket = socket;
    socket.on('data', (chunk: Buffer) => {
      this.#frames.add(chunk);
      for (let next = this.#frames.next(); next !== undefined; next = this.#frames.next()) {
        this.#waiting.shift()!.resolve(next);
      }
    });
    socket.on('close', () => {
      const cause = new Error('the broker closed the connection', { cause: this.#failure });
      for (const { reject } of this.#waiting) reject(cause);
    });
  }

  static async connect(
    context: BrokerContext,
    caller: Caller = ANONYMOUS_CALLER,
    transactionLimits = new TransactionLimits(context.clock),
  ): Promise<KafkaClient> {
    const server = createServer();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
    const [accepted] = (await once(server, 'connection')) as [Socket];
    const client = new KafkaClient(server, socket);
    const onFailure = (cause: unknown): void => {
      client.#failure = cause;
    };
    new Connection({
      stream: new SocketStream(accepted),
      context,
      handlers,
      caller,
      maxRequestBytes: MAX_BYTES,
      heapBytes: 0,
      sasl: undefined,
      onDenied: () => undefined,
      onMalformed: onFailure,
      onFatal: onFailure,
      received: new TestMemory(MAX_BYTES),
      fetchSessions: new FetchSessionCache(1),
      shareSessions: new ShareSessionCache(),
      transactionLimits,
      filterProduce: (response) => response,
    });
    return client;
  }

  /** Connects to the KAFKA listener of another process. */
  static async connectToPort(port: number): Promise<KafkaClient> {
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    return new KafkaClient(undefined, socket);
  }

  /** Sends a request in a version and returns the response. Rejects if the broker closes the connection. */
  async send<Request, Response>(
    api: Api<Request, Response>,
    version: number,
    request: Partial<Request>,
  ): Promise<Response> {
    const responded = new Promise<Buffer>((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
    });
    this.#socket.write(encoded(api, version, request as never));
    const reader = new WireReader(await responded);
    reader.limitEntries({ max: Infinity, numberWeight: 1 });
    responseHeader.read(reader, responseHeaderVersion(api, version));
    return api.response.read(reader, version) as Response;
  }

  close(): void {
    this.#socket.destroy();
    this.#server?.close();
  }
}
