// DeleteRecords can move a leader's log start offset into a batch. The leader sends only complete batches, so the first one begins below
// its log start offset. A follower with an empty log must accept it.

import { expect } from 'chai';
import { append, at, FollowingScene } from './following-scene.ts';

describe("a leader's log that starts inside a batch", () => {
  it('is replicated to an empty follower, which starts at the same offset', async () => {
    const scene = new FollowingScene();
    const leader = await scene.openLog('leader');
    await append(leader, 10);
    await append(leader, 3);
    await leader.deleteRecordsBefore(at(5));
    const log = await scene.openLog('follower');
    const replica = scene.follow(log);
    replica.begin();
    for (let turn = 0; turn < 4; turn++) await scene.answer(replica, leader);
    expect(scene.errors).to.deep.equal([]);
    expect(log.nextOffset).to.equal(13);
    expect(log.logStartOffset).to.equal(5);
    expect(replica.highWatermark).to.equal(13);
    expect(log.leaderEpochs.map(({ epoch }) => epoch)).to.deep.equal([1]);
    expect(scene.done).to.equal(scene.sent);
    replica.end();
    await scene.close();
  });

  it('is fetched again after a full disk, and leaves nothing behind if the follower stops', async () => {
    const scene = new FollowingScene();
    const leader = await scene.openLog('leader');
    await append(leader, 10);
    await leader.deleteRecordsBefore(at(5));
    const log = await scene.openLog('follower');
    const replica = scene.follow(log);
    replica.begin();
    await scene.answer(replica, leader);
    scene.disk.inject({ error: 'ENOSPC', operation: 'write', path: (path) => path.endsWith('.log') });
    await scene.answer(replica, leader);
    expect(log.nextOffset).to.equal(5);
    expect(scene.done).to.equal(1);
    const over = scene.answer(replica, leader);
    replica.end();
    await over;
    expect(scene.done).to.equal(2);
    expect([log.logStartOffset, log.nextOffset]).to.deep.equal([5, 5]);
    const next = scene.follow(log);
    next.begin();
    for (let turn = 0; turn < 4; turn++) await scene.answer(next, leader);
    expect([log.logStartOffset, log.nextOffset]).to.deep.equal([5, 10]);
    next.end();
    await scene.close();
  });
});
