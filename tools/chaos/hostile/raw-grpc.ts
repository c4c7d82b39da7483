// gRPC calls on plain HTTP/2, so that attacks can send and withhold anything.
import { connect as connectHttp2, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { FROM, ignore, running, type Target } from './target.ts';

export function http2({ host }: Target, port: number): ClientHttp2Session {
  const session = connectHttp2(`http://${host}:${port}`, {
    createConnection: () => {
      const socket = connectTcp({ host, port, localAddress: FROM });
      socket.on('error', ignore);
      return socket;
    },
  });
  session.on('error', ignore);
  return session;
}

/** A new call throws once the broker has sent GOAWAY or closed the connection. */
export const isOpen = (session: ClientHttp2Session): boolean => !session.destroyed && !session.closed;

/** Opens a new session when the broker has closed the previous one, which is the expected reaction. */
export class Sessions {
  readonly #target: Target;
  readonly #port: number;
  #session: ClientHttp2Session | undefined;

  constructor(target: Target, port: number = target.port) {
    this.#target = target;
    this.#port = port;
  }

  get current(): ClientHttp2Session {
    const known = this.#session;
    if (known !== undefined && isOpen(known)) return known;
    this.#session = http2(this.#target, this.#port);
    return this.#session;
  }

  close(): void {
    this.#session?.destroy();
  }
}

export function call(
  session: ClientHttp2Session,
  path: string,
  headers: Record<string, string> = {},
): ClientHttp2Stream {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...headers,
  });
  stream.on('error', ignore);
  stream.resume();
  return stream;
}

export function frame(message: Buffer, flags = 0, declared = message.length): Buffer {
  const head = Buffer.alloc(5);
  head[0] = flags;
  head.writeUInt32BE(declared, 1);
  return Buffer.concat([head, message]);
}

export const closed = (stream: ClientHttp2Stream): Promise<void> =>
  new Promise((resolve) => {
    if (stream.closed || stream.destroyed) resolve();
    stream.once('close', () => resolve());
  });

/** Sends one message after another, with `parallel` calls at a time. */
export async function repeat(
  target: Target,
  untilMs: number,
  path: string,
  message: () => Buffer,
  options: { headers?: Record<string, string>; parallel?: number; port?: number } = {},
): Promise<void> {
  const { parallel = 8, port = target.port } = options;
  const sessions = new Sessions(target, port);
  const worker = async (): Promise<void> => {
    while (running(untilMs)) {
      const stream = call(sessions.current, path, options.headers ?? {});
      stream.end(message());
      await Promise.race([closed(stream), pause(2_000)]);
      await pause(1);
    }
  };
  await Promise.all(Array.from({ length: parallel }, worker));
  sessions.close();
}

export const serialized = <T>(method: { requestSerialize: (request: T) => Buffer }, request: T): Buffer =>
  frame(method.requestSerialize(request));
