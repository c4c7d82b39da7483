// DeleteRecords can move a leader's log start offset into a batch. The leader sends only complete batches, so
// the first one begins below its log start offset. A follower with an empty log must accept it.

import { expect } from 'chai';
import { append, at, FollowingFixture } from './following-fixture.ts';

describe("a leader's log that starts inside a batch", () => {
  it('is replicated to an empty follower, which starts at the same offset', async () => {
    const fixture = new FollowingFixture();
    const leader = await fixture.openLog('leader');
    await append(leader, 10);
    await append(leader, 3);
    await leader.deleteRecordsBefore(at(5));
    const log = await fixture.openLog('follower');
    const replica = fixture.follow(log);
    replica.begin();
    for (let turn = 0; turn < 4; turn++) await fixture.respond(replica, leader);
    expect(fixture.errors).to.deep.equal([]);
    expect(log.nextOffset).to.equal(13);
    expect(log.logStartOffset).to.equal(5);
    expect(replica.highWatermark).to.equal(13);
    expect(log.leaderEpochs.map(({ epoch }) => epoch)).to.deep.equal([1]);
    expect(fixture.done).to.equal(fixture.sent);
    replica.end();
    await fixture.close();
  });

  it('is fetched again after a full disk, and leaves nothing behind if the follower stops', async () => {
    const fixture = new FollowingFixture();
    const leader = await fixture.openLog('leader');
    await append(leader, 10);
    await leader.deleteRecordsBefore(at(5));
    const log = await fixture.openLog('follower');
    const replica = fixture.follow(log);
    replica.begin();
    await fixture.respond(replica, leader);
    fixture.disk.inject({ error: 'ENOSPC', operation: 'write', path: (path) => path.endsWith('.log') });
    await fixture.respond(replica, leader);
    expect(log.nextOffset).to.equal(5);
    expect(fixture.done).to.equal(1);
    const over = fixture.respond(replica, leader);
    replica.end();
    await over;
    expect(fixture.done).to.equal(2);
    expect([log.logStartOffset, log.nextOffset]).to.deep.equal([5, 5]);
    const next = fixture.follow(log);
    next.begin();
    for (let turn = 0; turn < 4; turn++) await fixture.respond(next, leader);
    expect([log.logStartOffset, log.nextOffset]).to.deep.equal([5, 10]);
    next.end();
    await fixture.close();
  });
});
