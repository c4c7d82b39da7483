// Opens many calls of any protocol, and reads their responses only when it is asked to.

import { connect as connectHttp2, type ClientHttp2Stream, type IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import type { MethodSchema } from '@tidemark/grpc';
import { decodeResponse, type Api } from '@tidemark/kafka';

export const ACCEPTED = 'accepted';
const WINDOW_BYTES = 1024 * 1024;

export interface OpenCalls {
  /** Resolves with `ACCEPTED` as soon as one call has succeeded, and otherwise with one of the errors. */
  readOutcome(): Promise<string>;
  close(): void;
}

/** Most loads repeat one large request, which is encoded only once. */
export function encodeEach<Bytes>(requests: readonly object[], encode: (request: object) => Bytes): Bytes[] {
  const encoded = new Map([...new Set(requests)].map((request) => [request, encode(request)]));
  return requests.map((request) => encoded.get(request)!);
}

/** The client announces a window of 0, so the node cannot send it any response. */
export async function openGrpcCalls(
  sockets: readonly Socket[],
  method: MethodSchema,
  requests: readonly object[],
): Promise<OpenCalls> {
  const sessions = sockets.map((socket) =>
    connectHttp2('http://node', { createConnection: () => socket, settings: { initialWindowSize: 0 } }).on(
      'error',
      ignore,
    ),
  );
  const outcomes: Promise<string>[] = [];
  const written = encodeEach(requests, method.requestSerialize).map((message, at) => {
    const frame = Buffer.concat([Buffer.alloc(5), message]);
    frame.writeUInt32BE(frame.length - 5, 1);
    const headers = { ':method': 'POST', ':path': method.path, 'content-type': 'application/grpc' };
    const stream = sessions[at % sessions.length]!.request(headers).on('error', ignore);
    outcomes.push(grpcOutcome(stream, method));
    return new Promise((resolve) => {
      stream.on('response', resolve).on('close', resolve).write(frame, resolve);
      if (!method.requestStream) stream.end();
    });
  });
  await Promise.all(written);
  await Promise.all(sessions.map((session) => new Promise((resolve) => session.ping(resolve))));
  return {
    readOutcome() {
      for (const session of sessions) {
        session.setLocalWindowSize(WINDOW_BYTES);
        session.settings({ initialWindowSize: WINDOW_BYTES });
      }
      return bestOf(outcomes);
    },
    close: () => sessions.forEach((session) => session.destroy()),
  };
}

async function grpcOutcome(stream: ClientHttp2Stream, method: MethodSchema): Promise<string> {
  let status = 'no response';
  const onHeaders = ({ 'grpc-message': text }: IncomingHttpHeaders): void => {
    if (text !== undefined) status = decodeURIComponent(String(text));
  };
  const message = await firstMessage(stream.on('response', onHeaders).on('trailers', onHeaders), 5);
  return message === undefined ? status : outcomeOf(method.responseDeserialize(message));
}

/** Sends one frame on each socket. */
export async function openKafkaCalls(
  sockets: readonly Socket[],
  api: Api<unknown, unknown>,
  frames: readonly Buffer[],
): Promise<OpenCalls> {
  await Promise.all(
    sockets.map((socket, at) => new Promise((resolve) => socket.write(frames[at]!, resolve))),
  );
  const outcome = async (socket: Socket): Promise<string> => {
    const message = await firstMessage(socket, 4);
    return message === undefined
      ? 'no response'
      : outcomeOf(decodeResponse(api, api.versions[1], message).response);
  };
  return {
    readOutcome: () => bestOf(sockets.map(outcome)),
    close: () => sockets.forEach((socket) => socket.destroy()),
  };
}

/** Returns a request of HTTP/1.1. `missingBytes` of its body are announced, but left out. */
export function http1Request(target: string, body?: string, headers = '', missingBytes = 0): string {
  const head = `${target} HTTP/1.1\r\nhost: localhost\r\n${headers}`;
  if (body === undefined) return `GET ${head}\r\n`;
  return `POST ${head}content-type: application/json\r\ncontent-length: ${body.length + missingBytes}\r\n\r\n${body}`;
}

/** Sends one text on each socket. A call is accepted if its status is 200, unless it has an error event. */
export async function openHttp1Calls(
  sockets: readonly Socket[],
  texts: readonly string[],
): Promise<OpenCalls> {
  await Promise.all(sockets.map((socket, at) => new Promise((resolve) => socket.write(texts[at]!, resolve))));
  const outcome = (socket: Socket): Promise<string> =>
    new Promise((resolve) => {
      if (socket.destroyed) resolve('no response');
      socket.on('close', () => resolve('no response'));
      socket.once('data', (bytes: Buffer) => {
        const text = bytes.toString('latin1', 0, 1_000);
        resolve(text.startsWith('HTTP/1.1 200') && !text.includes('event: error') ? ACCEPTED : text);
      });
    });
  return {
    readOutcome: () => bestOf(sockets.map(outcome)),
    close: () => sockets.forEach((socket) => socket.destroy()),
  };
}

/** In gRPC and in Kafka's protocol, the prefix of a message ends with its length. */
function firstMessage(stream: Readable, prefixBytes: number): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    let bytes = Buffer.alloc(0);
    const onEnd = (): void => resolve(undefined);
    if (stream.destroyed) onEnd();
    stream.on('end', onEnd).on('close', onEnd);
    stream.on('data', (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      const end = bytes.length < prefixBytes ? Infinity : prefixBytes + bytes.readUInt32BE(prefixBytes - 4);
      if (bytes.length >= end) resolve(bytes.subarray(prefixBytes, end));
    });
  });
}

function bestOf(outcomes: readonly Promise<string>[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const settled = outcomes.map(async (outcome) => (await outcome) === ACCEPTED && resolve(ACCEPTED));
    Promise.all(settled).then(() => resolve(outcomes[0]!), reject);
  });
}

/**
 * A response is accepted if it has no error of its own, and each of its lists has an accepted entry or none.
 */
export function outcomeOf(value: unknown): string {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return ACCEPTED;
  if (Array.isArray(value))
    return value.some((entry) => outcomeOf(entry) === ACCEPTED) ? ACCEPTED : outcomeOf(value[0]);
  for (const [name, field] of Object.entries(value)) {
    if (/^(error|\w*[eE]rrorCode)$/.test(name) && Boolean(field))
      return JSON.stringify([field, (value as { readonly errorMessage?: string }).errorMessage]);
    const outcome = outcomeOf(field);
    if (outcome !== ACCEPTED) return outcome;
  }
  return ACCEPTED;
}

export function ignore(): void {
  // The node may end any call of this test.
}
