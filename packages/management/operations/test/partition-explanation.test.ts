// Partition explanations for operators. Each test has one situation with replicas on brokers 1, 2 and 3 and
// min.insync.replicas=2.
import type { PartitionStatus, ReplicaResponse, ReplicaInfo, ReplicaRoleState } from '@tidemark/client/admin';
import { explainPartition } from '@tidemark/operations';
import { expect } from 'chai';

const described = (
  brokerId: number,
  end: number,
  parts: Partial<ReplicaInfo> & { readonly roleState: ReplicaRoleState },
): ReplicaResponse => ({
  kind: 'described',
  brokerId,
  replica: {
    topic: 'orders',
    topicId: 'id',
    partition: 0,
    brokerId,
    isLeader: parts.roleState.role === 'leader',
    inSync: true,
    logStartOffset: 0,
    highWatermark: end,
    logEndOffset: end,
    sizeBytes: 1,
    segmentCount: 1,
    damage: '',
    retentionGroups: [],
    flushedOffset: end,
    leaderEpoch: 5,
    leaderEpochs: [{ leaderEpoch: 5, startOffset: 0 }],
    ...parts,
  },
});

const follower = (brokerId: number, logEndOffset: number, inSync = true) => ({
  brokerId,
  logEndOffset,
  acknowledgedOffset: logEndOffset,
  inSync,
  lagMs: inSync ? 0 : 45_000,
});

type Leader = Extract<ReplicaRoleState, { role: 'leader' }>;
const leads = (
  end: number,
  highWatermark: number,
  followers: Leader['followers'],
  rest: Partial<Leader> = {},
): ReplicaResponse =>
  described(1, end, {
    highWatermark,
    roleState: { role: 'leader', epochStartOffset: 0, isolated: false, followers, ...rest },
  });

const follows = (
  brokerId: number,
  end: number,
  highWatermark = end,
  rest: Partial<Extract<ReplicaRoleState, { role: 'follower' }>> = {},
): ReplicaResponse =>
  described(brokerId, end, {
    highWatermark,
    roleState: { role: 'follower', leaderId: 1, state: 'fetching', ...rest },
  });

const dead = (brokerId: number): ReplicaResponse => ({
  kind: 'unknown',
  brokerId,
  cause: 'connection refused',
});

const status = (parts: Partial<PartitionStatus>): PartitionStatus => ({
  topic: 'orders',
  topicId: 'id',
  partition: 0,
  leaderId: 1,
  leaderEpoch: 5,
  partitionEpoch: 9,
  replicas: [1, 2, 3],
  inSyncReplicas: [1, 2, 3],
  offlineReplicas: [],
  eligibleLeaderReplicas: [],
  lastKnownLeaderReplicas: [],
  lostReplicas: [],
  retiredLogs: [],
  addingReplicas: [],
  removingReplicas: [],
  recovering: false,
  minInsyncReplicas: 2,
  uncleanElection: false,
  responses: [leads(100, 100, [follower(2, 100), follower(3, 100)]), follows(2, 100), follows(3, 100)],
  ...parts,
});

const explain = (parts: Partial<PartitionStatus>) => explainPartition(status(parts));
const textOf = (steps: readonly { readonly text: string }[]) => steps.map(({ text }) => text).join('\n');

