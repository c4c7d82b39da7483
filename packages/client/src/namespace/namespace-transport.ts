// Implements the option `namespace`: adds the prefix to the names in requests, and removes it from those in
// responses. Items with names outside the namespace are left out of lists. The rest of the client works with
// short names, except where it writes one into bytes: in the headers of records, and in produce requests,
// which it encodes by hand.
import { localName, qualifiedName, TidemarkError, validateNamespaceName } from '@tidemark/core';
import { type CallDefinition, logService, type MessageShape, methodSchemas } from '@tidemark/grpc';
import type { Transport } from '../connection/transport.ts';
import { fieldRenamer, type Message, type Rename } from './name-fields.ts';

/**
 * Returns a copy of the message with its names converted, or undefined if the message refers to a name
 * outside the namespace.
 */
type MessageRenamer = (message: Message, rename: Rename) => Message | undefined;

/** Builds the renamer for a message type. Returns undefined if the type contains no names at any depth. */
function messageRenamer(shape: MessageShape): MessageRenamer | undefined {
  const fields = shape.fields.flatMap(({ name, kind, type, message }) => {
    const ofText = type === 'string' || type === 'bytes' ? fieldRenamer(shape.name, name) : undefined;
    const renamer = message === undefined ? ofText : messageRenamer(message);
    return renamer === undefined ? [] : [{ name, kind, renamer }];
  });
  if (fields.length === 0) return undefined;
  return (message, rename) => {
    const copy = { ...message };
    for (const { name, kind, renamer } of fields) {
      const value = message[name];
      if (value == null) continue;
      copy[name] =
        kind === 'list'
          ? (value as readonly never[]).flatMap((item) => renamer(item, rename, message) ?? [])
          : renamer(value as never, rename, message);
      if (copy[name] === undefined) return undefined;
    }
    return copy;
  };
}

/**
 * Wraps a transport so that its calls are scoped to the namespace. Throws INVALID_CONFIG if the namespace's
 * name is invalid.
 */
export function namespaceTransport(transport: Transport, namespace: string): Transport {
  const problem = typeof namespace === 'string' ? validateNamespaceName(namespace) : 'pass its name as text';
  if (problem !== undefined) throw new TidemarkError('INVALID_CONFIG', `namespace: ${problem}`);
  const add: Rename = (name) => qualifiedName(namespace, name);
  const remove: Rename = (name) => localName(namespace, name);
  const methods = new Map(
    methodSchemas().map((schema) => [
      schema.path,
      {
        schema,
        ofRequest: schema.path === logService.ProduceStream.path ? undefined : messageRenamer(schema.request),
        ofResponse: messageRenamer(schema.response),
      },
    ]),
  );

  function scoped<Request, Response>(
    method: CallDefinition<Request, Response>,
  ): CallDefinition<Request, Response> {
    const { schema, ofRequest, ofResponse } = methods.get(method.path)!;
    return {
      path: method.path,
      requestSerialize: (request) =>
        method.requestSerialize((ofRequest?.(request as Message, add) ?? request) as Request),
      responseDeserialize: (bytes) => {
        const received = schema.responseDeserialize(bytes) as Message;
        const response = ofResponse?.(received, remove) ?? received;
        // Some callers pass a custom deserializer that reshapes the response. Encode the renamed response
        // again, so that their deserializer can run.
        const isStandard = method.responseDeserialize === (schema.responseDeserialize as unknown);
        return isStandard
          ? (response as Response)
          : method.responseDeserialize(schema.responseSerialize(response));
      },
    };
  }

  return (address) => {
    const connection = transport(address);
    return {
      address,
      unary: (method, request, options) => connection.unary(scoped(method), request, options),
      stream: (method) => connection.stream(scoped(method)),
      ...(connection.probe && { probe: connection.probe.bind(connection) }),
      preconnect: () => connection.preconnect?.(),
      close: () => connection.close(),
    };
  };
}
