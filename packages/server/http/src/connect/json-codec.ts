// Converts between Protobuf's JSON mapping and its binary format.

import {
  createFileRegistry,
  fromBinary,
  fromJsonString,
  toBinary,
  toJsonString,
  type DescMethod,
} from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { decodeUtf8Strict } from '@tidemark/core';
import { descriptorSet } from '@tidemark/grpc';
import { invalidRequest } from '../errors.ts';

function publicMethods(): ReadonlyMap<string, DescMethod> {
  const set = fromBinary(FileDescriptorSetSchema, descriptorSet);
  set.file = set.file.filter((file) => file.package === 'tidemark.v1');
  const services = [...createFileRegistry(set).files].flatMap((file) => file.services);
  return new Map(
    services.flatMap(({ typeName, methods }) => methods.map((each) => [`/${typeName}/${each.name}`, each])),
  );
}

const METHODS = publicMethods();

/** Returns the encoded request of the RPC at `path`. Throws INVALID_REQUEST, also for an unknown field. */
export function requestFromJson(path: string, json: Buffer): Buffer {
  const { input } = METHODS.get(path)!;
  const text = decodeUtf8Strict(json);
  if (text === undefined) throw invalidRequest('the body is not valid UTF-8; send JSON');
  if (text === '') throw invalidRequest('the body is empty; send {} for a request without fields');
  try {
    const { buffer, byteOffset, length } = toBinary(input, fromJsonString(input, text));
    return Buffer.from(buffer, byteOffset, length);
  } catch (cause) {
    const fields = input.fields.map(({ jsonName }) => jsonName).join(', ');
    throw invalidRequest(
      `${(cause as Error).message}; the fields of ${input.name} are ${fields}, and bytes are written in Base64`,
    );
  }
}

/** Fields with their default value are included, so that a reader need not know the defaults. */
export function responseToJson(path: string, response: Buffer): string {
  const { output } = METHODS.get(path)!;
  return toJsonString(output, fromBinary(output, response), { alwaysEmitImplicit: true });
}
