import { expect } from 'chai';
import fc from 'fast-check';
import type { TopicImage } from '@tidemark/controller';
import { ProducerPool } from '../src/requests/records/producer-pool.ts';
import { ProducerSession } from '../src/requests/records/producer-session.ts';

function sessionAfterOneWrite(): ProducerSession {
  const image = { id: 'A'.repeat(22), partitions: new Array(10_000) } as unknown as TopicImage;
  const session = new ProducerSession(7, [image]);
  session.advance(session.topics.get(image.id)!, [{ partition: 9_999, indexes: [0, 1] }], () => true);
  return session;
}

describe('ProducerSession', () => {
  it('encodes only the partitions to which it has written', () => {
    const session = sessionAfterOneWrite();
    expect(session.encode().length).to.be.below(40);
    expect(ProducerSession.decode(session.encode())).to.deep.equal(session);
  });

  it('never throws for a forged payload', () => {
    const { length } = sessionAfterOneWrite().encode();
    fc.assert(
      fc.property(fc.nat(length), fc.uint8Array({ maxLength: 12 }), (at, noise) => {
        const bytes = [...sessionAfterOneWrite().encode()].toSpliced(at, noise.length, ...noise);
        ProducerSession.decode(Uint8Array.from(bytes))?.encode();
      }),
    );
  });
});

describe('ProducerPool', () => {
  it('never lends a sequence that an abandoned batch may have used', () => {
    const pool = new ProducerPool();
    pool.release('orders/0', { producerId: 7, producerEpoch: 0, nextSequence: 5 }, true);
    expect(pool.borrow('orders/0')).to.deep.equal({ producerId: 7, producerEpoch: 1, nextSequence: 0 });
    expect(pool.borrow('orders/0')).to.equal(undefined);
  });
});
