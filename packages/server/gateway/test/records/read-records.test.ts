// ReadRecords through three brokers on simulated time.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { failure } from '@tidemark/core';
import type { ReadRecordsRequest } from '@tidemark/messages';
import { contextsOf } from '@tidemark/simulation/fixtures';
import { numbers, PLACEMENTS, topic, withTopic } from './reading-scenario.ts';

describe('ReadRecords', () => {
  it(
    'gives a resume no final error while its broker may have old metadata @extended',
    withTopic(1, async (s) => {
      const reader = await s.readAll();
      await s.fixture.admin.topics.delete(topic);
      await s.fixture.admin.topics.create({ name: topic, partitions: 1 });
      const readBarrier = () => Promise.resolve(failure('REQUEST_TIMED_OUT'));
      for (const { metadata } of contextsOf(s.fixture)) Object.assign(metadata, { readBarrier });
      reader.open(s.brokers[0]);
      await s.until(() => reader.end);
      expect(reader.end).to.include({ error: 'REQUEST_TIMED_OUT' });
    }),
  );

  it(
    'begins at the start, an offset or a time, and refuses what it cannot honor',
    withTopic(2, async (s) => {
      await s.send(['a', 'b']);
      const timestampMs = Math.floor(s.fixture.main.clock.wallMs());
      await s.send(['c']);
      const at = (offset: number, partition = 0) => ({
        start: { offsets: { positions: [{ partition, offset }] } },
      });
      const all = await s.readAll({ limit: 10 });
      expect(all.responses.map(({ kind }) => kind).join()).to.match(/^started,(records,)+caughtUp$/);
      expect(all.values.join()).to.equal('a,b,c');
      const cases: readonly (readonly [ReadRecordsRequest, string])[] = [
        [{ limit: 1, follow: true }, 'a'],
        [at(1), 'b,c'],
        [{ start: { timestampMs } }, 'c'],
        [{ partitions: [1] }, ''],
        [at(4), 'OFFSET_OUT_OF_RANGE'],
        [at(0, 2), 'INVALID_REQUEST'],
        [{ start: { latest: {} } }, 'INVALID_REQUEST'],
        [{ resumeToken: all.token }, 'INVALID_REQUEST'],
        [{ partitions: [2] }, 'UNKNOWN_TOPIC_OR_PARTITION'],
        [{ topic: 'missing' }, 'UNKNOWN_TOPIC_OR_PARTITION'],
      ];
      for (const [request, expected] of cases) {
        const { end, values } = await s.readAll(request);
        expect(end === 'OK' ? values.join() : end?.error, JSON.stringify(request)).to.equal(expected);
      }
    }),
  );

  it(
    'resumes after each message on another broker, with its limit and its end @extended',
    withTopic(2, async (s) => {
      for (const partition of [0, 1])
        await s.send(
          numbers(20).map((each) => each.padEnd(7_000)),
          partition,
        );
      for (const limit of [0, 25]) {
        const reader = s.read({ limit, maxMessageBytes: 65_536 });
        reader.onResponse = ({ records }) => {
          if (!records) return;
          reader.cancel();
          void s.send(['later']).then(() => reader.open(s.brokers[reader.ends.length % 3]!));
        };
        await s.until(() => reader.end === 'OK');
        const locations = reader.records.map(({ partition, offset }) => `${partition}:${offset}`);
        expect([locations.length, new Set(locations).size]).to.deep.equal([limit || 40, limit || 40]);
        expect(reader.ends.length).to.be.above(2);
        expect(reader.token.length).to.be.below(40);
      }
    }),
  );

  it(
    'follows added partitions, and ends when the topic is deleted @extended',
    withTopic(1, async (s) => {
      const { topics } = s.fixture.admin;
      await s.send(['old']);
      const reader = s.read({ follow: true, start: { latest: {} } });
      await s.until(() => reader.told('caughtUp').length);
      await topics.createPartitions({ name: topic, totalCount: 2 });
      await s.send(['new'], 1);
      await s.until(() => reader.values.join() === 'new');
      await topics.delete(topic);
      await topics.create({ name: topic, partitions: 2 });
      reader.open(s.brokers[1]);
      await s.until(() => reader.end);
      for (const end of reader.ends) expect(end).to.include({ error: 'UNKNOWN_TOPIC_ID' });
    }),
  );

  it(
    'reports deleted records, and passes an aborted transaction @extended',
    withTopic(1, async (s) => {
      await s.send(['a', 'b', 'c']);
      const producer = new Producer({ ...s.fixture.main.options, config: { 'transactional.id': 'writer' } });
      const aborted = producer.transaction(async (transaction) => {
        await transaction.send({ topic, value: 'aborted' });
        throw new Error('on purpose');
      });
      expect(await aborted.catch(String)).to.contain('on purpose');
      await s.fixture.pause(200);
      await s.fixture.admin.topics.deleteRecords([{ topic, partition: 0, beforeOffset: 2 }]);
      const reader = await s.readAll({ start: { offsets: { positions: [{ offset: 1 }] } } });
      expect(reader.told('gap')[0]).to.include({ fromOffset: 1, toOffset: 2, reason: 'GAP_REASON_DELETED' });
      expect([reader.values, reader.end]).to.deep.equal([['c'], 'OK']);
    }),
  );

  it(
    'names a record that is too large, and goes on without its content @extended',
    withTopic(1, async (s) => {
      await s.send(['before', 'x'.repeat(65_500), 'after']);
      const reader = await s.readAll({ maxMessageBytes: 65_536 });
      expect(reader.end).to.equal('OK');
      expect(reader.told('warning')[0]!.message).to.contain('offset 1 of orders');
      expect(reader.values).to.deep.equal(['before', '', 'after']);
      const { values } = await s.readAll({ maxMessageBytes: reader.records[1]!.omittedBytes });
      expect(values[1]).to.have.length(65_500);
    }),
  );

  it(
    'sends the client on if its broker cannot reach a leader that is alive @extended',
    withTopic([PLACEMENTS.outsider], async (s) => {
      const reader = s.read({ follow: true });
      await s.until(() => reader.told('caughtUp').length);
      s.fixture.network.cut(`gateway of ${s.brokers[0]}`, s.brokers[1]);
      await s.until(() => reader.end);
      expect(String(reader.end)).to.contain(`cannot reach the broker at ${s.brokers[1]}`);
    }),
  );
});
