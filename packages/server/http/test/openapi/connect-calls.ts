// Describes the unary RPCs of `tidemark.v1` in Protobuf's JSON mapping, with the comments of their protos.

import { readdirSync, readFileSync } from 'node:fs';
import protobuf from 'protobufjs';
import { content, errorResponse, listOf, reference, type Schema, type Schemas } from './json-schema.ts';

const PROTOS = new URL('../../../../../proto/tidemark/v1/', import.meta.url);
const SCALARS: Schemas = {
  bool: { type: 'boolean' },
  bytes: { type: 'string', contentEncoding: 'base64' },
  double: { type: 'number' },
  int32: { type: 'integer', format: 'int32' },
  // A response has a string, and a request can have either.
  int64: { type: ['string', 'integer'], format: 'int64' },
  string: { type: 'string' },
};

const described = ({ comment }: { readonly comment: string | null }): Schema =>
  comment === null ? {} : { description: comment.replaceAll(/(?<!\n)\n(?![\n-])/g, ' ') };
/** The short paths have schemas with some of the same names. */
const nameOf = ({ fullName }: protobuf.ReflectionObject): string => fullName.slice(1);

export function connectCalls(): { readonly paths: object; readonly schemas: Schemas } {
  const root = new protobuf.Root();
  for (const file of readdirSync(PROTOS).sort()) {
    if (file.endsWith('.proto'))
      protobuf.parse(readFileSync(new URL(file, PROTOS), 'utf8'), root, { alternateCommentMode: true });
  }
  root.resolveAll();
  const schemas: Record<string, Schema> = {};

  function use(type: protobuf.Type | protobuf.Enum): Schema {
    schemas[nameOf(type)] ??=
      type instanceof protobuf.Enum
        ? { type: 'string', ...described(type), enum: Object.keys(type.values) }
        : {
            type: 'object',
            ...described(type),
            properties: Object.fromEntries(type.fieldsArray.map((field) => [field.name, fieldSchema(field)])),
            ...(type.name.endsWith('Request') && { additionalProperties: false }),
          };
    return reference(nameOf(type));
  }

  function fieldSchema(field: protobuf.Field): Schema {
    const value = field.resolvedType === null ? SCALARS[field.type] : use(field.resolvedType);
    if (value === undefined) throw new Error(`Add the type ${field.type} to SCALARS.`);
    if (field.map) return { type: 'object', additionalProperties: value, ...described(field) };
    return { ...(field.repeated ? listOf(value) : value), ...described(field) };
  }

  const operation = (service: protobuf.Service, method: protobuf.Method) => ({
    operationId: method.name,
    tags: [service.name],
    ...described(method),
    parameters: [{ $ref: '#/components/parameters/Timeout' }],
    requestBody: { required: true, ...content('application/json', use(method.resolvedRequestType!)) },
    responses: {
      200: {
        description: 'The call has succeeded. Items of the response can still have an `error`.',
        ...content('application/json', use(method.resolvedResponseType!)),
      },
      default: errorResponse("The call has failed as a whole, and `code` is gRPC's status."),
    },
  });

  const services = (root.lookup('tidemark.v1') as protobuf.Namespace).nestedArray.filter(
    (each) => each instanceof protobuf.Service,
  );
  const paths = services.flatMap((service) =>
    service.methodsArray
      .filter(({ requestStream, responseStream }) => !requestStream && !responseStream)
      .map((method) => [`/${nameOf(service)}/${method.name}`, { post: operation(service, method) }] as const),
  );
  return { paths: Object.fromEntries(paths), schemas };
}
