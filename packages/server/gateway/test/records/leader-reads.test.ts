// Readers whose broker has no replica, when its requests to the leader are slow or numerous.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { contextsOf } from '@tidemark/simulation/fixtures';
import { numbers, PLACEMENTS, topic, withTopic } from './reading-scenario.ts';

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

  it(
    "does not let a shared request wait for the leader's memory because of the client that began it",
    withTopic([PLACEMENTS.outsider], async (s) => {
      const first = s.read({ follow: true });
      await s.until(() => first.told('caughtUp').length);
      const second = s.read({ follow: true });
      await s.until(() => second.told('caughtUp').length);
      const { name } = first.process;
      const { memory, memoryShares } = contextsOf(s.fixture)[1]!;
      const shares = memoryShares.forData({ principal: `User:${name}`, host: name, clientId: name }, 'fetch');
      expect(memory.open('other calls', { shares }).tryCharge(0, shares[1].buffers.maxBytes / 2)).to.equal(
        true,
      );
      await s.send(['new']);
      await s.fixture.pause(200);
      expect(second.values).to.deep.equal(['new']);
    }),
  );

  for (const [broker, at] of [
    ['its own', 0],
    ["the leader's", 1],
  ] as const)
    it(
      `follows more partitions than ${broker} memory has room for waiting requests`,
      withTopic(
        numbers(120).map(() => [2]),
        async (s) => {
          const { fixture } = s;
          fixture.useBrokerSettings(['client.heap.max.bytes=1048576']);
          fixture.hosts[at]!.end('kill');
          fixture.hosts[at]!.start();
          await fixture.pause(5_000);
          const reader = s.read({ follow: true });
          await s.until(() => reader.told('caughtUp').length > 0 || reader.end);
          expect(reader.end).to.equal(undefined);
          await fixture.pause(1_000);
          await s.send(['last'], 119);
          await fixture.pause(1_000);
          expect(reader.values).to.deep.equal(['last']);
        },
        { maxEvents: 1_000_000 },
      ),
    );
});
