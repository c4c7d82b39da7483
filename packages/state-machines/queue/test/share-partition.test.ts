import { expect } from 'chai';
import { LOCK_LOST_FLAG } from '../src/record-states.ts';
import { Fixture } from './fixture.ts';

describe('a share partition', () => {
  it('gives each batch to one member and finishes accepted records', () => {
    const fixture = new Fixture();
    expect(fixture.fetch('a')).equal('0-9 #1');
    expect(fixture.fetch('b')).equal('10-19 #1');
    expect(fixture.say('b', 'accept', 10, 19)).equal('ok');
    expect(fixture.partition.startOffset).equal(0);
    expect(fixture.say('a', 'accept', 0, 9)).equal('ok');
    expect(fixture.partition.startOffset).equal(20);
  });

  it('delivers failed records again before new ones, with a higher count', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    expect(fixture.say('a', 'fail', 3, 4)).equal('ok');
    expect(fixture.fetch('b')).equal('3-4 #2');
    expect(fixture.fetch('b')).equal('10-19 #1');
  });

  it('does not count a delivery that the member releases', () => {
    const fixture = new Fixture();
    for (let round = 0; round < 10; round++) {
      expect(fixture.fetch('a')).equal('0-9 #1');
      expect(fixture.say('a', 'release', 0, 9)).equal('ok');
    }
  });

  it('lets failed records wait without blocking others', () => {
    const fixture = new Fixture({ retryDelayMs: (failures) => 1_000 * failures });
    fixture.fetch('a');
    fixture.say('a', 'fail', 0);
    expect(fixture.fetch('b')).equal('10-19 #1');
    expect(fixture.partition.nextDeadlineMs).equal(1_000);
    fixture.pass(999);
    expect(fixture.partition.status.waiting).equal(1);
    fixture.pass(1);
    expect(fixture.fetch('b')).equal('0-0 #2');
    fixture.say('b', 'fail', 0);
    fixture.pass(1_999);
    expect(fixture.partition.status.waiting).equal(1);
    fixture.pass(1);
    expect(fixture.fetch('b')).equal('0-0 #3');
  });

  it('delivers the records of an expired lock to others, and notifies the late member', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    fixture.pass(29_999);
    expect(fixture.say('a', 'start', 0, 9)).equal('ok');
    fixture.pass(1);
    expect(fixture.say('a', 'accept', 0)).equal('INVALID_RECORD_STATE');
    expect(fixture.fetch('b', { reportsStarts: true })).equal('0-9 #2');
    expect(fixture.say('a', 'accept', 0)).equal('INVALID_RECORD_STATE');
    expect(fixture.say('b', 'accept', 0, 9)).equal('ok');
    // Kafka reports no error for this one.
    expect(fixture.say('a', 'accept', 0)).equal('INVALID_RECORD_STATE');
  });

  it('extends the lock of renewed records only', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    fixture.pass(20_000);
    expect(fixture.say('a', 'renew', 0, 4)).equal('ok');
    fixture.pass(10_000);
    expect(fixture.fetch('b', { reportsStarts: true })).equal('5-9 #1');
    fixture.pass(19_999);
    expect(fixture.say('a', 'accept', 0, 4)).equal('ok');
  });

  it('rejects lock renewals if the group does not allow them', () => {
    const fixture = new Fixture({ canRenew: false });
    fixture.fetch('a');
    expect(fixture.say('a', 'renew', 0, 4)).equal('INVALID_RECORD_STATE');
    expect(fixture.say('a', 'accept', 0, 4)).equal('ok');
  });

  it('delivers the records of a member that has gone to others at once', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    fixture.fetch('b');
    fixture.partition.memberGone('a', 'closed');
    expect(fixture.fetch('c')).equal('0-9 #2');
    expect(fixture.say('b', 'accept', 10, 19)).equal('ok');
  });

  it('rejects acknowledgements of records that were not delivered, and applies none of a rejected request', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    expect(fixture.say('a', 'accept', 5, 10)).equal('INVALID_REQUEST');
    expect(fixture.say('a', 'accept', 5, 4)).equal('INVALID_REQUEST');
    expect(fixture.say('b', 'accept', 5)).equal('INVALID_RECORD_STATE');
    const twice = [
      { firstOffset: 2, lastOffset: 4, types: ['accept' as const] },
      { firstOffset: 0, lastOffset: 2, types: ['accept' as const] },
    ];
    expect(fixture.partition.acknowledge('a', twice, fixture.time)?.error).equal('INVALID_RECORD_STATE');
    const wrongCount = [{ firstOffset: 0, lastOffset: 2, types: ['accept' as const, 'reject' as const] }];
    expect(fixture.partition.acknowledge('a', wrongCount, fixture.time)?.error).equal('INVALID_REQUEST');
    expect(fixture.partition.status.locked).equal(10);
  });

  it('takes one type for each record', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    const types = ['accept', 'accept', 'fail', 'reject'] as const;
    fixture.partition.acknowledge('a', [{ firstOffset: 0, lastOffset: 3, types }], fixture.time);
    expect(fixture.partition.status).deep.equal({ available: 1, locked: 6, waiting: 0, blocked: 0, dead: 0 });
    expect(fixture.partition.startOffset).equal(2);
  });

  it('delivers a failing batch in smaller parts, so that one bad record does not exhaust the others', () => {
    const fixture = new Fixture({ batchSize: 20, logEnd: 20 });
    const deliveries: string[] = [];
    for (let fetched = fixture.fetch('a'); fetched !== ''; fetched = fixture.fetch('a')) {
      deliveries.push(fetched);
      const [first, last] = fetched.split(' ')[0]!.split('-').map(Number) as [number, number];
      // The application fails at record 7, and its client returns the rest unhandled.
      for (let at = first; at <= last; at++) {
        const isReached = at < 7 || first > 7;
        fixture.say('a', deliveries.length > 3 && isReached ? 'accept' : 'fail', at);
      }
    }
    expect(deliveries.slice(0, 4)).deep.equal(['0-19 #1', '0-19 #2', '0-19 #3', '0-9 #4']);
    expect(deliveries).includes('7-7 #5');
    expect(fixture.partition.droppedCount).equal(1);
    expect(fixture.partition.startOffset).equal(20);
  });

  it('keeps dead records until their dead letters are stored', () => {
    const fixture = new Fixture({ hasDeadLetters: true, deliveryLimit: 2, batchSize: 2, logEnd: 2 });
    fixture.fetch('a');
    fixture.say('a', 'reject', 0);
    fixture.say('a', 'fail', 1);
    expect(fixture.fetch('a')).equal('1-1 #2');
    fixture.pass(30_000);
    expect(fixture.partition.takeDeadLetters()).deep.equal([
      { firstOffset: 0, lastOffset: 0, cause: 'rejected', deliveryCount: 1, reason: undefined },
      { firstOffset: 1, lastOffset: 1, cause: 'deliveries exhausted', deliveryCount: 2, reason: undefined },
    ]);
    expect(fixture.fetch('a')).equal('');
    expect(fixture.partition.startOffset).equal(0);
    fixture.partition.deadLettersStored(0, 1);
    expect(fixture.partition.startOffset).equal(2);
    expect(fixture.partition.droppedCount).equal(0);
  });

  it('divides batches only if the client wants an exact number', () => {
    const fixture = new Fixture();
    expect(fixture.fetch('a', { maxRecords: 3, batches: 3 })).equal('0-9 #1');
    expect(fixture.fetch('a', { maxRecords: 3, isExact: true })).equal('10-12 #1');
    expect(fixture.fetch('a', { maxRecords: 30, isExact: true })).equal('13-19 #1');
  });

  it('delivers nothing while the limit of locks is reached', () => {
    const fixture = new Fixture({ maxLocks: 15 });
    fixture.fetch('a');
    fixture.fetch('a');
    expect(fixture.fetch('b')).equal('limit');
    fixture.say('a', 'accept', 0, 9);
    expect(fixture.fetch('b')).equal('20-29 #1');
  });

  it('delivers only known records while the stored state is too large', () => {
    const fixture = new Fixture({ maxStoredBatches: 3 });
    fixture.fetch('a');
    fixture.say('a', 'accept', 3);
    fixture.say('a', 'fail', 5);
    expect(fixture.fetch('a')).equal('5-5 #2');
    expect(fixture.fetch('a')).equal('limit');
    fixture.say('a', 'accept', 0, 2);
    fixture.say('a', 'accept', 4, 9);
    expect(fixture.fetch('a')).equal('10-19 #1');
  });

  it('skips offsets without records, also very many', () => {
    const { partition, time } = new Fixture();
    const acquire = (firstOffset: number, endOffset: number, batches: [number, number][]): unknown =>
      partition.acquire(
        'a',
        {
          firstOffset,
          endOffset,
          maxRecords: 500,
          isExact: false,
          batches: batches.map(([first, last]) => ({ firstOffset: first, lastOffset: last })),
        },
        time,
      );
    expect(acquire(0, 1e12, [])).deep.equal([]);
    expect(partition.startOffset).equal(1e12);
    acquire(1e12, 1e12 + 5_000_100, [
      [1e12 + 10, 1e12 + 19],
      [1e12 + 5_000_000, 1e12 + 5_000_009],
    ]);
    expect(partition.status.locked).equal(20);
    expect(partition.startOffset).equal(1e12 + 10);
    expect(partition.endOffset).equal(1e12 + 5_000_100);
  });

  it('forgets records that were deleted from the log, and ignores their acknowledgements', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    fixture.partition.logStartMoved(5);
    expect(fixture.partition.startOffset).equal(5);
    expect(fixture.say('a', 'accept', 0, 9)).equal('ok');
    fixture.partition.logStartMoved(1_000_000);
    expect(fixture.partition.window.nextOffset).equal(1_000_000);
    expect(fixture.partition.deletedCount).equal(1_000_000 - 5);
  });

  it('does not count records as missed that were deleted before the group began', () => {
    const { partition } = new Fixture();
    partition.logStartMoved(50);
    expect(partition.deletedCount).equal(0);
  });

  it('takes back what a member has not received', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    fixture.partition.takeBack('a', [{ firstOffset: 0, lastOffset: 9, deliveryCount: 1 }]);
    expect(fixture.fetch('b')).equal('0-9 #1');
    fixture.partition.takeBack('a', [{ firstOffset: 0, lastOffset: 9, deliveryCount: 1 }]);
    expect(fixture.partition.status.locked).equal(10);
  });

  it('does not take back a later delivery to the same member', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    fixture.say('a', 'start', 0, 9);
    fixture.partition.tick({ nowMs: fixture.partition.nextDeadlineMs });
    expect(fixture.fetch('a', { reportsStarts: true })).equal('0-9 #2');
    fixture.partition.takeBack('a', [{ firstOffset: 0, lastOffset: 9, deliveryCount: 1 }]);
    expect(fixture.partition.status.locked).equal(10);
  });

  it('stores deliveries and locks, so that another leader continues with them', () => {
    const fixture = new Fixture({ retryDelayMs: () => 1_000 });
    fixture.fetch('a');
    fixture.say('a', 'start', 0, 9);
    fixture.say('a', 'accept', 2, 3);
    fixture.say('a', 'fail', 9);
    const stored = fixture.partition.takeChanges(fixture.time);
    const lockOrDelay = { timestampMs: 1_030_000, waitMs: 30_000, member: 'a' };
    expect(stored).deep.equal({
      startOffset: 0,
      completeCount: 2,
      batches: [
        { firstOffset: 0, lastOffset: 1, state: 'available', deliveryCount: 1, lockOrDelay },
        { firstOffset: 2, lastOffset: 3, state: 'acknowledged', deliveryCount: 0 },
        { firstOffset: 4, lastOffset: 8, state: 'available', deliveryCount: 1, lockOrDelay },
        {
          firstOffset: 9,
          lastOffset: 9,
          state: 'available',
          deliveryCount: 1,
          lockOrDelay: { timestampMs: 1_001_000, waitMs: 1_000, member: undefined },
        },
      ],
    });
    expect(fixture.partition.takeChanges(fixture.time)).equal(undefined);
    const next = new Fixture({ state: stored! });
    expect(next.fetch('b')).equal('10-19 #1');
    expect(next.say('a', 'accept', 0, 1)).equal('ok');
    next.pass(1_000);
    expect(next.fetch('b')).equal('9-9 #2');
    next.pass(29_000);
    expect(next.fetch('b', { reportsStarts: true })).equal('4-8 #2');
  });

  it('does not extend a retry delay if the clock of the next leader is behind', () => {
    const lockOrDelay = { timestampMs: 90_000_000_000, waitMs: 1_000, member: undefined };
    const waiting = {
      firstOffset: 0,
      lastOffset: 0,
      state: 'available',
      deliveryCount: 1,
      lockOrDelay,
    } as const;
    const fixture = new Fixture({ state: { startOffset: 0, batches: [waiting] } });
    fixture.pass(990);
    expect(fixture.fetch('a')).equal('1-9 #1');
    fixture.pass(10);
    expect(fixture.fetch('a')).equal('0-0 #2');
  });

  it('extends a lock by the delays of its broker, but not by those before the lock', () => {
    const fixture = new Fixture();
    fixture.partition.excuse(5_000);
    fixture.fetch('a');
    fixture.partition.takeChanges(fixture.time);
    fixture.partition.excuse(2_000);
    fixture.pass(31_999);
    expect(fixture.partition.takeChanges(fixture.time)).equal(undefined);
    fixture.pass(1);
    expect(fixture.partition.takeChanges(fixture.time)?.batches[0]).include({ state: 'available' });
  });

  it('stores that a lock has expired, because the next leader would keep it', () => {
    const fixture = new Fixture();
    fixture.fetch('a');
    fixture.partition.takeChanges(fixture.time);
    fixture.pass(30_000);
    const stored = fixture.partition.takeChanges(fixture.time);
    expect(stored?.batches).deep.equal([
      { firstOffset: 0, lastOffset: 9, state: 'available', deliveryCount: 0, flags: LOCK_LOST_FLAG },
    ]);
  });
});
