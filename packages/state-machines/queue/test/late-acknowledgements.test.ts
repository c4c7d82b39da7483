// What counts after a lock has expired, and which ways to lose a lock use an attempt.

import { expect } from 'chai';
import type { AcknowledgeType } from '@tidemark/queue';
import { Fixture, nameOf } from './fixture.ts';

const REPORTS = { reportsStarts: true };
const ONE_RECORD = { batchSize: 1, logEnd: 1, hasDeadLetters: true };

/** Acknowledges record 0 as our own clients do, with its delivery count. */
function say({ partition, time }: Fixture, member: string, type: AcknowledgeType, deliveryCount = 1): string {
  const acknowledgement = { firstOffset: 0, lastOffset: 0, types: [type], deliveryCount };
  return nameOf(partition.acknowledge(member, [acknowledgement], time));
}

/** Member `a` has had record 0 for 30 s. */
function overdue(isStarted: boolean, deliveryLimit = 5): Fixture {
  const fixture = new Fixture({ ...ONE_RECORD, deliveryLimit });
  fixture.fetch('a', REPORTS);
  if (isStarted) say(fixture, 'a', 'start');
  fixture.pass(30_000);
  return fixture;
}

const nextLeader = ({ partition, time }: Fixture): Fixture =>
  new Fixture({ ...ONE_RECORD, ...partition.settings, state: partition.takeChanges(time)! });

describe('a late acknowledgement', () => {
  it('has its usual effect while no other member has the record, also at the next leader', () => {
    const effects = { accept: '', reject: '', renew: '', fail: '0-0 #2', release: '0-0 #1' };
    for (const [type, next] of Object.entries(effects)) {
      for (const isStarted of [true, false]) {
        for (const fixture of [overdue(isStarted), nextLeader(overdue(isStarted))]) {
          expect(say(fixture, 'a', type as AcknowledgeType), type).equal('ok');
          expect(fixture.fetch('b', REPORTS), type).equal(next);
        }
      }
    }
  });

  it('is rejected while another member holds the record, and after a later attempt', () => {
    for (const isStarted of [true, false]) {
      const fixture = overdue(isStarted);
      fixture.fetch('b', REPORTS);
      expect(say(fixture, 'a', 'accept')).equal('INVALID_RECORD_STATE');
    }
    const fixture = overdue(true);
    fixture.fetch('b', REPORTS);
    say(fixture, 'b', 'start', 2);
    fixture.pass(30_000);
    expect(say(fixture, 'a', 'release')).equal('INVALID_RECORD_STATE');
    expect(fixture.fetch('c', REPORTS)).equal('0-0 #3');
  });

  it('replaces a further delivery to the same member, unless that has started', () => {
    for (const hasStarted of [false, true]) {
      const fixture = overdue(true);
      expect(fixture.fetch('a', REPORTS)).equal('0-0 #2');
      if (hasStarted) say(fixture, 'a', 'start', 2);
      expect(say(fixture, 'a', 'accept')).equal(hasStarted ? 'INVALID_RECORD_STATE' : 'ok');
    }
  });

  it('cannot be a start, or repeat a result', () => {
    const fixture = overdue(false);
    expect(say(fixture, 'a', 'start')).equal('INVALID_RECORD_STATE');
    expect(say(fixture, 'a', 'fail')).equal('ok');
    expect(say(fixture, 'a', 'release')).equal('INVALID_RECORD_STATE');
  });

  it('has 15 s on the last attempt, after which the record is a dead letter', () => {
    const saved = overdue(true, 1);
    saved.pass(14_990);
    expect([say(saved, 'a', 'accept'), saved.partition.takeDeadLetters()]).deep.equal(['ok', []]);
    const lost = overdue(true, 1);
    say(lost, 'a', 'renew');
    // A repeated start does not extend the lock.
    say(lost, 'a', 'start');
    lost.pass(44_990);
    expect(lost.partition.takeDeadLetters()).length(0);
    lost.pass(10);
    expect(lost.partition.takeDeadLetters()).length(1);
    expect(say(lost, 'a', 'accept')).equal('INVALID_RECORD_STATE');
  });

  it('from a Kafka client counts only in a queue', () => {
    for (const isQueue of [true, false]) {
      for (const deliveryLimit of [1, 5]) {
        const fixture = new Fixture({ ...ONE_RECORD, isQueue, deliveryLimit });
        fixture.fetch('a');
        fixture.pass(30_000);
        expect(fixture.say('a', 'accept', 0)).equal(isQueue ? 'ok' : 'INVALID_RECORD_STATE');
      }
    }
  });
});

describe('a share session in a queue', () => {
  it('uses no attempt if it is closed, and one if its connection fails', () => {
    const fixture = new Fixture({ ...ONE_RECORD, isQueue: true, deliveryLimit: 1 });
    for (const departure of ['closed', 'closed', 'lost'] as const) {
      expect(fixture.fetch('a')).equal('0-0 #1');
      fixture.partition.memberGone('a', departure);
    }
    expect(fixture.partition.takeDeadLetters()).length(1);
  });
});
