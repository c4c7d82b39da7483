import { expect } from 'chai';
import { EventReaders } from '@tidemark/api';
import { SimClock } from '@tidemark/simulation';

describe('EventReaders', () => {
  const clock = new SimClock();
  const readers = new EventReaders(clock);

  it('are gone when all their streams have been closed for 5 s', async () => {
    const [one, other] = [readers.opened('a'), readers.opened('a')];
    one();
    await clock.advance(10_000);
    expect(readers.isGone('a')).to.equal(false);
    other();
    await clock.advance(4_999);
    expect(readers.isGone('a')).to.equal(false);
    await clock.advance(1);
    expect(readers.isGone('a')).to.equal(true);
  });

  it('can return', async () => {
    readers.opened('b')();
    await clock.advance(5_000);
    expect(readers.isGone('b')).to.equal(true);
    const closed = readers.opened('b');
    expect(readers.isGone('b')).to.equal(false);
    closed();
    expect(readers.isGone('b')).to.equal(false);
  });

  it('have 5 s to connect to a new leader', async () => {
    expect(readers.isGone('c')).to.equal(false);
    await clock.advance(5_000);
    expect(readers.isGone('c')).to.equal(true);
  });

  it('are forgotten above 10,000, from the oldest on', async () => {
    readers.opened('d')();
    await clock.advance(5_000);
    for (let at = 0; at < 9_999; at++) readers.isGone(`d${at}`);
    expect(readers.isGone('d')).to.equal(true);
    readers.isGone('last');
    expect(readers.isGone('d')).to.equal(false);
  });
});
