// The option `routingKey` of producers, topics and queues.
import { expect } from 'chai';
import { connect, Producer } from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

describe('routing keys', () => {
  it('reach the handlers of topics and queues, replace the header, and have at most 255 bytes', () =>
    ClientFixture.run(async (fixture) => {
      const { brokers, clock, random, transport } = fixture.main.options;
      const tidemark = connect(brokers, { clock, random, transport });
      const [topic, queue] = [tidemark.topic('orders'), tidemark.queue('jobs')];
      const producer = new Producer(fixture.main.options);
      await topic.send(1, { routingKey: 'a.b', headers: { 'routing-key': 'old' } });
      await topic.send(2);
      await producer.send({ topic: 'orders', value: '3', routingKey: '' });
      await queue.add(4, { routingKey: 'x'.repeat(255) });
      const routingKey = 'ä'.repeat(128);
      expect(await failureOf(topic.send(5, { routingKey }))).to.match(/INVALID_REQUEST.*256 bytes/);
      expect(await failureOf(producer.send({ topic: 'orders', routingKey }))).to.match(
        /INVALID_RECORD.*256 bytes/,
      );
      const seen: unknown[] = [];
      topic.process('billing', (event) => seen.push([event.routingKey, event.record.headers.length]));
      await fixture.until(() => seen.length === 3);
      queue.process((job) => seen.push(job.routingKey));
      await fixture.until(() => seen.length === 4);
      expect(seen).to.deep.equal([['a.b', 1], [undefined, 0], ['', 1], 'x'.repeat(255)]);
    }));
});
