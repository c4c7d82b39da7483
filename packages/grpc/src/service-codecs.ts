// Creates gRPC service definitions from a protobufjs root, with the same codecs as `@grpc/proto-loader`. proto-loader also builds a
// descriptor for every message, which is not needed here and takes half of a process's startup time. protobufjs compiles each codec when
// the first message of its type is processed.
import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import protobuf from 'protobufjs/light.js';

/** Must match the options for the generated types in `packages/grpc/generate.js`. */
const conversion: protobuf.IConversionOptions = {
  longs: Number,
  enums: String,
  defaults: true,
  arrays: true,
  oneofs: true,
};

export class ServiceCodecs {
  readonly #root: protobuf.Root;

  /** `json` is the output of `Root.toJSON` in protobufjs. */
  constructor(json: string) {
    this.#root = protobuf.Root.fromJSON(JSON.parse(json) as protobuf.INamespace);
    this.#root.resolveAll();
  }

  /** `name` is fully qualified. Throws if the root does not contain the service. */
  service(name: string): ServiceDefinition {
    const service = this.#root.lookupService(name);
    return Object.fromEntries(service.methodsArray.map((method) => [method.name, methodOf(name, method)]));
  }
}

function methodOf(serviceName: string, method: protobuf.Method): MethodDefinition<object, object> {
  const request = codecOf(method.resolvedRequestType!);
  const response = codecOf(method.resolvedResponseType!);
  return {
    path: `/${serviceName}/${method.name}`,
    requestStream: method.requestStream === true,
    responseStream: method.responseStream === true,
    requestSerialize: request.serialize,
    requestDeserialize: request.deserialize,
    responseSerialize: response.serialize,
    responseDeserialize: response.deserialize,
    originalName: `${method.name.charAt(0).toLowerCase()}${method.name.slice(1)}`,
  };
}

function codecOf(type: protobuf.Type): {
  readonly serialize: (value: object) => Buffer;
  readonly deserialize: (bytes: Buffer) => object;
} {
  return {
    serialize: (value) => type.encode(type.fromObject(value)).finish() as Buffer,
    deserialize: (bytes) => type.toObject(type.decode(bytes), conversion),
  };
}
