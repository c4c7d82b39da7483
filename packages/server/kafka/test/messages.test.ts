// Compares every message schema with Kafka's own classes. ../testdata/README.md describes how the messages
// were created.

import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { ProtocolError, WireReader, type MessageSchema, WireWriter } from '@tidemark/codec';
import * as messages from '../src/generated/apis.ts';
import { SeededPrng } from '../../../state-machines/raft/test/seeded-prng.ts';
import { DamagedRequests } from './damaged-requests.ts';

const ZERO_UUID = 'A'.repeat(22);

/** Converts what the schema has read to Kafka's JSON form, with the keys that `expected` has. */
function toJson(value: unknown, expected: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  if (value === '' && expected === ZERO_UUID) return ZERO_UUID;
  if (Array.isArray(value) && Array.isArray(expected))
    return value.map((item, index) => toJson(item, expected[index]));
  if (value === null || typeof value !== 'object' || expected === null || typeof expected !== 'object')
    return value;
  const fields = value as Readonly<Record<string, unknown>>;
  return Object.fromEntries(
    Object.entries(expected).map(([name, field]) => {
      // Kafka's JSON has only the size of record batches.
      if (name !== 'recordsSizeInBytes') return [name, toJson(fields[name], field)];
      return [name, (fields['records'] as Uint8Array).length];
    }),
  );
}

describe('message schemas', () => {
  const lines = readFileSync(new URL('../testdata/messages.txt', import.meta.url), 'utf8')
    .trimEnd()
    .split('\n');
  const fixtures = lines.map((line) => {
    const [, key, version, kind, hex, json] = /^(\d+) (\d+) (request|response) x(\S*) (.*)$/.exec(line)!;
    const bytes = Buffer.from(hex!, 'hex');
    return { key: Number(key), version: Number(version), kind, bytes, json: JSON.parse(json!) as unknown };
  });

  for (const api of Object.values(messages)) {
    it(`${api.name} reads and writes what Kafka does`, () => {
      const found = fixtures.filter(({ key }) => key === api.key);
      expect(found.at(-1)?.version, 'last recorded version (see testdata/README.md)').to.equal(
        api.versions[1],
      );
      for (const { version, kind, bytes, json } of found) {
        const schema = (kind === 'request' ? api.request : api.response) as MessageSchema<unknown, unknown>;
        const reader = new WireReader(bytes);
        const value = schema.read(reader, version);
        const message = `version ${version} ${kind}`;
        expect(reader.remaining, message).to.equal(0);
        expect(toJson(value, json), message).to.deep.equal(json);
        const truncated = new WireReader(bytes.subarray(0, -1));
        if (bytes.length > 0) expect(() => schema.read(truncated, version), message).to.throw(ProtocolError);
        const writer = new WireWriter();
        schema.write(writer, version, value);
        expect(Buffer.concat(writer.finish()).toString('hex'), message).to.equal(bytes.toString('hex'));
      }
    });
  }

  it('reject damaged requests with a ProtocolError, or read them as another valid one (`make suite NAME=fuzz` runs longer) @extended', () => {
    const requests = new DamagedRequests(new SeededPrng(1));
    for (let left = 5_000; left > 0; left--) requests.next();
    expect(requests.decoded, 'decoded').to.be.above(200);
    expect(requests.rejected, 'rejected').to.be.above(500);
  });
});
