// A follower deletes the records that its leader has deleted, as far as it knows them to be committed. Log
// start offsets that arrive too early are applied later.

import { expect } from 'chai';
import { at, FollowingFixture } from './following-fixture.ts';

describe('the log start offset of a follower', () => {
  it('follows that of the leader even if it advances during an earlier deletion', async () => {
    const { scene, leader, log, replica } = await FollowingFixture.begun();
    await scene.respond(replica, leader);
    const { position } = scene.requested.at(-1)!;
    for (const logStartOffset of [at(3), at(6)])
      replica.onResponse(position, { type: 'progress', highWatermark: at(10), logStartOffset });
    await scene.clock.advance(200);
    expect(log.logStartOffset).to.equal(6);
    expect(scene.requested.at(-1)!.logStartOffset).to.equal(0);
    // DeleteRecords requests wait for this.
    expect(scene.logStarts.at(-1)).to.equal(6);
    replica.end();
    await scene.close();
  });

  it('is reported only after it is persisted, with retries if the disk is full', async () => {
    const { scene, leader, log, replica } = await FollowingFixture.begun();
    await scene.respond(replica, leader);
    const isLogStart = (path: string): boolean => path.includes('follower/log-start');
    scene.disk.inject({ operation: 'write', path: isLogStart, error: 'ENOSPC', times: 4 });
    const { position } = scene.requested.at(-1)!;
    replica.onResponse(position, { type: 'progress', highWatermark: at(10), logStartOffset: at(6) });
    await scene.clock.advance(0);
    replica.requestAgain();
    expect([log.logStartOffset, scene.requested.at(-1)!.logStartOffset]).to.deep.equal([6, 0]);
    await scene.clock.advance(150);
    expect(scene.logStarts).to.deep.equal([]);
    await scene.clock.advance(200);
    expect(scene.logStarts).to.deep.equal([6]);
    replica.requestAgain();
    expect(scene.requested.at(-1)!.logStartOffset).to.equal(6);
    expect([scene.errors, scene.clock.pending]).to.deep.equal([[], 0]);
    replica.end();
    await scene.close();
  });

  it('advances as soon as the follower knows that the deleted records are committed', async () => {
    const { scene, leader, log, replica } = await FollowingFixture.begun();
    // The leader deletes some of the batches before the follower has persisted them.
    const responded = scene.respond(replica, leader);
    for (let turn = 0; turn < 3; turn++) await Promise.resolve();
    expect(log.acknowledgeableEndOffset).to.equal(0);
    const { position } = scene.requested.at(-1)!;
    replica.onResponse(position, { type: 'progress', highWatermark: at(10), logStartOffset: at(6) });
    await responded;
    expect(log.logStartOffset).to.equal(6);
    replica.end();
    await scene.close();
  });
});
