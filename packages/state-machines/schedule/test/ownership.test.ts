import { expect } from 'chai';
import type { Owner } from '@tidemark/codec';
import { encodeUtf8, failure, type Offset } from '@tidemark/core';
import type { RecurringPause, ScheduleChangeRequester } from '@tidemark/schedule';
import { LIMITS, orders as destination, record, Schedules, START_MS } from './schedules.ts';

const DENIED = 'TOPIC_AUTHORIZATION_FAILED';
const ownerOf = (user: string): Owner => ({ principal: `User:${user}`, host: '10.0.0.1', clientId: '' });
const as = (user: string): ScheduleChangeRequester => ({
  caller: ownerOf(user),
  mayDelete: user === 'operator',
});

function put(
  schedules: Schedules,
  user: string,
  name: string,
  expression = '0/10 * * * * ?',
): string | undefined {
  const payload = encodeUtf8(name);
  return schedules.responseText({
    type: 'repeat',
    destination,
    name,
    expression,
    timeZone: 'UTC',
    payload,
    requester: as(user),
    owner: ownerOf(user),
  });
}

describe('the owner of a record', () => {
  let schedules: Schedules;
  const failOver = (): void => {
    schedules.compact();
    schedules = schedules.failedOver();
  };
  const cancel = (user: string, offset: number): string | undefined =>
    schedules.responseText({ type: 'cancel', destination, offset: offset as Offset, requester: as(user) });
  const move = (user: string, offset: number): string | undefined =>
    schedules.responseText({
      type: 'reschedule',
      destination,
      offset: offset as Offset,
      dueMs: START_MS + 9_000,
      payload: encodeUtf8('moved'),
      requester: as(user),
    });
  const cancelRecurring = (user: string, name: string): string | undefined =>
    schedules.responseText({ type: 'cancelRecurring', destination, name, requester: as(user) });
  beforeEach(() => {
    schedules = new Schedules();
  });

  it('can cancel and move it, and so can a user who may delete, but no other', () => {
    schedules.accept(...[1, 2].map((offset) => ({ ...record(offset, 5_000), owner: 'User:ann' })));
    expect([cancel('bob', 1), move('bob', 1)]).to.deep.equal([DENIED, DENIED]);
    expect([move('ann', 1), move('operator', 2)]).to.deep.equal(['RESCHEDULED', 'RESCHEDULED']);
    failOver();
    expect([cancel('bob', 1), cancel('bob', 2)]).to.deep.equal([DENIED, DENIED]);
    expect([cancel('operator', 1), cancel('ann', 2)]).to.deep.equal(['CANCELLED', 'CANCELLED']);
  });

  it('can replace and cancel a recurring record until another user takes it over', () => {
    put(schedules, 'ann', 'report');
    schedules.pass(10_000);
    failOver();
    expect([put(schedules, 'bob', 'report'), cancelRecurring('bob', 'report')]).to.deep.equal([
      DENIED,
      DENIED,
    ]);
    expect([
      put(schedules, 'ann', 'report', '0 * * * * ?'),
      put(schedules, 'operator', 'report', '0 * * * * ?'),
    ]).to.deep.equal(['ok', 'ok']);
    expect([cancelRecurring('ann', 'report'), cancelRecurring('operator', 'report')]).to.deep.equal([
      DENIED,
      'CANCELLED',
    ]);
  });

  it('may be missing: the record is delivered, and every writer can change it or take it over', () => {
    schedules.accept(record(1, 5_000), record(2, 5_000));
    schedules.repeat('report', '0/10 * * * * ?');
    expect(cancel('ann', 1)).to.equal('CANCELLED');
    schedules.pass(10_000);
    expect(schedules.delivered).to.deep.equal(['r2', 'report']);
    expect(put(schedules, 'ann', 'report')).to.equal('ok');
    expect([cancelRecurring('bob', 'report'), cancelRecurring('ann', 'report')]).to.deep.equal([
      DENIED,
      'CANCELLED',
    ]);
  });

  it('has a limited number of recurring records', () => {
    schedules = new Schedules(undefined, { ...LIMITS, maxRecurringPerUser: 2 });
    expect(['a', 'b', 'c', 'a'].map((name) => put(schedules, 'ann', name))).to.deep.equal([
      'ok',
      'ok',
      'POLICY_VIOLATION',
      'ok',
    ]);
    expect(put(schedules, 'bob', 'c')).to.equal('ok');
    schedules.pass(10_000);
    cancelRecurring('ann', 'a');
    expect(['d', 'e'].map((name) => put(schedules, 'ann', name))).to.deep.equal(['ok', 'POLICY_VIOLATION']);
  });

  it('is kept when the records of many other owners are removed @extended', () => {
    const owned = Array.from({ length: 3_000 }, (_, at) => ({
      ...record(at, at % 1_000 === 999 ? 9_000 : 1),
      owner: `User:${at}`,
    }));
    schedules.accept(...owned);
    schedules.pass(10);
    const owners = schedules.shard.list(destination, 0 as Offset, 10).map(({ owner }) => owner);
    expect(owners).to.deep.equal(['User:999', 'User:1999', 'User:2999']);
  });
});

