// Readers whose broker has no replica, when its requests to the leader are slow or numerous.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { PLACEMENTS, topic, withTopic } from './reading-scenario.ts';

describe('a broker without a replica @extended', () => {
  it(
    'reads a batch that takes ten seconds to arrive',
    withTopic([PLACEMENTS.outsider], async (s) => {
      await new Producer(s.fixture.main.options).send({ topic, value: new Uint8Array(200_000) });
      s.fixture.network.forwardedBytesPerMs = 20;
      const reader = await s.readAll();
      expect([reader.records.length, reader.end]).to.deep.equal([1, 'OK']);
    }),
  );
});
