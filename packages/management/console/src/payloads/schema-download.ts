// Fetches a schema and its references from a registry with Confluent's API. Requests go only to the
// configured URL.

import * as z from 'zod';
import { DecodeError } from './decode-error.ts';

export interface RegistryAccess {
  readonly url: string;
  readonly username: string;
  readonly password: string;
}

const responseSchema = z.object({
  schema: z.string(),
  schemaType: z.string().default('AVRO'),
  references: z.array(z.object({ subject: z.string().regex(/[^.]/), version: z.int() })).nullish(),
});

/** This limit and MAX_REFERENCES apply to a schema together with all schemas that it references. */
const MAX_BYTES = 256 * 1024;
const MAX_REFERENCES = 50;

/**
 * Downloads a schema and the schemas that it references. In `texts`, each schema comes after its references.
 * Rejects with DecodeError.
 */
export async function downloadSchema(
  access: RegistryAccess,
  id: number,
  signal: AbortSignal,
): Promise<{ readonly type: string; readonly texts: readonly string[] }> {
  const texts: string[] = [];
  const referenced = new Set<string>();
  let leftBytes = MAX_BYTES;
  const visit = async (path: string, name: string): Promise<string> => {
    const body = await readLimited(await request(access, path, name, signal), leftBytes);
    leftBytes -= body.length;
    const { schema, schemaType, references } = responseSchema.parse(JSON.parse(body.toString()));
    for (const { subject, version } of references ?? []) {
      const next = `subjects/${encodeURIComponent(subject)}/versions/${version}`;
      if (referenced.has(next)) continue;
      if (referenced.add(next).size > MAX_REFERENCES)
        throw new DecodeError(`Schema ${id} has more than ${MAX_REFERENCES} references.`);
      await visit(next, `version ${version} of ${subject}`);
    }
    texts.push(schema);
    return schemaType;
  };
  try {
    return { type: await visit(`schemas/ids/${id}`, `schema ${id}`), texts };
  } catch (cause) {
    if (cause instanceof DecodeError) throw cause;
    // Shows only the error code, because the original message could reveal the registry's address or
    // response.
    const code = (cause as { cause?: { code?: string } }).cause?.code;
    const problem =
      cause instanceof TypeError
        ? `cannot be reached (${code ?? 'no response'})`
        : 'has sent an invalid response';
    throw new DecodeError(`The schema registry ${problem}. Check console.schema.registry.url.`, { cause });
  }
}

async function request(
  { url, username, password }: RegistryAccess,
  path: string,
  name: string,
  signal: AbortSignal,
): Promise<AsyncIterable<Uint8Array>> {
  const headers =
    username === ''
      ? {}
      : { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}` };
  const { status, body } = await fetch(`${url.replace(/\/$/, '')}/${path}`, {
    headers,
    signal,
    redirect: 'manual',
  });
  if (status === 200) return body!;
  await body?.cancel();
  if (status === 404) throw new DecodeError(`The schema registry has no ${name}.`);
  const setting = status === 401 || status === 403 ? 'username and its password' : 'url';
  throw new DecodeError(
    `The schema registry has responded with status ${status} for ${name}. Check console.schema.registry.${setting}.`,
  );
}

async function readLimited(body: AsyncIterable<Uint8Array>, maxBytes: number): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of body) {
    if ((sizeBytes += chunk.length) > maxBytes)
      throw new DecodeError(`The schema and its references have more than ${MAX_BYTES} bytes.`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
