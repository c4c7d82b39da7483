import { expect } from 'chai';
import { digest, lookUpConsumed, lookUpSequence } from '../../src/transactions/commit-history.ts';

describe('the history of a transactional ID', () => {
  it('keeps the last commit of a former owner, and has a limited size', () => {
    let history = lookUpConsumed(undefined, 'former', digest('last')).next;
    for (let at = 0; at < 100; at++) history = lookUpConsumed(history, 'current', digest(`${at}`)).next;
    expect(lookUpConsumed(history, 'former', digest('last')).isKnown).to.equal(true);
    expect(lookUpConsumed(history, 'former', digest('99')).isKnown).to.equal(false);
    for (let at = 0; at < 100; at++) history = lookUpConsumed(history, `member ${at}`, digest('')).next;
    expect(history).to.have.length(257);
  });

  it('refuses what another kind of writer has stored', () => {
    for (const stored of [Uint8Array.of(), Uint8Array.of(1, 0), Uint8Array.of(2, 0)]) {
      expect(() => lookUpSequence(stored, 1, digest(''))).to.throw('another kind of writer');
      expect(() => lookUpConsumed(stored, 'member', digest(''))).to.throw('another kind of writer');
    }
  });
});
