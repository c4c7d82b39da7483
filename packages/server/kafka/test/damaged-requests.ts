// Changes valid requests at random and decodes them as a connection does. Damage must lead to a
// `ProtocolError` or to another valid request, whatever it is, and in a time that fits the length.

import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { ProtocolError, WireReader, skipTaggedFields, type MessageSchema, WireWriter } from '@tidemark/codec';
import type { SeededPrng } from '../../../state-machines/raft/test/seeded-prng.ts';
import * as messages from '../src/generated/apis.ts';
import { FrameDecoder } from '../src/server/frame-decoder.ts';
import { requestHeader, requestHeaderVersion } from '../src/wire/header.ts';
import { framed } from './raw-client.ts';

const apis = new Map(Object.values(messages).map((api) => [api.key, api]));
const MAX_BYTES = 1024 * 1024;
/** Numbers at which lengths and versions change their meaning. */
const EDGES = [-1, 0, 1, 0x7f, 0x80, 0xff, 0x7fff, 0x8000, 0xffff, 0x7fff_ffff, 0x8000_0000];

function validRequests(): readonly Buffer[] {
  const lines = readFileSync(new URL('../testdata/messages.txt', import.meta.url), 'utf8').split('\n');
  return lines.flatMap((line) => {
    const [, key, version, hex] = /^(\d+) (\d+) request x(\S*) /.exec(line) ?? [];
    if (hex === undefined) return [];
    const api = apis.get(Number(key))!;
    const writer = new WireWriter();
    const header = { apiKey: Number(key), apiVersion: Number(version), correlationId: 7, clientId: 'client' };
    requestHeader.write(writer, requestHeaderVersion(api, Number(version)), header);
    return Buffer.concat([...writer.finish(), Buffer.from(hex, 'hex')]);
  });
}

export class DamagedRequests {
  readonly #prng: SeededPrng;
  readonly #valid = validRequests();
  decoded = 0;
  rejected = 0;
  /** The longest time for one message, in ms. */
  slowestMs = 0;

  constructor(prng: SeededPrng) {
    this.#prng = prng;
  }

  /** Sends one changed request in pieces. Throws if it is not handled as it should be. */
  next(): void {
    let message = this.#prng.pick(this.#valid);
    for (let left = 1 + this.#prng.below(4); left > 0; left--) message = this.#changed(message);
    const sent = framed(message);
    const frames = new FrameDecoder(MAX_BYTES);
    const startedMs = performance.now();
    try {
      for (let at = 0; at < sent.length;) {
        const end = Math.min(sent.length, at + 1 + this.#prng.below(sent.length));
        frames.add(sent.subarray(at, end));
        at = end;
        const complete = frames.next();
        if (complete !== undefined) decode(complete);
      }
      this.decoded++;
    } catch (thrown) {
      if (!(thrown instanceof ProtocolError)) {
        throw new Error(`the message was ${message.toString('hex')}`, { cause: thrown });
      }
      this.rejected++;
    }
    this.slowestMs = Math.max(this.slowestMs, performance.now() - startedMs);
  }

  #changed(message: Buffer): Buffer {
    const at = this.#prng.below(message.length + 1);
    const end = Math.min(message.length, at + this.#prng.below(16));
    const [before, part, after] = [message.subarray(0, at), message.subarray(at, end), message.subarray(end)];
    switch (this.#prng.below(6)) {
      case 0:
        return before;
      case 1:
        return Buffer.concat([before, after]);
      case 2:
        return Buffer.concat([before, part, part, after]);
      case 3:
        return Buffer.concat([before, this.#prng.pick(this.#valid).subarray(this.#prng.below(100))]);
      case 4: {
        const copy = Buffer.from(message);
        const edge = this.#prng.pick(EDGES);
        if (at + 4 <= copy.length) copy.writeInt32BE(edge | 0, at);
        return copy;
      }
      default: {
        const copy = Buffer.from(message);
        if (at < copy.length) copy[at] = this.#prng.below(256);
        return copy;
      }
    }
  }
}

/**
 * What a connection does with a complete request. What was decoded must also survive being written and read
 * again.
 */
function decode(message: Buffer): void {
  const reader = new WireReader(message);
  const { apiKey, apiVersion } = requestHeader.read(reader, 1);
  const api = apis.get(apiKey);
  if (api === undefined || apiVersion < api.versions[0] || apiVersion > api.versions[1]) {
    throw new ProtocolError('not offered');
  }
  if (requestHeaderVersion(api, apiVersion) === 2) skipTaggedFields(reader);
  const schema = api.request as MessageSchema<unknown, unknown>;
  const value = schema.read(reader, apiVersion);
  const writer = new WireWriter();
  schema.write(writer, apiVersion, value);
  const again = schema.read(new WireReader(Buffer.concat(writer.finish())), apiVersion);
  if (!isDeepStrictEqual(again, value)) throw new Error('written and read again, the request is different');
}
