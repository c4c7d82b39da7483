// RecordService as a client in any language sees it: one broker, plain records, acknowledgements.
import type { Client } from '@grpc/grpc-js';
import { expect } from 'chai';
import { groupService, recordService } from '@tidemark/grpc';
import type { ConsumeJoin, ConsumeRecordsRequest } from '@tidemark/messages';
import { eventually } from '../../eventually.ts';
import { SecuredBroker, type Binding } from '../../../packages/server/broker/test/security-harness.ts';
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

  describe('ConsumeRecords with a consumer group', () => {
    it('delivers records in order and stores the acknowledgements before the stream ends', async () => {
      await write('a', 'b', 'c');
      const first = member();
      const records = await first.take(3);
      expect(valuesOf(records)).to.deep.equal(['a', 'b', 'c']);
      expect(records[0]).to.include({ topic, partition: 0, offset: 0 });
      // The second one arrives while the first is being stored.
      for (const record of records.slice(0, 2)) first.acknowledge([record]);
      await first.leave();
      expect(first.acknowledged).to.deep.equal(records.slice(0, 2).map(({ deliveryId }) => deliveryId));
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
      expect(first.acknowledged).to.deep.equal([a!.deliveryId]);
      first.stream.cancel();
      const second = member({ resumeToken: first.resumeToken! });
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

    it('rejects invalid requests with an error and ends the stream', async () => {
      const cases: readonly (readonly [ConsumeRecordsRequest, string])[] = [
        [{ acknowledge: { deliveryIds: [] } }, 'INVALID_REQUEST'],
        [{ join: { topics: [topic] } }, 'INVALID_GROUP_ID'],
        [{ join: { group, topics: [] } }, 'INVALID_REQUEST'],
        [{ join: { group, topics: [topic], maxUnacknowledged: 10_001 } }, 'INVALID_REQUEST'],
        [{ join: { group, topics: [topic], resumeToken: Buffer.from('forged') } }, 'INVALID_REQUEST'],
        [{ join: { group, topics: [topic], maxUnacknowledged: 3, minUnacknowledged: 4 } }, 'INVALID_REQUEST'],
        [{ join: { group, topics: [topic], start: { timestampMs: -1 } } }, 'INVALID_REQUEST'],
        [
          { join: { group, topics: [topic], start: { offsets: { positions: [{ partition: 1 }] } } } },
          'INVALID_REQUEST',
        ],
        [{ join: { group, topics: ['missing'] } }, 'UNKNOWN_TOPIC_OR_PARTITION'],
      ];
      for (const [request, error] of cases) {
        const stray = new Member(client(), request);
        await stray.end();
        expect(stray.errors).to.deep.equal([error]);
      }
    });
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
    const errorNames = async (): Promise<readonly string[]> => {
      const rejected = new Member(ann.client, { join });
      await rejected.end();
      return rejected.errors;
    };
    const { path, requestSerialize, responseDeserialize } = recordService.ReadRecords;
    const read = (): Promise<unknown> =>
      ann.client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, { topic }).toArray();
    expect(await read().catch(String)).to.contain('PERMISSION_DENIED');
    expect(await errorNames()).to.deep.equal(['TOPIC_AUTHORIZATION_FAILED']);
    await broker.allow(binding('topic', 'read'));
    expect(await errorNames()).to.deep.equal(['GROUP_AUTHORIZATION_FAILED']);
    const consume = recordService.ConsumeRecords;
    const joining = ann.client.makeBidiStreamRequest(
      consume.path,
      consume.requestSerialize,
      consume.responseDeserialize,
    );
    joining.write({ join });
    expect(await joining.toArray().catch(String)).to.contain('may not read group');
    await broker.allow(binding('group', 'read'));
    await write('from ann');
    expect(await read()).to.have.length(3);
    const permitted = new Member(ann.client, { join });
    expect(valuesOf(await permitted.take(1))).to.deep.equal(['from ann']);
    await permitted.leave();
  });
});
