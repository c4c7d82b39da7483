import { expect } from 'chai';
import type { TopicName } from '@tidemark/core';
import type { ShareSeek } from '@tidemark/queue';
import { at, from } from '../../../replica/test/replica-node.ts';
import { ShareNode } from '../share-node.ts';

describe('moving a running share group', () => {
  let node: ShareNode;
  // Member x holds the records 0 to 3. The group has not read 4 to 7.
  beforeEach(async () => {
    node = await ShareNode.start();
    await node.initialize();
    await node.write('a', 'b', 'c', 'd');
    await node.took('x');
    await node.write('e', 'f', 'g', 'h');
  });
  afterEach(() => node.close());

  async function seek(offset: number, rest: Partial<ShareSeek> = {}): Promise<string> {
    const failed = await node.clock.settle(
      node.shares.seek('g', at('t'), { offset, keepsLocked: false, ...rest }),
    );
    return failed?.error ?? 'ok';
  }

  it('delivers records again, whatever a member reports late', async () => {
    await node.accept('x', 0, 2);
    expect(await seek(1)).equal('ok');
    expect(await node.accept('x', 3)).equal('ok');
    // The rewound records take no memory until they are read.
    expect(node.shares.status()).include({ available: 0, locked: 0 });
    await node.restart();
    expect(await node.took('y')).equal('1-7 #1');
  });

  it('keeps a record whose dead letter it could not write', async () => {
    expect(await seek(2, { skipFrom: 1, deadLetter: true })).equal('INVALID_REQUEST');
    expect(await node.say('x', 'renew', 1)).equal('ok');
  });

  it('skips locked and unread records', async () => {
    await seek(6);
    expect(await node.say('x', 'renew', 0)).equal('INVALID_RECORD_STATE');
    expect(await node.say('x', 'fail', 0, 3)).equal('ok');
    expect(await node.accept('y', 0)).equal('INVALID_RECORD_STATE');
    await node.restart();
    expect(await node.took('y')).equal('6-7 #1');
  });

  it('skips single records, and applies the other results of a request', async () => {
    await seek(2, { skipFrom: 1 });
    await seek(7, { skipFrom: 6 });
    expect(await node.say('x', 'fail', 0, 3)).equal('ok');
    await node.restart();
    expect(await node.took('y')).equal('0-0 #2, 2-3 #2, 4-5 #1, 7-7 #1');
  });

  it('can leave locked records with their member', async () => {
    await seek(8, { skipFrom: 0, keepsLocked: true });
    await node.restart();
    await node.say('x', 'fail', 2);
    expect(await node.took('y')).equal('2-2 #2');
  });

  it('still writes the pending dead letters of skipped records', async () => {
    node.settings = { ...node.settings, deadLetterTopic: 'dead' as TopicName };
    await node.say('x', 'reject', 1);
    await seek(8);
    await node.restart();
    await node.createTopic('dead');
    expect(await node.took('y')).equal('');
    await node.clock.advance(10_000);
    const { outcomes } = await node.clock.settle(node.poll([from('dead')], 0));
    expect(outcomes[0]!.nextOffset).equal(1);
  });

  it('wakes a waiting member', async () => {
    await node.took('x');
    const waiting = node.take('y', { maxWaitMs: 20_000 });
    await node.clock.advance(100);
    await seek(0);
    await node.clock.advance(100);
    expect(waiting.text).equal('NOT_LEADER_OR_FOLLOWER');
    expect(await node.took('y')).equal('0-7 #1');
  });

  it('fails after the end, on a replaced state, and if the move is not stored', async () => {
    expect(await seek(9)).equal('OFFSET_OUT_OF_RANGE');
    await node.initialize(0, 2);
    expect([await seek(2), await seek(2)]).deep.equal(['LEADER_NOT_AVAILABLE', 'ok']);
    node.store(false);
    expect(await seek(8)).equal('REQUEST_TIMED_OUT');
  });
});
