import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { jsonSerializer } from '@tidemark/client';

describe('the JSON encoder', () => {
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
