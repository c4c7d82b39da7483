import { expect } from 'chai';
import { kafkaTypes, WireReader, ProtocolError, MessageSchema, WireWriter } from '@tidemark/codec';
import type { RequestOf, ResponseOf } from '../src/wire/api.ts';
import { apiVersions, fetch } from '../src/generated/apis.ts';
import {
  requestHeader,
  requestHeaderVersion,
  responseHeader,
  responseHeaderVersion,
} from '../src/wire/header.ts';

const { array, int32, string, struct, uuid } = kafkaTypes;

const bytesOf = (writer: WireWriter): Buffer => Buffer.concat(writer.finish());

describe('a message schema', () => {
  const schema = new MessageSchema(
    struct({
      name: string.nullable(2),
      ids: array(uuid).since(1),
      limit: int32.or(7).since(3).tagged(0),
    }),
    3,
  );
  const through = (version: number, value: Parameters<typeof schema.write>[2]) => {
    const writer = new WireWriter();
    schema.write(writer, version, value);
    return schema.read(new WireReader(bytesOf(writer)), version);
  };

  it('writes and reads the fields of each version, and defaults for the others', () => {
    const id = Buffer.alloc(16, 5).toString('base64url');
    expect(through(0, { name: 'a', ids: [id] })).to.deep.equal({ name: 'a', ids: [], limit: 7 });
    expect(through(0, { name: null, ids: [] })).to.deep.equal({ name: '', ids: [], limit: 7 });
    expect(through(1, { name: 'é', ids: [id, ''] })).to.deep.equal({ name: 'é', ids: [id, ''], limit: 7 });
    expect(through(3, { name: null, ids: [], limit: 9 })).to.deep.equal({ name: null, ids: [], limit: 9 });
  });

  it('cuts strings that are too long for a version, such as messages that quote the request', () => {
    const text = (version: number, name: string) => through(version, { name, ids: [] }).name!;
    for (const unit of ['a', 'é', '漢']) {
      const long = unit.repeat(32_768);
      expect(long.startsWith(text(1, long)), unit).to.equal(true);
      expect(text(1, long).length, unit).to.be.above(10_000);
      expect(text(3, long), unit).to.equal(long);
    }
    const longest = 'a'.repeat(32_767);
    expect(text(1, longest)).to.equal(longest);
  });

  it('rejects null where the version does not allow it, and lengths beyond the message', () => {
    const nothing = Buffer.from([0xff, 0xff]);
    expect(() => schema.read(new WireReader(nothing), 1)).to.throw(ProtocolError);
    const huge = Buffer.from([0, 0, 0x7f, 0xff, 0xff, 0xff]);
    expect(() => schema.read(new WireReader(huge), 1)).to.throw(ProtocolError, /does not fit/);
  });

  it('reads 64-bit numbers beyond 2^53 as the nearest exact number', () => {
    const read = (hex: string) => new WireReader(Buffer.from(hex, 'hex')).int64();
    expect(read('7fffffffffffffff')).to.equal(Number.MAX_SAFE_INTEGER);
    expect(read('8000000000000000')).to.equal(Number.MIN_SAFE_INTEGER);
    expect(read('001ffffffffffffe')).to.equal(Number.MAX_SAFE_INTEGER - 1);
    expect(read('ffffffffffffffff')).to.equal(-1);
  });

  it('skips unknown tagged fields', () => {
    const withUnknown = Buffer.from([1, 1, 1, 9, 2, 0xaa, 0xbb]);
    expect(schema.read(new WireReader(withUnknown), 3)).to.deep.equal({ name: '', ids: [], limit: 7 });
  });
});

describe('ApiVersions', () => {
  it('lists the supported versions in a version 0 body, whatever version was requested', () => {
    const writer = new WireWriter();
    apiVersions.response.write(writer, 0, {
      errorCode: 35,
      apiKeys: [{ apiKey: 18, minVersion: 0, maxVersion: 4 }],
    });
    expect(bytesOf(writer).toString('hex')).to.equal('002300000001001200000004');
  });
});

describe('the headers', () => {
  it('have the format of the API version, except in ApiVersions responses', () => {
    expect([requestHeaderVersion(fetch, 11), requestHeaderVersion(fetch, 12)]).to.deep.equal([1, 2]);
    expect([responseHeaderVersion(fetch, 11), responseHeaderVersion(fetch, 12)]).to.deep.equal([0, 1]);
    expect([requestHeaderVersion(apiVersions, 3), responseHeaderVersion(apiVersions, 3)]).to.deep.equal([
      2, 0,
    ]);

    const header = { apiKey: 3, apiVersion: 9, correlationId: 77, clientId: 'é1' };
    const bytes = Buffer.from('000300090000004d0003c3a93100', 'hex');
    expect(requestHeader.read(new WireReader(bytes), 2)).to.deep.equal(header);
    expect(requestHeader.read(new WireReader(bytes), 1)).to.deep.equal(header);
    const writer = new WireWriter();
    responseHeader.write(writer, 1, { correlationId: 77 });
    expect(bytesOf(writer).toString('hex')).to.equal('0000004d00');
  });

  it('can have a client ID that is not UTF-8, unlike a name', () => {
    const latin1 = Buffer.from('000300090000004d0002e931', 'hex');
    expect(requestHeader.read(new WireReader(latin1), 1)).to.include({ clientId: '\ufffd1' });
    expect(() => new WireReader(latin1.subarray(-2)).string(2)).to.throw(ProtocolError);
  });
});

describe('the types derived from a schema', () => {
  it('reject wrong and missing fields', () => {
    // @ts-expect-error: the field is a string
    const name: RequestOf<typeof apiVersions>['clientSoftwareName'] = 1;
    // @ts-expect-error: apiKeys is required
    const response: ResponseOf<typeof apiVersions> = { errorCode: 0 };
    expect([name, response]).to.have.length(2);
  });
});
