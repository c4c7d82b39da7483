import { expect } from 'chai';
import { openToken, sealToken } from '@tidemark/api';

describe('a resume token', () => {
  const payload = Uint8Array.of(1, 2, 3);
  const token = sealToken('reader', 'east', payload);

  it('returns its payload', () => {
    expect(openToken('reader', 'east', 'resume_token', token)).to.deep.equal(payload);
  });

  it('is refused by another call and by another cluster', () => {
    expect(() => openToken('worker', 'east', 'resume_token', token)).to.throw('not the token of a worker');
    expect(() => openToken('reader', 'west', 'resume_token', token)).to.throw('INVALID_REQUEST');
  });

  it('is refused if it is cut or changed', () => {
    for (const at of token.keys()) {
      for (const damaged of [token.slice(0, at), token.with(at, token[at]! ^ 1)])
        expect(() => openToken('reader', 'east', 'resume_token', damaged)).to.throw('INVALID_REQUEST');
    }
  });
});
