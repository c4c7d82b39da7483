// Implements grpc.reflection.v1.ServerReflection with the raw descriptors, so that generic clients
// (`buf curl`, Postman etc.) can call a listener without the .proto files. Each listener only lists its own
// services.

import {
  status,
  type ServiceDefinition,
  type UntypedServiceImplementation,
  type handleBidiStreamingCall,
} from '@grpc/grpc-js';
import { descriptorSet, reflectionService } from '../definitions.ts';
import type { ServerReflectionRequestOutput } from '../generated/grpc/reflection/v1/ServerReflectionRequest.ts';
import type { ServerReflectionResponse } from '../generated/grpc/reflection/v1/ServerReflectionResponse.ts';
import { directCallOf } from '../grpc-internals/server-call.ts';
import { withDecodeLimits, UndecodableRequest } from './decode-limits.ts';
import { DescriptorIndex, type DescriptorFile } from './descriptor-index.ts';

type ReflectionResponse = Omit<ServerReflectionResponse, 'validHost' | 'originalRequest'>;

const notFound = (message: string): ReflectionResponse => ({
  errorResponse: { errorCode: status.NOT_FOUND, errorMessage: message },
});

/**
 * Responds to one reflection request. `sent` contains the files that this stream has already sent, which are
 * not repeated.
 */
function handleReflectionRequest(
  index: DescriptorIndex,
  services: readonly string[],
  request: ServerReflectionRequestOutput,
  sent: Set<string>,
): ReflectionResponse {
  const files = (file: DescriptorFile | undefined, what: string): ReflectionResponse => {
    if (file === undefined) return notFound(`unknown ${what}`);
    const wanted = index.withDependencies(file).filter((each) => each === file || !sent.has(each.name));
    for (const each of wanted) sent.add(each.name);
    return { fileDescriptorResponse: { fileDescriptorProto: wanted.map((each) => each.bytes) } };
  };
  switch (request.messageRequest) {
    case 'listServices':
      return { listServicesResponse: { service: services.map((name) => ({ name })) } };
    case 'fileByFilename':
      return files(index.fileByName(request.fileByFilename ?? ''), `file ${request.fileByFilename ?? ''}`);
    case 'fileContainingSymbol':
      return files(
        index.fileBySymbol(request.fileContainingSymbol ?? ''),
        `symbol ${request.fileContainingSymbol ?? ''}`,
      );
    case 'allExtensionNumbersOfType':
      // The proto files do not define extensions, so every known message has none.
      return index.fileBySymbol(request.allExtensionNumbersOfType ?? '') === undefined
        ? notFound(`unknown type ${request.allExtensionNumbersOfType ?? ''}`)
        : {
            allExtensionNumbersResponse: {
              baseTypeName: request.allExtensionNumbersOfType ?? '',
              extensionNumber: [],
            },
          };
    case 'fileContainingExtension':
      return notFound('extensions are not supported');
    case undefined:
    default:
      return { errorResponse: { errorCode: status.INVALID_ARGUMENT, errorMessage: 'the request is empty' } };
  }
}

/** The reflection service under its earlier name v1alpha, which older clients use. */
function alphaDefinition(): ServiceDefinition {
  return Object.fromEntries(
    Object.entries(reflectionService as ServiceDefinition).map(([name, method]) => [
      name,
      { ...method, path: method.path.replace('grpc.reflection.v1.', 'grpc.reflection.v1alpha.') },
    ]),
  );
}

/** Returns the definitions and implementation for v1 and v1alpha. `services` is called for each request. */
export function reflectionHandlers(
  services: () => readonly string[],
): readonly (readonly [ServiceDefinition, UntypedServiceImplementation])[] {
  let index: DescriptorIndex | undefined;
  const serverReflectionInfo: handleBidiStreamingCall<
    ServerReflectionRequestOutput | UndecodableRequest,
    ServerReflectionResponse
  > = (call) => {
    // Parsed on first use, so that brokers without reflection clients do not pay for it.
    index ??= new DescriptorIndex(descriptorSet);
    const descriptors = index;
    const sent = new Set<string>();
    const direct = directCallOf(call);
    const { requests } = direct;
    requests.onMessage((message) => {
      const request = message as ServerReflectionRequestOutput | UndecodableRequest;
      requests.pause();
      if (request instanceof UndecodableRequest) {
        call.emit('error', { code: status.INVALID_ARGUMENT, details: request.reason });
        return;
      }
      const response = handleReflectionRequest(descriptors, services(), request, sent);
      direct.sendMessage({ validHost: request.host, originalRequest: request, ...response }, () =>
        requests.resume(),
      );
    }, false);
    requests.onHalfClose(() => call.end());
  };
  const implementation: UntypedServiceImplementation = { serverReflectionInfo };
  return [
    [withDecodeLimits(reflectionService), implementation],
    [withDecodeLimits(alphaDefinition()), implementation],
  ];
}
