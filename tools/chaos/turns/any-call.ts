// Sends any request of either protocol, by its name.
import { connect } from 'node:http2';
import { methodSchemas, type MethodSchema } from '@tidemark/grpc';
import { messageOf } from '@tidemark/harness';
import { handlers } from '../../../packages/server/kafka/src/requests/index.ts';
import { RawClient } from '../../../packages/server/kafka/test/raw-client.ts';

const nameOf = ({ path }: MethodSchema): string => path.slice(path.lastIndexOf('/') + 1);
export const METHODS = new Map(methodSchemas().map((method) => [nameOf(method), method]));
export const APIS = new Map([...handlers.values()].map(({ api }) => [api.name, api]));

/** Stands for the response if the whole call has failed. */
const failed = (message: string): object => ({ error: { message } });

export function grpcFrame(name: string, request: object): Buffer {
  const frame = Buffer.concat([Buffer.alloc(5), METHODS.get(name)!.requestSerialize(request)]);
  frame.writeUInt32BE(frame.length - 5, 1);
  return frame;
}

export const grpcHeaders = (name: string): Record<string, string> => ({
  ':method': 'POST',
  ':path': METHODS.get(name)!.path,
  'content-type': 'application/grpc',
});

/** Resolves with the first response. */
export function callGrpc(
  address: string,
  name: string,
  request: object,
  timeoutMs = 120_000,
): Promise<object> {
  const method = METHODS.get(name)!;
  const frame = grpcFrame(name, request);
  const session = connect(`http://${address}`, { maxSessionMemory: 100 });
  return new Promise<object>((resolve) => {
    const onError = (error: unknown): void => resolve(failed(messageOf(error)));
    const onHeaders = ({ 'grpc-message': text }: Record<string, unknown>): void => {
      if (typeof text === 'string' && text !== 'OK') onError(decodeURIComponent(text));
    };
    const stream = session.on('error', onError).request(grpcHeaders(name));
    stream.on('error', onError).on('response', onHeaders).on('trailers', onHeaders);
    stream.on('close', () => onError('no response')).setTimeout(timeoutMs, () => onError('no response'));
    const chunks: Buffer[] = [];
    let receivedBytes = 0;
    stream.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      receivedBytes += chunk.length;
      const end = 5 + Buffer.concat(chunks, 5).readUInt32BE(1);
      if (receivedBytes >= end) resolve(method.responseDeserialize(Buffer.concat(chunks).subarray(5, end)));
    });
    stream.write(frame);
    if (!method.requestStream) stream.end();
  }).finally(() => session.destroy());
}

export async function callKafka(address: string, name: string, request: object): Promise<object> {
  const api = APIS.get(name)!;
  const client = await RawClient.connect(Number(address.split(':')[1]));
  try {
    return (await client.call(api, api.versions[1], request)) as object;
  } catch (error) {
    return failed(messageOf(error));
  } finally {
    client.socket.destroy();
  }
}

/** Returns the first error in a response, at any depth. */
export function findError(response: unknown): string | undefined {
  if (typeof response !== 'object' || response === null || ArrayBuffer.isView(response)) return undefined;
  const { error, errorCode = 0 } = response as { error?: { message: string } | null; errorCode?: number };
  if (error != null) return error.message;
  if (errorCode !== 0) return `error ${errorCode}`;
  for (const value of Object.values(response)) {
    const found = findError(value);
    if (found !== undefined) return found;
  }
  return undefined;
}