describe('a paused recurring record', () => {
  const pause: RecurringPause = { reason: failure(DENIED), scope: 'owner', retryMs: 1_000 };
  const deliveredAt = ({ topic }: Schedules): readonly string[] =>
    topic.records.map(({ text, atMs }) => `${text} ${atMs / 1_000}`);

  it('delays no other record, and is delivered once for all missed times', () => {
    const schedules = new Schedules();
    put(schedules, 'ann', 'a');
    put(schedules, 'bob', 'b');
    schedules.accept(record(1, 10_001));
    schedules.pauseOf = ({ name }) => (name === 'a' ? pause : undefined);
    schedules.pass(24_500);
    expect(schedules.shard.pauseReason(destination, 'a')).to.equal(pause.reason);
    schedules.pauseOf = () => undefined;
    schedules.pass(1_000);
    expect(deliveredAt(schedules)).to.deep.equal(['b 10', 'r1 10.001', 'b 20', 'a 25']);
    expect(schedules.shard.pauseReason(destination, 'a')).to.equal(undefined);
  });

  it('pauses the due records of its owner with it, which then take turns', () => {
    const schedules = new Schedules();
    for (const name of ['a', 'b', 'c']) put(schedules, 'ann', name, '* * * * * ?');
    let checks = 0;
    let nextMs = 0;
    // A quota of one record in 2 s.
    schedules.pauseOf = () => {
      checks += 1;
      if (schedules.nowMs < nextMs) return pause;
      nextMs = schedules.nowMs + 2_000;
      return undefined;
    };
    schedules.pass(11_000);
    expect(deliveredAt(schedules)).to.deep.equal(['a 1', 'b 3', 'c 5', 'a 7', 'b 9', 'c 11']);
    expect(checks, 'one for each delivery, and one a second').to.equal(6 + 11);
  });

  it('is checked again if it is replaced during the check', () => {
    const schedules = new Schedules();
    put(schedules, 'ann', 'a');
    schedules.pauseOf = ({ owner }) => {
      if (owner?.principal !== 'User:ann') return pause;
      put(schedules, 'operator', 'a');
      return undefined;
    };
    schedules.pass(12_000);
    expect(schedules.shard.pauseReason(destination, 'a')).to.equal(pause.reason);
    expect(schedules.delivered).to.deep.equal([]);
  });

  it('is checked again if the beginning of its delivery cannot be stored', () => {
    const schedules = new Schedules();
    put(schedules, 'ann', 'a');
    schedules.isFull = true;
    schedules.pass(12_500);
    schedules.isFull = false;
    schedules.pass(1_000);
    expect(deliveredAt(schedules)).to.deep.equal(['a 13']);
  });
});
