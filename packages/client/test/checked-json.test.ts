import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { bytesSerializer, jsonDeserializer, jsonSerializer, stringSerializer } from '@tidemark/client';

const written = (value: unknown): string => Buffer.from(jsonSerializer(value, '')).toString();
const read = (text: string): unknown => jsonDeserializer(Buffer.from(text));

describe('integers in JSON', () => {
  it('come back exactly and with their type', () => {
    const value = [
      2n ** 53n + 1n,
      -(2n ** 64n),
      2 ** 53 - 1,
      2 ** 53,
      -1e20,
      1e21,
      0.1,
      { id: '9007199254740993' },
    ];
    expect(written(value)).to.equal(
      '[9007199254740993,-18446744073709551616,9007199254740991,9.007199254740992e+15,-1e+20,1e+21,0.1,{"id":"9007199254740993"}]',
    );
    expect(read(written(value))).to.deep.equal(value);
    expect(read(written(2n ** 53n))).to.equal(2n ** 53n);
    expect(read('[9007199254740993.0]')).to.deep.equal([2 ** 53]);
  });

  it('leave the rest of the text as JSON.parse reads it', () => {
    const rest = '{"__proto__":{"a":1},"twice":1,"twice":null,"text":"\\"\\u00e9 12345678901234567890"}';
    const [big, parsed] = read(`[12345678901234567890, ${rest}]`) as [bigint, object];
    expect(big).to.equal(12345678901234567890n);
    expect(JSON.stringify(parsed)).to.equal(JSON.stringify(JSON.parse(rest)));
  });

  it('have a limit in both directions', () => {
    expect(read('9'.repeat(4_300))).to.equal(10n ** 4_300n - 1n);
    expect(() => read('9'.repeat(4_301))).to.throw('4301 digits');
    expect(() => written(10n ** 4_300n)).to.throw('4301 digits');
    expect(() => read('[1e999]')).to.throw('beyond the range');
  });
});

describe('text', () => {
  it('is rejected if UTF-8 would change it', () => {
    for (const serializer of [jsonSerializer, stringSerializer, bytesSerializer]) {
      expect(() => serializer('😀'.slice(0, 1), '')).to.throw('lone surrogate');
      expect(() => serializer('😀 \\ud83d', '')).not.to.throw();
    }
    expect(() => jsonDeserializer(Buffer.from([0x22, 0xff, 0x22]))).to.throw('not valid UTF-8');
    expect(read('"\uFFFD"')).to.equal('\uFFFD');
  });
});

describe('the JSON encoder', () => {
  it('rejects values that would come back as something else, at any depth', () => {
    const cases = [
      [NaN, 'NaN'],
      [-Infinity, '-Infinity'],
      [Buffer.from('a'), 'bytesSerializer'],
      [new Float32Array(1), 'bytesSerializer'],
      [new Date(NaN), 'invalid Date'],
      [Symbol('a'), 'a symbol'],
      [[undefined], 'element 0 is undefined'],
      [{ toJSON: () => NaN }, 'NaN'],
    ] as const;
    for (const [value, advice] of cases)
      for (const data of [value, [1, { deep: value }]]) expect(() => written(data)).to.throw(advice);
    const cycle: unknown[] = [];
    cycle.push(cycle, cycle);
    expect(() => written(cycle)).to.throw('circular');
  });

  it('rejects objects that would lose their content, at any depth', () => {
    const foreign: unknown = runInNewContext('new Map([[1, 2]])');
    for (const value of [foreign, new Set([1]), new Error('no'), /a/, new ArrayBuffer(1), [1].values()]) {
      expect(() => jsonSerializer(value, '')).to.throw(/^the value is .* store as {}/);
      expect(() => jsonSerializer([{ deep: value }], '')).to.throw(/^"deep" is .* store as {}/);
    }
  });

  it('rejects an instance whose content is private, but not one without content', () => {
    const instance = (members: string): unknown =>
      runInNewContext(`class Base { ${members} }; new (class Price extends Base {})()`);
    for (const members of ['#cents = 5; format() { return this.#cents; }', 'get cents() { return 5; }'])
      expect(() => jsonSerializer(instance(members), '')).to.throw(/an instance of Price.*toJSON/);
    expect(jsonSerializer(instance('note; format() {}'), '')).to.have.length(2);
  });

  it('accepts empty objects, and objects that convert themselves', () => {
    const converted = Object.assign(new Set([1]), { toJSON: () => [1] });
    const value = [{}, Object.create(null), '{}', { absent: undefined }, new Date(0), converted];
    expect(Buffer.from(jsonSerializer(value, '')).toString()).to.equal(JSON.stringify(value));
  });
});
