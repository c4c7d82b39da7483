import { expect } from 'chai';
import fc from 'fast-check';
import protobuf from 'protobufjs';
import { until } from '../../../../test/eventually.ts';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import { SchemaRegistry, type Format } from '../src/payloads/schema-registry.ts';
import { AVRO_PAYOUT, avroRecord, FakeRegistry, framed, PROTOBUF_PAYOUT } from './fake-registry.ts';

describe('decoding with a schema registry', () => {
  let server: FakeRegistry;
  let settings: Awaited<ReturnType<FakeRegistry['start']>>;
  let clock: ManualClock;
  let registry: SchemaRegistry;
  let lastId = 100;
  beforeEach(async () => {
    server = new FakeRegistry();
    settings = await server.start();
    clock = new ManualClock();
    registry = new SchemaRegistry({ get: (name) => settings[name] }, clock);
  });
  afterEach(() => server.close());

  async function decode(bytes: Uint8Array, format: Format = 'Avro'): Promise<string> {
    const decoded = await registry.decoderFor('User:ann', 1_000)(bytes, format);
    return 'failure' in decoded ? decoded.failure : decoded.json + (decoded.isCut ? '…' : '');
  }
  const avro = (schema: unknown, hex: string): Promise<string> => {
    server.responses[`/schemas/ids/${++lastId}`] = { schema: JSON.stringify(schema) };
    return decode(framed(lastId, hex));
  };
  const proto = (schema: string, hex: string): Promise<string> => {
    server.responses[`/schemas/ids/${++lastId}`] = { schema, schemaType: 'PROTOBUF' };
    return decode(framed(lastId, hex), 'Protobuf');
  };

  it('follows references, keeps longs and decimals exact, and fetches each schema once', async () => {
    for (let round = 0; round < 2; round++) {
      expect(await decode(AVRO_PAYOUT.bytes)).to.equal(AVRO_PAYOUT.json);
      expect(await decode(PROTOBUF_PAYOUT.bytes, 'Protobuf')).to.equal(PROTOBUF_PAYOUT.json);
    }
    expect(server.requestCount).to.equal(4);
  });

  it('decodes the types of Avro', async () => {
    const cases: [unknown, string, string][] = [
      [{ type: 'array', items: ['null', 'boolean'] }, '02 00 01 04 0201 00', '[null,true]'],
      [{ type: 'map', values: 'float' }, '02 0261 cdcc8c3f 00', '{"a":1.1}'],
      [{ type: 'enum', name: 'State', symbols: ['NEW', 'PAID'] }, '02', '"PAID"'],
      [{ type: 'fixed', name: 'Fee', size: 2, logicalType: 'decimal', scale: 3 }, 'fffb', '-0.005'],
      [{ type: 'int', logicalType: 'date' }, '01', '-1'],
      ['double', '000000000000f07f', '"Infinity"'],
      ['bytes', 'cafe', '"0xcafe"'],
    ];
    for (const [schema, hex, json] of cases) expect(await avro(schema, hex)).to.equal(json);
  });

  it('decodes a nested Protobuf message with lists, maps, well-known types and unknown fields', async () => {
    const schema = `syntax = "proto3"; message Other {} message Shop { enum State { NEW = 0; PAID = 1; }
      message Order { repeated sint32 steps = 1; map<string, State> states = 2; int32 fee = 3; sfixed64 id = 4; } }`;
    const order = { steps: [-1, 2], states: { a: 1 }, fee: -5, id: -7 };
    const hex = Buffer.from(protobuf.parse(schema).root.lookupType('Order').encode(order).finish()).toString(
      'hex',
    );
    const later = schema.replace('id = 4;', 'id = 4; google.protobuf.Timestamp at = 5;');
    expect(await proto(later, `040200 ${hex} 2a020809 4807`)).to.equal(
      '{"steps":[-1,2],"states":[{"key":"a","value":"PAID"}],"fee":-5,"id":-7,"at":{"seconds":9},"9":7}',
    );
  });

  it('says why a payload cannot be decoded', async () => {
    expect(await decode(Buffer.from('plain text'))).to.include('does not begin with a zero byte');
    expect(await decode(PROTOBUF_PAYOUT.bytes)).to.equal('Schema 43 has the type PROTOBUF, not Avro.');
    expect(await decode(AVRO_PAYOUT.bytes.subarray(0, -1))).to.include('needs 3 bytes, but 2 are left');
    expect(await avro('int', '020202')).to.include('2 bytes follow');
    expect(await avro('Missing', '')).to.include('Missing is not defined');
    expect(await proto('message {', '00')).to.include('cannot be parsed');
    settings['console.schema.registry.password'] = 'wrong';
    registry = new SchemaRegistry({ get: (name) => settings[name] }, clock);
    expect(await decode(AVRO_PAYOUT.bytes)).to.include('status 401');
    await server.close();
    expect(await decode(framed(1, ''))).to.include('cannot be reached');
  });

  it('limits the output, the depth and the size of a schema', async () => {
    expect(await avro({ type: 'array', items: 'int' }, `d00f ${'02'.repeat(1_000)} 00`)).to.match(
      /^.{1000}…$/,
    );
    expect(await avro(avroRecord('List', { next: ['null', 'List'] }), `${'02'.repeat(70)} 00`)).to.include(
      '64 levels',
    );
    expect(await avro({ type: 'int', doc: 'x'.repeat(300_000) }, '02')).to.include('more than 262144 bytes');
  });

  it('gives up on a slow registry, and tries again later', async () => {
    server.responses['/schemas/ids/7'] = null;
    const slow = decode(framed(7, '02'));
    await until(() => server.requestCount === 1);
    await clock.advance(5_000);
    expect(await slow).to.include('took more than 5000 ms');
    server.responses['/schemas/ids/7'] = { schema: '"int"' };
    expect(await decode(framed(7, '02'))).to.equal(await slow);
    await clock.advance(5_000);
    expect(await decode(framed(7, '02'))).to.equal('1');
  });

  it('returns JSON or a reason for any damaged payload', () =>
    fc.assert(
      fc.asyncProperty(
        fc.boolean(),
        fc.integer({ min: 5, max: 21 }),
        fc.nat(255),
        async (isAvro, at, byte) => {
          const bytes = Uint8Array.from((isAvro ? AVRO_PAYOUT : PROTOBUF_PAYOUT).bytes).with(at, byte);
          const text = await decode(bytes, isAvro ? 'Avro' : 'Protobuf');
          if (!text.endsWith('.')) JSON.parse(text);
        },
      ),
    ));
});
