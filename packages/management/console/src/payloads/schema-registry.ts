// Decodes payloads that begin with a zero byte and the ID of their schema.
//
// Contract: payloads and schemas are untrusted. No code is generated from them, all work is bounded, and a
// failure is the result of its payload.

import { setImmediate } from 'node:timers/promises';
import { Mutex } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import * as z from 'zod';
import { avroDecoder } from './avro-decoder.ts';
import { DecodeError } from './decode-error.ts';
import { JsonWriter, type Decoder } from './json-writer.ts';
import { parseProtoFiles } from './proto-schema.ts';
import { protobufDecoder } from './protobuf-decoder.ts';
import { downloadSchema, type RegistryAccess } from './schema-download.ts';
import { WireReader } from './wire-reader.ts';

export const formatSchema = z.enum(['Avro', 'Protobuf']);
export type Format = z.output<typeof formatSchema>;

export const decodedSchema = z.union([
  z.object({ json: z.string().describe('JSON text with exact numbers.'), isCut: z.boolean() }),
  z.object({ failure: z.string() }),
]);
type Decoded = z.output<typeof decodedSchema>;

const PREFIX_BYTES = 5;
const MAX_PAYLOAD_BYTES = 4 * 1024 * 1024;
const MAX_CACHED = 32;
const CACHE_MS = { schema: 600_000, failure: 5_000 };
const LOAD_TIMEOUT_MS = 5_000;
/** After this time, a request decodes no further payloads. */
const REQUEST_BUDGET_MS = 5_000;
/**
 * Limits the schemas that one request loads. In binary payloads of another format, arbitrary bytes are read
 * as the schema ID, so each payload can seem to need a different schema.
 */
const MAX_SCHEMAS_PER_REQUEST = 16;

export class SchemaRegistry {
  readonly #access: RegistryAccess;
  readonly #clock: Clock;
  /** Decoders by schema ID, format and principal. The least recently used entry comes first. */
  readonly #cache = new Map<string, { readonly decoder: Promise<Decoder>; expiresMs: number }>();
  /** Ensures that only one thread for parsing Protobuf schemas runs at a time. */
  readonly #parser = new Mutex();

  constructor(
    config: { get(name: `console.schema.registry.${keyof RegistryAccess}`): string },
    clock: Clock,
  ) {
    this.#clock = clock;
    this.#access = {
      url: config.get('console.schema.registry.url'),
      username: config.get('console.schema.registry.username'),
      password: config.get('console.schema.registry.password'),
    };
  }

  get formats(): readonly Format[] {
    return this.#access.url === '' ? [] : formatSchema.options;
  }

  /**
   * Returns a function that decodes the payloads of one request. Call it sequentially. `maxLength` limits the
   * characters of each result.
   */
  decoderFor(
    principal: string,
    maxLength: number,
  ): (payload: Uint8Array, format: Format) => Promise<Decoded> {
    const deadlineMs = this.#clock.monotonicMs() + REQUEST_BUDGET_MS;
    const ids = new Set<number>();
    return async (payload, format) => {
      // Yields to the event loop before each payload, so that the broker's more urgent work can run.
      await setImmediate();
      try {
        if (this.formats.length === 0)
          throw new DecodeError('No schema registry is configured. Set console.schema.registry.url.');
        const input = new WireReader(payload);
        const id = readSchemaId(input);
        if (!ids.has(id) && ids.size >= MAX_SCHEMAS_PER_REQUEST)
          throw new DecodeError(
            `This page has more than ${MAX_SCHEMAS_PER_REQUEST} schemas. Open the record.`,
          );
        if (this.#clock.monotonicMs() >= deadlineMs)
          throw new DecodeError(
            `Decoding this page took more than ${REQUEST_BUDGET_MS} ms. Open the record.`,
          );
        ids.add(id);
        return JsonWriter.run(await this.#cached(principal, id, format), input, maxLength);
      } catch (error) {
        if (error instanceof DecodeError) return { failure: error.message };
        throw error;
      }
    };
  }

  async #cached(principal: string, id: number, format: Format): Promise<Decoder> {
    const key = `${id} ${format} ${principal}`;
    const nowMs = this.#clock.monotonicMs();
    const known = this.#cache.get(key);
    const entry =
      known && known.expiresMs > nowMs
        ? known
        : { decoder: this.#load(id, format), expiresMs: nowMs + CACHE_MS.schema };
    this.#cache.delete(key);
    this.#cache.set(key, entry);
    if (this.#cache.size > MAX_CACHED) this.#cache.delete(this.#cache.keys().next().value!);
    try {
      return await entry.decoder;
    } catch (error) {
      entry.expiresMs = Math.min(entry.expiresMs, this.#clock.monotonicMs() + CACHE_MS.failure);
      throw error;
    }
  }

  async #load(id: number, format: Format): Promise<Decoder> {
    const timeout = new AbortController();
    const { signal } = timeout;
    const timer = this.#clock.setTimer(LOAD_TIMEOUT_MS, () =>
      timeout.abort(
        new DecodeError(
          `Loading schema ${id} took more than ${LOAD_TIMEOUT_MS} ms. Check the schema registry.`,
        ),
      ),
    );
    try {
      const { type, texts } = await downloadSchema(this.#access, id, signal);
      if (type !== format.toUpperCase())
        throw new DecodeError(`Schema ${id} has the type ${type}, not ${format}.`);
      if (format === 'Avro') return avroDecoder(texts);
      return protobufDecoder(await this.#parser.run(() => parseProtoFiles(texts, signal)));
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    } finally {
      timer.cancel();
    }
  }
}

function readSchemaId(input: WireReader): number {
  const sizeBytes = input.remainingBytes;
  if (sizeBytes > MAX_PAYLOAD_BYTES)
    throw new DecodeError(
      `The payload has ${sizeBytes} bytes, above the limit of ${MAX_PAYLOAD_BYTES}. Download it instead.`,
    );
  if (sizeBytes < PREFIX_BYTES || input.take(1)[0] !== 0)
    throw new DecodeError('The payload does not begin with a zero byte and a schema ID.');
  return input.take(4).readUInt32BE();
}
