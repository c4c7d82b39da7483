// Reads and validates the input of a request.

import type { IncomingMessage } from 'node:http';
import * as z from 'zod';
import { HttpError } from '../errors.ts';

function validated<Schema extends z.ZodType>(schema: Schema, value: unknown): z.output<Schema> {
  const { success, data, error } = schema.safeParse(value);
  if (success) return data;
  const problems = error.issues
    .slice(0, 3)
    .map(({ path, message }) => (path.length === 0 ? message : `${path.join('.')}: ${message}`));
  throw new HttpError(400, 'INVALID_REQUEST', problems.join('; ').slice(0, 1_000));
}

/** Returns the size of the buffer into which `readBody` reads. */
export const bodyBytes = ({ headers }: IncomingMessage, maxBytes: number): number =>
  Math.min(maxBytes, Number(headers['content-length'] ?? Infinity));

/** Only JSON is accepted, which a form of another site cannot send. */
export async function readBody<Schema extends z.ZodType>(
  request: IncomingMessage,
  schema: Schema,
  maxBytes: number,
): Promise<z.output<Schema>> {
  if (request.headers['content-type']?.split(';')[0] !== 'application/json')
    throw new HttpError(
      415,
      'INVALID_REQUEST',
      'Send the body with the header Content-Type: application/json.',
    );
  // The chunks are copied, because each takes hundreds of bytes, even if it carries only one.
  const body = Buffer.alloc(bodyBytes(request, maxBytes));
  let sizeBytes = 0;
  // An oversized body is read to its end and discarded, so that the client is ready to receive the error
  // response.
  for await (const chunk of request as AsyncIterable<Buffer>)
    if ((sizeBytes += chunk.length) <= maxBytes) body.set(chunk, sizeBytes - chunk.length);
  if (sizeBytes > maxBytes)
    throw new HttpError(
      413,
      'MESSAGE_TOO_LARGE',
      `The request has ${sizeBytes} bytes, above the limit of ${maxBytes}. Use the command line.`,
    );
  try {
    return validated(schema, JSON.parse(body.toString('utf8', 0, sizeBytes)));
  } catch (error) {
    throw error instanceof SyntaxError
      ? new HttpError(400, 'INVALID_REQUEST', 'The body is not JSON.')
      : error;
  }
}

const describedInputs = new WeakMap<z.ZodObject, z.core.JSONSchema.BaseSchema>();

/** Converts each parameter to the type of its field. A list repeats its parameter. */
export function readQuery(parameters: URLSearchParams, schema: z.ZodObject): z.output<z.ZodObject> {
  if (!describedInputs.has(schema)) describedInputs.set(schema, z.toJSONSchema(schema, { io: 'input' }));
  const { properties = {} } = describedInputs.get(schema)!;
  const valueOf = (name: string): unknown => {
    const [field, text] = [properties[name], parameters.get(name)!];
    const type = typeof field === 'object' ? field.type : undefined;
    if (type === 'array') return parameters.getAll(name);
    if (type === 'boolean' && (text === 'true' || text === 'false')) return text === 'true';
    return (type === 'integer' || type === 'number') && text.trim() !== '' ? Number(text) : text;
  };
  return validated(
    schema,
    Object.fromEntries([...new Set(parameters.keys())].map((name) => [name, valueOf(name)])),
  );
}
