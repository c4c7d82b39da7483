// The client's side of the protocol, for tests and the simulator: writes requests and reads responses.

import { WireReader, WireWriter } from '@tidemark/codec';
import type { Api } from './api.ts';
import { requestHeader, requestHeaderVersion, responseHeader, responseHeaderVersion } from './header.ts';

/** Returns the request with its length and header. Omitted fields get their defaults. */
export function encodeRequest<Request, Response>(
  api: Api<Request, Response>,
  header: { readonly apiVersion: number; readonly correlationId: number; readonly clientId: string },
  request: object,
): Buffer {
  const writer = new WireWriter();
  requestHeader.write(writer, requestHeaderVersion(api, header.apiVersion), { apiKey: api.key, ...header });
  api.request.write(writer, header.apiVersion, request);
  const length = Buffer.allocUnsafe(4);
  length.writeInt32BE(writer.length);
  return Buffer.concat([length, ...writer.finish()]);
}

/** Reads a response without its length. Throws `ProtocolError` if it is malformed. */
export function decodeResponse<Request, Response>(
  api: Api<Request, Response>,
  version: number,
  message: Buffer,
): { readonly correlationId: number; readonly response: unknown } {
  const reader = new WireReader(message);
  const { correlationId } = responseHeader.read(reader, responseHeaderVersion(api, version));
  return { correlationId, response: api.response.read(reader, version) };
}
