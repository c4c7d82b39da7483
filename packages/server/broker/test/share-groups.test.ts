// The requests of share group members over gRPC. `packages/server/kafka/test/share-fetch.test.ts` has more
// tests of what the broker does with them.

import { status } from '@grpc/grpc-js';
import { expect } from 'chai';
import { groupService } from '@tidemark/grpc';
import type {
  ShareAcknowledgement,
  ShareAcknowledgeRequest,
  ShareFetchRequest,
  ShareStreamRequest,
  ShareStreamResponseOutput,
} from '@tidemark/messages';
import { streamed } from '../../../../test/streamed-calls.ts';
import { batchOf, TestBroker, type TestStream } from './harness.ts';

const SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};
const orders = { topic: 'orders', partition: 0 };

const resultOf = async (stream: TestStream<ShareStreamRequest, ShareStreamResponseOutput>) =>
  (await stream.next())?.results[0];

describe('share groups over gRPC', () => {
  let broker: TestBroker;
  before(async () => {
    broker = await TestBroker.start(SETTINGS);
    await broker.createTopic('orders');
    await broker.call(groupService.FindCoordinator, { groupIds: ['workers'] });
  });
  after(() => broker.stop());

  const join = async (memberId: string): Promise<void> => {
    const member = { groupId: 'workers', memberId, maxWaitMs: 60_000 };
    let memberEpoch = 0;
    for (;;) {
      const subscribedTopics = memberEpoch === 0 ? { names: ['orders'] } : null;
      const request = { ...member, memberEpoch, subscribedTopics };
      const response = await broker.call(streamed.ShareGroupHeartbeat, request);
      if (response.error?.retriable === true) continue;
      expect(response.error).to.equal(null);
      ({ memberEpoch } = response);
      if ((response.assignment?.partitions.length ?? 0) > 0) return;
    }
  };

  const fetch = async (memberId: string, rest: Partial<ShareFetchRequest> = {}): Promise<string> => {
    const request = { groupId: 'workers', memberId, partitions: [orders], ...rest };
    const { error, results } = await broker.call(streamed.ShareFetch, request);
    if (error !== null) return error.name;
    const { acquired, error: failed } = results[0]!;
    const shown = acquired.map((each) => `${each.firstOffset}-${each.lastOffset} #${each.deliveryCount}`);
    return failed?.name ?? shown.join();
  };

  const acknowledge = async (
    memberId: string,
    acknowledgements: ShareAcknowledgement[],
    rest: Partial<ShareAcknowledgeRequest> = {},
  ): Promise<string> => {
    const partitions = acknowledgements.length === 0 ? [] : [{ ...orders, acknowledgements }];
    const request = { groupId: 'workers', memberId, partitions, ...rest };
    const { error, results } = await broker.call(streamed.ShareAcknowledge, request);
    return error?.name ?? results[0]?.error?.name ?? 'ok';
  };

  const one = (offset: number, type: string, rest: ShareAcknowledgement = {}): ShareAcknowledgement => ({
    firstOffset: offset,
    lastOffset: offset,
    ...rest,
    types: [`SHARE_ACKNOWLEDGE_TYPE_${type}` as 'SHARE_ACKNOWLEDGE_TYPE_ACCEPT'],
  });

  it('deliver records, and take each kind of acknowledgement', async () => {
    await join('a');
    const waiting = fetch('a', { maxWaitMs: 60_000 });
    await broker.produce({ topic: 'orders', batches: batchOf(['0', '1', '2', '3', '4', '5']) });
    expect(await waiting).to.equal('0-5 #1');
    const first = [
      ...[one(0, 'ACCEPT'), one(1, 'FAIL'), one(2, 'RELEASE'), one(3, 'REJECT')],
      ...[one(4, 'GAP'), one(5, 'RENEW')],
    ];
    expect(await acknowledge('a', first)).to.equal('ok');
    expect(await fetch('a')).to.equal('1-1 #2,2-2 #1');
    expect(await acknowledge('a', [one(0, 'ACCEPT')])).to.equal('INVALID_RECORD_STATE');
    // The member has received the record again since.
    const former = one(1, 'ACCEPT', { deliveryCount: 1 });
    expect(await acknowledge('a', [former])).to.equal('INVALID_RECORD_STATE');
    // This record waits for an hour.
    expect(await acknowledge('a', [one(1, 'FAIL', { retryDelayMs: 3_600_000 })])).to.equal('ok');
    expect(await fetch('a')).to.equal('');
    // The member still holds records 2 and 5, and has got both together with others.
    expect(await acknowledge('a', [], { leaving: true })).to.equal('ok');
    expect(await fetch('a', { maxRecords: 1, exact: true })).to.equal('2-2 #1');
    expect(await fetch('a')).to.equal('5-5 #1');
  });

  it('respond to the requests of a stream when they are done, and end them with the stream', async () => {
    await join('c');
    const member = { groupId: 'workers', memberId: 'c' };
    const waiting = { ...member, partitions: [orders], maxWaitMs: 60_000 };
    const stream = broker.shareStream();
    stream.send({ calls: [{ correlationId: 1, fetch: waiting }] });
    stream.send({ calls: [{ correlationId: 2, acknowledge: { ...member, memberId: 'stranger' } }] });
    const rejected = await resultOf(stream);
    expect(rejected).to.deep.include({ correlationId: 2, fetch: null });
    expect(rejected!.acknowledge!.error!.name).to.equal('UNKNOWN_MEMBER_ID');
    await broker.produce({ topic: 'orders', batches: batchOf(['6']) });
    const delivered = await resultOf(stream);
    expect(delivered).to.deep.include({ correlationId: 1, acknowledge: null });
    expect(delivered!.fetch!.results[0]!.acquired).to.deep.equal([
      { firstOffset: 6, lastOffset: 6, deliveryCount: 1, start: 'SHARE_START_RULE_UNSPECIFIED' },
    ]);
    const acknowledgements = [one(6, 'ACCEPT')];
    stream.send({
      calls: [
        {
          correlationId: 3,
          acknowledge: { ...member, partitions: [{ ...orders, acknowledgements }] },
        },
      ],
    });
    expect((await resultOf(stream))!.acknowledge).to.deep.include({ error: null });
    stream.send({ calls: [{ correlationId: 4, fetch: waiting }] });
    stream.cancel();
    await broker.produce({ topic: 'orders', batches: batchOf(['7']) });
    expect(await fetch('c', { maxWaitMs: 60_000 })).to.equal('7-7 #1');
    expect(await acknowledge('c', [one(7, 'ACCEPT')])).to.equal('ok');
  });

  it('end the wait of a fetch on request, and limit the calls in a message', async () => {
    await join('c');
    const member = { groupId: 'workers', memberId: 'c' };
    const waiting = { ...member, partitions: [orders], maxWaitMs: 600_000, maxRecords: 1, exact: true };
    const stream = broker.shareStream();
    stream.send({ calls: [{ correlationId: 1, fetch: waiting }] });
    stream.send({ endsWaits: true });
    expect((await resultOf(stream))!.fetch!.results[0]!.acquired).to.deep.equal([]);
    stream.send({ calls: Array.from({ length: 17 }, () => ({ fetch: waiting })) });
    expect(await stream.next().catch((error: unknown) => error)).to.include({
      code: status.INVALID_ARGUMENT,
    });
  });

  it('leave requests with the client while a stream has 24 in progress', async () => {
    await join('c');
    const stream = broker.shareStream();
    const member = { groupId: 'workers', memberId: 'c' };
    const waiting = { ...member, partitions: [orders], maxWaitMs: 60_000 };
    for (let correlationId = 1; correlationId <= 24; correlationId++) {
      stream.send({ calls: [{ correlationId, fetch: waiting }] });
    }
    stream.send({ calls: [{ correlationId: 25, acknowledge: member }] });
    // Meanwhile, the broker would read the messages.
    for (let turn = 0; turn < 20; turn++) expect(await acknowledge('c', [])).to.equal('ok');
    await broker.produce({ topic: 'orders', batches: batchOf(['8']) });
    expect((await resultOf(stream))!.fetch!.results[0]!.acquired).to.have.length(1);
    expect((await resultOf(stream))!.correlationId).to.equal(25);
    stream.cancel();
  });

  it('reject clients that are not members, and invalid values', async () => {
    await join('b');
    expect(await fetch('stranger')).to.equal('UNKNOWN_MEMBER_ID');
    // An acknowledgement needs the lock, which can outlast the membership.
    expect(await acknowledge('stranger', [one(5, 'ACCEPT')])).to.equal('INVALID_RECORD_STATE');
    const tooLong = one(0, 'FAIL', { retryDelayMs: 8 * 24 * 3_600_000 });
    expect(await acknowledge('b', [tooLong])).to.equal('INVALID_REQUEST');
    const tooWordy = one(0, 'REJECT', { reason: '€'.repeat(1_366) });
    expect(await acknowledge('b', [tooWordy])).to.equal('INVALID_REQUEST');
    expect(await acknowledge('b', [one(0, 'UNSPECIFIED')])).to.equal('INVALID_REQUEST');
    const partitions = Array.from({ length: 100_001 }, () => ({ topic: 'o' }));
    for (const wrong of [{ maxRecords: -1 }, { maxBytes: -1 }, { maxWaitMs: -1 }, { partitions }]) {
      const rejected = await fetch('b', wrong).catch((error: unknown) => error);
      expect(rejected).to.include({ code: status.INVALID_ARGUMENT });
    }
  });
  it('respond to waiting requests of a stream before the broker stops', async () => {
    await join('d');
    const stream = broker.shareStream();
    const request = { groupId: 'workers', memberId: 'd', partitions: [orders], maxWaitMs: 60_000 };
    const acknowledge = { groupId: 'workers', memberId: 'd' };
    stream.send({ calls: [{ correlationId: 1, fetch: request }] });
    // After this response, the broker has received the first request, too.
    stream.send({ calls: [{ correlationId: 2, acknowledge }] });
    expect((await resultOf(stream))!.correlationId).to.equal(2);
    const stopped = broker.broker.close(10_000);
    expect(await resultOf(stream)).to.deep.include({ correlationId: 1 });
    const ended = await stream.next().catch((error: unknown) => error);
    expect(ended).to.include({ code: status.UNAVAILABLE });
    await stopped;
  });
});
