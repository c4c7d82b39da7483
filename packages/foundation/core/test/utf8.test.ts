import { expect } from 'chai';
import { decodeUtf8, decodeUtf8Strict, encodeUtf8 } from '../src/utf8.ts';

describe('UTF-8', () => {
  it('preserves a byte order mark', () => {
    const text = '\u{feff}with a mark';
    expect(decodeUtf8(encodeUtf8(text))).to.equal(text);
    expect(decodeUtf8Strict(encodeUtf8(text))).to.equal(text);
  });
});
