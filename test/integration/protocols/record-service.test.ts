// RecordService as a client in any language sees it: one broker, plain records, acknowledgements.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@grpc/grpc-js';
import { expect } from 'chai';
import { adminService, groupService } from '@tidemark/grpc';
import type { ConsumeJoin, ConsumeRecordsRequest } from '@tidemark/messages';
import { eventually } from '../../eventually.ts';
import { SecuredBroker, type Binding } from '../../../packages/server/broker/test/security-harness.ts';
import { examples, isAvailable, processed } from '../../clients/examples.ts';
import { needs } from '../../requirements.ts';
import { produce } from './producing-client.ts';
import { Member, valuesOf } from './record-client.ts';

const SETTINGS = {
  listeners: 'CLIENT://127.0.0.1:0,CLIENT_SASL://127.0.0.1:0,PEER://127.0.0.1:0,HTTP://127.0.0.1:0',
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
};

describe('RecordService', () => {
  let broker: SecuredBroker;
  let topic = '';
  let group = '';
  let count = 0;

  before(async () => {
    broker = await SecuredBroker.start(SETTINGS);
  });
  after(() => broker.stop());
  beforeEach(async () => {
    count += 1;
    topic = `orders-${count}`;
    group = `billing-${count}`;
    await broker.broker.createTopic(topic, 1);
  });

  const client = (): Client => broker.caller('CLIENT').client;
  const member = (join: ConsumeJoin = {}): Member =>
    new Member(client(), { join: { group, topics: [topic], ...join } });

  async function write(...values: readonly string[]): Promise<void> {
    const receipts = await produce(client(), {
      topic,
      records: values.map((value) => ({ value: Buffer.from(value) })),
    });
    expect(receipts.map(({ error }) => error)).to.deep.equal(values.map(() => null));
  }

  async function shareFromStart(): Promise<void> {
    const resource = { type: 'CONFIG_RESOURCE_TYPE_GROUP', name: group } as const;
    const configs = [{ name: 'share.auto.offset.reset', value: 'earliest' }];
    const { results } = await broker.admin.call(adminService.AlterConfigs, {
      resources: [{ resource, changes: configs }],
    });
    expect(results[0]?.error).to.equal(null);
  }

  describe('ConsumeRecords with a consumer group', () => {
    it('delivers records in order and stores the acknowledgements before the stream ends', async () => {
      await write('a', 'b', 'c');
      const first = member();
      const records = await first.take(3);
      expect(valuesOf(records)).to.deep.equal(['a', 'b', 'c']);
      expect(records[0]).to.include({ id: 1, topic, partition: 0, offset: 0 });
      // The second one arrives while the first is being stored.
      for (const record of records.slice(0, 2)) first.acknowledge([record]);
      await first.leave();
      expect(first.acknowledged).to.deep.equal([1, 2]);
      const second = member();
      expect(valuesOf(await second.take(1))).to.deep.equal(['c']);
      await second.leave();
    });

    it('continues after a broken connection with the first record that is not acknowledged', async () => {
      await write('a', 'b', 'c', 'd');
      const first = member();
      const [a, , c] = await first.take(4);
      first.acknowledge([c!]);
      first.acknowledge([a!]);
      await first.until(() => first.acknowledged.length > 0);
      expect(first.acknowledged).to.deep.equal([a!.id]);
      first.stream.cancel();
      const second = member();
      expect(valuesOf(await second.take(3))).to.deep.equal(['b', 'c', 'd']);
      await second.leave();
    });

    it('moves a partition to a new member after the acknowledgements of its records', async () => {
      topic = `${topic}-two`;
      await broker.broker.createTopic(topic, 2);
      const toBoth = async (value: string): Promise<void> => {
        for (const partition of [0, 1])
          await produce(client(), { topic, partition, records: [{ value: Buffer.from(value) }] });
      };
      await toBoth('old');
      const first = member();
      const records = await first.take(2);
      const second = member();
      await eventually('the second member is waiting for a partition', async () => {
        const { groups } = await broker.admin.call(groupService.DescribeGroups, { groupIds: [group] });
        return groups[0]?.members.some(({ consumer }) => consumer!.target.length > consumer!.assigned.length);
      });
      await toBoth('new');
      first.acknowledge(records);
      expect(valuesOf(await second.take(1))).to.deep.equal(['new']);
      await Promise.all([first.leave(), second.leave()]);
      expect(first.errors).to.deep.equal([]);
    });

    it('removes a client that does not acknowledge a record in time', async () => {
      await write('a');
      const slow = member({ processingTimeoutMs: 50 });
      await slow.end();
      expect(slow.errors).to.deep.equal(['REQUEST_TIMED_OUT']);
      const next = member();
      expect(valuesOf(await next.take(1))).to.deep.equal(['a']);
      await next.leave();
    });

    it('lets a client that has closed its side peek, and keeps the position of the group', async () => {
      await write('a', 'b', 'c');
      for (let round = 0; round < 2; round++) {
        const peeking = member({ peek: 2 });
        peeking.stream.call.end?.();
        const values: string[] = [];
        for (let next = await peeking.stream.next(); next !== undefined; next = await peeking.stream.next()) {
          expect(next.error).to.equal(null);
          values.push(...valuesOf(next.records));
        }
        expect(values).to.deep.equal(['a', 'b']);
      }
    });

    it('gives the partitions of a peek that is cancelled or acknowledges to the next member', async () => {
      await write('a');
      const cancelled = member({ peek: 2 });
      cancelled.stream.call.end?.();
      await cancelled.take(1);
      cancelled.stream.call.cancel();
      const acknowledging = member({ peek: 2 });
      acknowledging.acknowledge(await acknowledging.take(1));
      await acknowledging.end();
      expect(acknowledging.errors).to.deep.equal(['INVALID_REQUEST']);
    });

    it('rejects invalid requests with an error and ends the stream', async () => {
      const cases: readonly (readonly [ConsumeRecordsRequest, string])[] = [
        [{ acknowledge: { ids: [1] } }, 'INVALID_REQUEST'],
        [{ join: { topics: [topic] } }, 'INVALID_GROUP_ID'],
        [{ join: { group, topics: [] } }, 'INVALID_REQUEST'],
        [{ join: { group, topics: [topic], maxUnacknowledged: 10_001 } }, 'INVALID_REQUEST'],
        [{ join: { group, topics: [topic], peek: 1, shared: true } }, 'INVALID_REQUEST'],
      ];
      for (const [request, error] of cases) {
        const stray = new Member(client(), request);
        await stray.end();
        expect(stray.errors).to.deep.equal([error]);
      }
    });

    it('reports acknowledgements without effect, and goes on', async () => {
      await write('a', 'b');
      const one = member();
      const records = await one.take(2);
      one.acknowledge(records);
      one.acknowledge(records.slice(1));
      await one.until(() => one.lost.length > 0);
      expect([one.lost, one.errors]).to.deep.equal([[2], ['INVALID_RECORD_STATE']]);
      await write('c');
      expect(valuesOf(await one.take(1))).to.deep.equal(['c']);
      await one.leave();
    });
  });

  describe('ConsumeRecords with a share group', () => {
    beforeEach(shareFromStart);

    it('does with a record as its outcome says', async () => {
      await write('accept', 'fail', 'release', 'reject');
      const worker = member({ shared: true });
      const records = await worker.take(4);
      expect(records.map(({ deliveryCount }) => deliveryCount)).to.deep.equal([1, 1, 1, 1]);
      const outcomes = ['OUTCOME_ACCEPT', 'OUTCOME_FAIL', 'OUTCOME_RELEASE', 'OUTCOME_REJECT'] as const;
      outcomes.forEach((outcome, at) => worker.acknowledge([records[at]!], { outcome }));
      const again = await worker.take(2);
      const counts = again.map(
        ({ value, deliveryCount }) => `${Buffer.from(value!).toString()} ${deliveryCount}`,
      );
      expect(counts.toSorted()).to.deep.equal(['fail 2', 'release 1']);
      worker.acknowledge(again);
      await worker.leave();
      expect(worker.acknowledged.toSorted((a, b) => a - b)).to.deep.equal([1, 2, 3, 4, 5, 6]);
      expect(worker.errors).to.deep.equal([]);
    });

    it('sends as many large records as the client allows', async () => {
      for (const letter of 'abc') await write(letter.repeat(300_000));
      const worker = member({ shared: true, maxUnacknowledged: 3 });
      const records = await worker.take(3);
      expect(records.map(({ value }) => value?.length)).to.deep.equal([300_000, 300_000, 300_000]);
      worker.acknowledge(records);
      await worker.leave();
    });

    it('counts a lost connection only for the record that causes it @extended', async () => {
      await write('a', 'poison', 'b');
      const first = member({ shared: true });
      first.acknowledge((await first.take(3)).slice(0, 1));
      await first.until(() => first.acknowledged.length === 1);
      first.stream.cancel();
      const second = member({ shared: true });
      expect((await second.take(1))[0]).to.include({ offset: 1, deliveryCount: 1 });
      second.stream.cancel();
      const last = member({ shared: true });
      const counts: string[] = [];
      while (counts.length < 2) {
        const records = await last.take(1);
        counts.push(...records.map(({ offset, deliveryCount }) => `${offset} #${deliveryCount}`));
        last.acknowledge(records);
      }
      expect(counts.toSorted()).to.deep.equal(['1 #2', '2 #1']);
      await last.leave();
    });

    it('gives the records of a client that has left or lost its connection to others @extended', async () => {
      await write('a');
      const leaving = member({ shared: true });
      await leaving.take(1);
      await leaving.leave();
      const crashing = member({ shared: true });
      // The previous delivery did not count, because the client has left regularly.
      expect((await crashing.take(1))[0]).to.include({ deliveryCount: 1 });
      crashing.stream.cancel();
      const last = member({ shared: true });
      const records = await last.take(1);
      expect(records[0]).to.include({ deliveryCount: 2 });
      last.acknowledge(records);
      await last.leave();
    });
  });

  for (const shared of [false, true]) {
    it(`sends no more than max_unacknowledged records (${shared ? 'share' : 'consumer'} group)`, async () => {
      if (shared) await shareFromStart();
      await write(...Array.from({ length: 20 }, (_, at) => String(at)));
      const { stream } = member({ shared, maxUnacknowledged: 3 });
      for (let received = 0; received < 20;) {
        const { records, error } = (await stream.next())!;
        expect(error).to.equal(null);
        // All earlier ones are acknowledged.
        expect(records.length).to.be.at.most(3);
        received += records.length;
        if (records.length > 0) stream.send({ acknowledge: { ids: records.map(({ id }) => id) } });
      }
      stream.call.end?.();
      while ((await stream.next()) !== undefined);
    });
  }

  it('is all that the Python example needs @extended', async function () {
    const { python } = examples;
    needs(this, 'grpc-python', await isAvailable(python!));
    await broker.broker.createTopic('orders');
    const folder = mkdtempSync(join(tmpdir(), 'tidemark-python-'));
    try {
      const command = await python!.build(folder);
      const address = `127.0.0.1:${broker.port('CLIENT')}`;
      expect(await processed(command, address)).to.deep.equal(['order 1', 'order 2', 'order 3']);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });

  it('has the examples of the documentation', () => {
    const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
    for (const example of ['python/orders.py', 'go/main.go', 'java/Orders.java']) {
      const text = read(`examples/${example}`);
      expect(read('docs/guides/clients.md')).to.contain(text);
      expect(text.split('\n').length, 'lines').to.be.at.most(40);
    }
  });

  it('has the permissions of the client', async () => {
    const ann = await broker.as('ann');
    const binding = (resourceType: 'group' | 'topic', operation: Binding['operation']): Binding => ({
      resourceType,
      operation,
      principal: 'User:ann',
      resourceName: resourceType === 'topic' ? topic : group,
    });
    const join = { group, topics: [topic] };
    for (const shared of [false, true]) {
      const rejected = new Member(ann.client, { join: { ...join, shared } });
      await rejected.end();
      expect(rejected.errors.filter((name) => name === 'GROUP_AUTHORIZATION_FAILED')).to.have.length(1);
    }
    await broker.allow(binding('topic', 'write'), binding('topic', 'read'), binding('group', 'read'));
    await write('from ann');
    const permitted = new Member(ann.client, { join });
    expect(valuesOf(await permitted.take(1))).to.deep.equal(['from ann']);
    await permitted.leave();
  });
});