describe('partition explanation', () => {
  it('healthy partition: writable, and any replica can become leader without data loss', () => {
    const reported = explain({});
    expect(reported).to.include({ state: 'healthy', underReplicated: false });
    expect(reported.writableAcksAll).to.deep.equal({ possible: true, reasons: [] });
    expect(reported.writableAcksOne.possible).to.equal(true);
    expect(reported.candidates.map(({ brokerId, by }) => [brokerId, by])).to.deep.equal([
      [1, 'in-sync'],
      [2, 'in-sync'],
      [3, 'in-sync'],
    ]);
    expect(reported.highWatermark).to.deep.equal({ offset: 100, brokerId: 1, fromLeader: true });
    expect(reported.replicas.map(({ lag }) => lag)).to.deep.equal([0, 0, 0]);
    expect(reported.next).to.deep.equal([]);
  });

  it('unwritable partition: never reported as healthy', () => {
    const reported = explain({ responses: [dead(1), follows(2, 100), follows(3, 100)] });
    expect(reported.writableAcksAll.possible).to.equal(false);
    expect(reported.state).to.equal('not-writable');
  });

  it('one broker down: writable at min.insync.replicas, with the offset last known to the leader', () => {
    const reported = explain({
      inSyncReplicas: [1, 2],
      offlineReplicas: [3],
      responses: [leads(130, 130, [follower(2, 130), follower(3, 100, false)]), follows(2, 130), dead(3)],
    });
    expect(reported.state).to.equal('at-min-isr');
    expect(reported.writableAcksAll.possible).to.equal(true);
    expect(reported.replicas[2]).to.include({
      role: 'unknown',
      membership: 'out-of-sync',
      fenced: true,
      lag: 30,
    });
    expect(reported.replicas[2]!.note).to.contain('state unknown: connection refused');
    expect(reported.candidates[2]).to.include({ by: 'unclean', available: false, automatic: false });
    expect(reported.candidates[2]!.loss.committed).to.deep.equal({ from: 100, to: 130 });
    expect(reported.candidates[2]!.loss.mayBeMore).to.equal(false);
    expect(textOf(reported.next)).to.contain('Start broker 3.');
  });

  it('below min.insync.replicas: rejects acks=all with a reason, accepts acks=1, and separates uncommitted records', () => {
    const reported = explain({
      inSyncReplicas: [1],
      offlineReplicas: [2, 3],
      eligibleLeaderReplicas: [2],
      responses: [leads(150, 120, [follower(2, 120, false), follower(3, 90, false)]), dead(2), dead(3)],
    });
    expect(reported.state).to.equal('under-min-isr');
    expect(reported.writableAcksAll.reasons).to.deep.equal([
      '1 of 2 required replicas in sync (min.insync.replicas)',
    ]);
    expect(reported.writableAcksOne.possible).to.equal(true);
    // Eligible replicas may not lead while any replica is in sync.
    expect(reported.candidates.map(({ brokerId, by }) => [brokerId, by])).to.deep.equal([
      [1, 'in-sync'],
      [2, 'unclean'],
      [3, 'unclean'],
    ]);
    expect(reported.candidates[1]!.loss).to.deep.include({
      committed: null,
      uncommitted: { from: 120, to: 150 },
    });
    expect(reported.candidates[2]!.loss).to.deep.include({
      committed: { from: 90, to: 120 },
      uncommitted: { from: 120, to: 150 },
    });
  });

  it('no leader and an empty ISR: starting an eligible broker avoids data loss', () => {
    const reported = explain({
      leaderId: -1,
      inSyncReplicas: [],
      offlineReplicas: [1, 2],
      eligibleLeaderReplicas: [2, 1],
      responses: [dead(1), dead(2), follows(3, 80, 75, { leaderId: -1, state: 'idle' })],
    });
    expect(reported.state).to.equal('offline');
    expect(reported.writableAcksOne.reasons).to.deep.equal(['the partition has no leader']);
    expect(reported.candidates.map(({ brokerId, by, available }) => [brokerId, by, available])).to.deep.equal(
      [
        [1, 'eligible', false],
        [2, 'eligible', false],
        [3, 'unclean', true],
      ],
    );
    expect(reported.next[0]!.text).to.contain('Start one of the brokers 2, 1.');
    expect(reported.next[1]!.command).to.equal('tidemark partition elect-leader orders:0 --unclean');
  });

  it('only a lagging replica left: reports the known loss, and that it may be higher', () => {
    const reported = explain({
      leaderId: -1,
      inSyncReplicas: [1],
      offlineReplicas: [1],
      responses: [
        dead(1),
        follows(2, 80, 75, { leaderId: -1, state: 'idle' }),
        follows(3, 95, 95, { leaderId: -1, state: 'idle' }),
      ],
    });
    expect(reported.highWatermark).to.deep.equal({ offset: 95, brokerId: 3, fromLeader: false });
    const [first, second, third] = reported.candidates;
    expect(first).to.include({ brokerId: 1, by: 'in-sync', available: false });
    // The controller elects the first available replica, not the one with the most records.
    expect(second).to.include({ brokerId: 2, by: 'unclean', available: true, automatic: false });
    expect(second!.loss).to.deep.include({
      committed: { from: 80, to: 95 },
      uncommitted: null,
      mayBeMore: true,
    });
    expect(second!.loss.text).to.equal(
      'would lose ALL records from offset 80 on, at least 15 committed records (offsets 80 to 94); ' +
        'the total is UNKNOWN, because no leader responds',
    );
    expect(third!.loss).to.deep.include({ committed: null, mayBeMore: true });
    expect(textOf(reported.next)).to.contain('only if that broker is permanently lost');
    expect(textOf(reported.next)).to.contain(
      'elects broker 2, which would lose ALL records from offset 80 on',
    );
  });

  // The surviving replica had been down as well: its high watermark was 0, and it lacked 25 committed
  // records.
  it('no leader responds: never reports that nothing would be lost', () => {
    const reported = explain({
      leaderId: -1,
      inSyncReplicas: [],
      offlineReplicas: [1, 2],
      eligibleLeaderReplicas: [1, 2],
      responses: [dead(1), dead(2), follows(3, 1000, 0, { leaderId: -1, state: 'idle' })],
    });
    const { loss } = reported.candidates[2]!;
    expect(loss).to.deep.include({ committed: null, uncommitted: null, mayBeMore: true });
    expect(loss.text).to.contain('ALL records from offset 1000 on').and.to.contain('UNKNOWN');
    expect(loss.text).not.to.contain('nothing');
    expect(textOf(reported.next)).to.contain('Records that were only acknowledged with acks=1 may be lost');
  });

  it('replica without a leader: is not reported as changing roles', () => {
    const replica = described(3, 9, { roleState: { role: 'changing' } });
    const orphan = { leaderId: -1, inSyncReplicas: [], responses: [dead(1), dead(2), replica] };
    expect(explain(orphan).replicas[2]!.note).to.equal('has no leader to follow');
    const changing = explain({ responses: [leads(9, 9, []), follows(2, 9), replica] });
    expect(changing.replicas[2]!.note).to.equal('changing roles');
  });

  it('dead leader: records above the high watermark on another replica count as loss', () => {
    const reported = explain({
      leaderId: -1,
      inSyncReplicas: [1],
      offlineReplicas: [1],
      responses: [
        dead(1),
        follows(2, 80, 75, { leaderId: -1, state: 'idle' }),
        follows(3, 99, 90, { leaderId: -1, state: 'idle' }),
      ],
    });
    expect(reported.candidates[1]!.loss).to.deep.include({
      committed: { from: 80, to: 90 },
      uncommitted: { from: 90, to: 99 },
      mayBeMore: true,
    });
  });

  it('dead follower: only its flushed records count', () => {
    const reported = explain({
      inSyncReplicas: [1, 2],
      offlineReplicas: [3],
      responses: [
        leads(130, 130, [follower(2, 130), { ...follower(3, 120, false), acknowledgedOffset: 100 }]),
        follows(2, 130),
        dead(3),
      ],
    });
    expect(reported.replicas[2]).to.include({ logEndOffset: 120, acknowledgedOffset: 100 });
    expect(reported.candidates[2]!.loss.committed).to.deep.equal({ from: 100, to: 130 });
  });

  it('no broker responds: all offsets are unknown', () => {
    const reported = explain({
      leaderId: -1,
      inSyncReplicas: [],
      offlineReplicas: [1, 2, 3],
      lastKnownLeaderReplicas: [2],
      responses: [dead(1), dead(2), dead(3)],
    });
    expect(reported.highWatermark).to.equal(null);
    expect(reported.candidates[0]).to.include({ brokerId: 2, by: 'last-known-leader', automatic: true });
    for (const { loss } of reported.candidates) expect(loss.text).to.contain('UNKNOWN');
    expect(textOf(reported.next)).to.contain('Start broker 2. It was the last leader');
  });

  it('retired logs: the newest is offered first, unless a running replica is newer', () => {
    const retired = (brokerId: number, leaderEpoch: number, logEndOffset: number) => ({
      topic: 'orders',
      topicId: 'id',
      partition: 0,
      brokerId,
      logStartOffset: 0,
      logEndOffset,
      sizeBytes: 1,
      leaderEpochs: [{ leaderEpoch, startOffset: 0 }],
    });
    const reported = explain({
      leaderId: -1,
      inSyncReplicas: [],
      eligibleLeaderReplicas: [1],
      offlineReplicas: [1, 2],
      responses: [dead(1), dead(2), follows(3, 50)],
      retiredLogs: [retired(4, 4, 90), retired(5, 5, 60), retired(6, 5, 70)],
    });
    expect(reported.candidates.map(({ brokerId }) => brokerId)).to.deep.equal([1, 6, 5, 2, 3, 4]);
    expect(reported.next.at(-1)!.text).to.contain('broker 6, which has an older copy with offsets 0 to 69');
  });

  it('isolated leader: not writable, with the reason and the next step', () => {
    const reported = explain({
      responses: [
        leads(100, 100, [follower(2, 100), follower(3, 100)], { isolated: true, rejection: 'isolated' }),
        follows(2, 100),
        follows(3, 100),
      ],
    });
    const reason = 'the leader, broker 1, has lost its connection to the controller';
    expect(reported.writableAcksOne).to.deep.equal({ possible: false, reasons: [reason] });
    expect(reported.writableAcksAll).to.deep.equal({ possible: false, reasons: [reason] });
    expect(reported.next[0]!.text).to.contain('cannot reach the controller');
  });

  it('leader that rejects writes: reports its reason', () => {
    const followers = [follower(2, 100), follower(3, 100)];
    const reported = explain({
      responses: [
        leads(100, 100, followers, { rejection: 'the disk is full' }),
        follows(2, 100),
        follows(3, 100),
      ],
    });
    expect(reported.writableAcksAll.reasons).to.deep.equal(['the leader rejects writes: the disk is full']);
    expect(reported.writableAcksOne.possible).to.equal(true);
  });

  it('rejected follower: reports the reason', () => {
    const error = 'the leader epoch 5 is fenced';
    const reported = explain({
      inSyncReplicas: [1, 2],
      responses: [
        leads(100, 100, [follower(2, 100), follower(3, 40, false)]),
        follows(2, 100),
        follows(3, 40, 40, { state: 'waiting', rejection: error }),
      ],
    });
    expect(reported.replicas[2]!.note).to.equal(`waiting: ${error}`);
    expect(reported.replicas[2]!.lag).to.equal(60);
    expect(textOf(reported.next)).to.contain(`has stopped fetching (waiting: ${error})`);
  });

  it('new replica without data: would lose all records', () => {
    const reported = explain({
      inSyncReplicas: [1, 2],
      addingReplicas: [3],
      responses: [
        leads(100, 100, [follower(2, 100), follower(3, -1, false)]),
        follows(2, 100),
        { kind: 'absent', brokerId: 3 },
      ],
    });
    expect(reported.replicas[2]).to.include({ role: 'absent', lag: -1 });
    expect(reported.replicas[2]!.note).to.contain('being added by a reassignment');
    expect(reported.candidates[2]!.loss.text).to.contain('ALL records');
    expect(textOf(reported.next)).to.contain('Wait until broker 3 has created its replica');
  });

  it('leader whose log cannot be opened: not writable, and may lose records', () => {
    const cause = 'the log of orders-0 could not be opened: the disk is full';
    const reported = explain({
      responses: [{ kind: 'unopened', brokerId: 1, cause }, follows(2, 100), follows(3, 100)],
    });
    expect(reported.state).to.equal('offline');
    expect(textOf(reported.next)).to.contain(
      'Broker 1 remains the leader, because no other available replica',
    );
    expect(reported.writableAcksOne.reasons).to.deep.equal([
      `the leader, broker 1, cannot open the log: ${cause}`,
    ]);
    expect(reported.replicas[0]).to.include({ role: 'unopened', note: `log not opened: ${cause}` });
    expect(reported.candidates[0]!.loss.mayBeMore).to.equal(true);
    expect(textOf(reported.next)).to.contain(
      'Broker 1 could not open the log. If its disk is full, free up space.',
    );
  });

  it('last replica has lost records: accepting the loss is the last step, and only then', () => {
    const stepsFor = (cause: string) =>
      explain({ responses: [{ kind: 'unopened', brokerId: 1, cause }, follows(2, 100), follows(3, 100)] })
        .next;
    expect(stepsFor('create the file orders-0/accept-data-loss').at(-1)?.command).to.equal(
      'mkdir -p LOG_DIR/orders-0 && touch LOG_DIR/orders-0/accept-data-loss',
    );
    expect(textOf(stepsFor('the disk is full'))).not.to.contain('Accept the loss');
  });

  it('replica with a damaged batch: writable, with the state of the repair', () => {
    const roleState = { role: 'follower', leaderId: 1, state: 'fetching' } as const;
    const damaged = described(2, 100, { roleState, damage: 'Offset 5 cannot be read.' });
    const reported = explain({ responses: [leads(100, 100, []), damaged, follows(3, 100)] });
    expect(reported.state).to.equal('damaged');
    expect(reported.replicas[1]!.note).to.equal('has a damaged batch');
    expect(textOf(reported.next)).to.contain('Check the disk of broker 2. Offset 5 cannot be read.');
  });

  it('in-sync replica missing on its broker: may lose records', () => {
    const reported = explain({
      responses: [leads(100, 100, []), { kind: 'absent', brokerId: 2 }, follows(3, 100)],
    });
    expect(reported.candidates[1]!.loss.mayBeMore).to.equal(true);
  });

  it('unresponsive leader: not writable, and the known offsets are marked as outdated', () => {
    const reported = explain({ responses: [dead(1), follows(2, 100, 95), follows(3, 100, 90)] });
    expect(reported.writableAcksAll.reasons[0]).to.contain('does not respond: connection refused');
    expect(reported.highWatermark).to.deep.equal({ offset: 95, brokerId: 2, fromLeader: false });
    expect(reported.replicas.map(({ lag }) => lag)).to.deep.equal([-1, -1, -1]);
    expect(textOf(reported.next)).to.contain('Broker 1 is the leader, but does not respond');
  });
});
