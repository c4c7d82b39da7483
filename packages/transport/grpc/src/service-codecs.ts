// Creates gRPC service definitions from a protobufjs root, with the same codecs as `@grpc/proto-loader`.
// proto-loader also builds a descriptor for every message, which is not needed here and takes half of a
// process's startup time. protobufjs compiles each codec when the first message of its type is processed.
import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import protobuf from 'protobufjs/light.js';

/** Must match the options for the generated types in `packages/transport/grpc/generate.js`. */
const conversion: protobuf.IConversionOptions = {
  longs: Number,
  enums: String,
  defaults: true,
  arrays: true,
  oneofs: true,
};

/** The fields of a message, for code that walks a schema. */
export interface MessageShape {
  readonly name: string;
  readonly fields: readonly {
    readonly name: string;
    readonly id: number;
    /** The name of a scalar type, an enum or a message. */
    readonly type: string;
    readonly kind: 'single' | 'list' | 'map';
    /** The scalar type of a map's keys. */
    readonly keyType?: string | undefined;
    /** The name of the oneof to which the field belongs. */
    readonly oneof: string | undefined;
    readonly message: MessageShape | undefined;
  }[];
}

export interface MethodSchema extends MethodDefinition<object, object> {
  readonly request: MessageShape;
  readonly response: MessageShape;
}

export class ServiceCodecs {
  readonly #root: protobuf.Root;
  readonly #methods = new Map<string, readonly [protobuf.Method, MethodDefinition<object, object>]>();

  /** `json` is the output of `Root.toJSON` in protobufjs. */
  constructor(json: string) {
    this.#root = protobuf.Root.fromJSON(JSON.parse(json) as protobuf.INamespace);
    this.#root.resolveAll();
  }

  /** `name` is fully qualified. Throws if the root does not contain the service. */
  service(name: string): ServiceDefinition {
    const service = this.#root.lookupService(name);
    return Object.fromEntries(
      service.methodsArray.map((method) => {
        const definition = methodOf(name, method);
        this.#methods.set(definition.path, [method, definition]);
        return [method.name, definition];
      }),
    );
  }

  /** The methods of the services that were created so far. Their messages must not be recursive. */
  schemas(): readonly MethodSchema[] {
    return Array.from(this.#methods.values(), ([method, definition]) => ({
      ...definition,
      request: shapeOf(method.resolvedRequestType!),
      response: shapeOf(method.resolvedResponseType!),
    }));
  }

  /**
   * Returns the fields of the request of the method at `path`. The method's service must already have been
   * created with `service`.
   */
  requestShape(path: string): MessageShape {
    return shapeOf(this.#methods.get(path)![0].resolvedRequestType!);
  }
}

function shapeOf(message: protobuf.Type): MessageShape {
  return {
    name: message.name,
    fields: message.fieldsArray.map((field) => {
      const { name, id, type, map, repeated, partOf, resolvedType } = field;
      return {
        name,
        id,
        type,
        kind: map ? 'map' : repeated ? 'list' : 'single',
        keyType: field instanceof protobuf.MapField ? field.keyType : undefined,
        oneof: partOf?.name,
        message: resolvedType instanceof protobuf.Type ? shapeOf(resolvedType) : undefined,
      };
    }),
  };
}

function methodOf(serviceName: string, method: protobuf.Method): MethodDefinition<object, object> {
  const request = codecOf(method.resolvedRequestType!);
  const response = codecOf(method.resolvedResponseType!);
  return {
    path: `/${serviceName}/${method.name}`,
    requestStream: method.requestStream === true,
    responseStream: method.responseStream === true,
    requestSerialize: request.serialize,
    requestDeserialize: isPublicPath(`/${serviceName}`)
      ? strictDecoder(method.resolvedRequestType!)
      : request.deserialize,
    responseSerialize: response.serialize,
    responseDeserialize: response.deserialize,
    originalName: `${method.name.charAt(0).toLowerCase()}${method.name.slice(1)}`,
  };
}

/** Tells whether a method belongs to the stable API. `path` is `/package.Service/Method`. */
export const isPublicPath = (path: string): boolean => path.startsWith('/tidemark.v1.');

/**
 * Returns a decoder that rejects unknown enum values and a oneof with several fields set. Otherwise a handler
 * would mistake the unknown value for a known one, or ignore the second field.
 */
function strictDecoder(type: protobuf.Type): (bytes: Buffer) => object {
  return (bytes) => {
    const message = type.decode(bytes);
    const problem = type.verify(message);
    if (problem !== null)
      throw new RangeError(`${problem}; generate the client from the protos of this broker`);
    return type.toObject(message, conversion);
  };
}

/** Stands for a message whose encoding is the concatenation of `parts`. */
export class EncodedMessage {
  readonly parts: readonly Buffer[];

  constructor(parts: readonly Buffer[]) {
    this.parts = parts;
  }
}

/** Whether an encoder also takes an `EncodedMessage`. Most handwritten ones do not. */
export const acceptsEncoded = (serialize: object): boolean => 'acceptsEncoded' in serialize;

/** Returns an encoder that also takes an `EncodedMessage`. */
export const acceptingEncoded = <Message extends object>(serialize: (value: Message) => Buffer) =>
  Object.assign(
    (value: Message | EncodedMessage): Buffer =>
      value instanceof EncodedMessage ? Buffer.concat(value.parts) : serialize(value),
    { acceptsEncoded: true },
  );

function codecOf(type: protobuf.Type): {
  readonly serialize: (value: object) => Buffer;
  readonly deserialize: (bytes: Buffer) => object;
} {
  return {
    serialize: acceptingEncoded((value) => type.encode(type.fromObject(value)).finish() as Buffer),
    deserialize: (bytes) => type.toObject(type.decode(bytes), conversion),
  };
}
