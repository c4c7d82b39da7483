import { CronSchedule } from '@tidemark/schedule';
import { expect } from 'chai';

// The corner cases of Quartz 2.5.2.

const START = '2026-01-01T00:00:00Z';

function parsed(expression: string, timeZone = 'UTC', from = START): CronSchedule {
  const result = CronSchedule.parse(expression, timeZone, Date.parse(from));
  if (!result.ok) throw new Error(result.message);
  return result.schedule;
}

/** The next times after `from`, without seconds. */
function times(expression: string, count: number, timeZone = 'UTC', from = START): string[] {
  const schedule = parsed(expression, timeZone, from);
  const next: string[] = [];
  for (let at = schedule.nextAfter(Date.parse(from)); at !== undefined && next.length < count;) {
    next.push(new Date(at).toISOString().slice(0, 16));
    at = schedule.nextAfter(at);
  }
  return next;
}

/** Noon on these days of January 2026, which begins on a Thursday. */
const january = (...days: number[]): string[] =>
  days.map((day) => `2026-01-${String(day).padStart(2, '0')}T12:00`);

describe('a cron schedule', () => {
  const cases: readonly (readonly [string, readonly string[]])[] = [
    ['0 0 12 * * ?', january(1, 2, 3)],
    ['0 0 12 ? * 1', january(4, 11)],
    ['0 0 12 ? * 7', january(3, 10)],
    ['0 0 12 ? * L', january(3, 10)],
    ['0 0 12 ? * mon-fri', january(1, 2, 5)],
    ['0 0 12 ? * SAT-MON', january(3, 4, 5, 10)],
    ['0 0 12 ? * 6L', january(30)],
    ['0 0 12 ? * 6#3', january(16)],
    ['0 0 12 L * ?', january(31)],
    ['0 0 12 L-3 * ?', ['01-28', '02-25', '03-28', '04-27'].map((day) => `2026-${day}T12:00`)],
    ['0 0 12 L-27 2 ? 2027-2028', ['2027-02-01T12:00', '2028-02-02T12:00']],
    ['0 0 12 30-2 * ?', [...january(1, 2, 30, 31), '2026-02-01T12:00']],
    ['0 0 12 LW * ?', january(30)],
    ['0 0 12 15W * ?', january(15)],
    // On a Sunday and a Saturday, but never in another month.
    ['0 0 12 1W 2,8 ?', ['2026-02-02T12:00', '2026-08-03T12:00']],
    ['0 0 12 31W 2-5 ?', ['2026-03-31T12:00', '2026-05-29T12:00']],
    ['0 0 22-2 * * ?', ['00', '01', '02', '22', '23'].map((hour) => `2026-01-01T${hour}:00`).slice(1)],
    ['0 0 22-3/2 * * ?', ['02', '22'].map((hour) => `2026-01-01T${hour}:00`)],
    ['0 0 23-1/5 * * ?', ['2026-01-01T23:00', '2026-01-02T23:00']],
    ['0 0 12 1 NOV-FEB ?', ['2026-01-01T12:00', '2026-02-01T12:00', '2026-11-01T12:00']],
    ['0 0/7 0 * * ?', ['07', '14', '21', '28', '35', '42', '49', '56'].map((m) => `2026-01-01T00:${m}`)],
    ['0 0 0 1 7/6 ?', ['2026-07-01T00:00', '2027-07-01T00:00']],
    ['0 0 12 1 1 ? 2199', ['2199-01-01T12:00']],
    ['0 0 12 1 1 ? 2030-2031', ['2030-01-01T12:00', '2031-01-01T12:00']],
    // Unix cron.
    ['0 12 * * *', january(1, 2, 3)],
    ['0 12 * * 0', january(4, 11)],
    ['0 12 * * 7', january(4, 11)],
    ['0 12 * * 1', january(5, 12)],
    ['0 12 * * 0-7', january(1, 2, 3, 4, 5, 6, 7)],
    ['0 12 * * 5-7', january(2, 3, 4, 9)],
    ['0 12 * * fri-sun', january(2, 3, 4, 9)],
    ['0 12 * jan Mon,3', january(5, 7, 12)],
    ['0 12 * * */2', january(1, 3, 4, 6, 8)],
    ['0 12 * * 1-5/2', january(2, 5, 7, 9)],
    ['0 12 * * 5L', january(30)],
    ['0 12 * * 0#2', january(11)],
    ['0 12 */10 * *', january(1, 11, 21, 31)],
    ['0 12 1 */3 *', ['2026-01-01T12:00', '2026-04-01T12:00']],
    ['0 12 13 * 5', january(2, 9, 13, 16)],
    ['0 12 */10 * 1', january(1, 5, 11, 12)],
    ['0 12 */1 * 1', january(5, 12)],
    ['0 12 30 2 1', ['2026-02-02T12:00', '2026-02-09T12:00']],
    ['*/20 1 * * *', ['00', '20', '40'].map((minute) => `2026-01-01T01:${minute}`)],
    ['@hourly', ['2026-01-01T01:00', '2026-01-01T02:00']],
    ['@daily', ['2026-01-02T00:00', '2026-01-03T00:00']],
    ['@weekly', ['2026-01-04T00:00', '2026-01-11T00:00']],
    ['@monthly', ['2026-02-01T00:00', '2026-03-01T00:00']],
    ['@yearly', ['2027-01-01T00:00', '2028-01-01T00:00']],
  ];
  for (const [expression, expected] of cases) {
    it(`${expression} fires at ${expected.join(', ')}`, () => {
      expect(times(expression, expected.length)).to.deep.equal(expected);
    });
  }

  it('rejects what Quartz rejects, and what never fires', () => {
    const rejected: readonly (readonly [string, string])[] = [
      ['0 0 12 * * *', 'must have ? in either'],
      ['0 0 12 ? * ?', 'must have ? in either'],
      ['0 0 12 13 * 6', 'must have ? in either'],
      ['0 12 * * ?', 'has five fields and a ?'],
      ['0 12 * *', 'must have 5 fields'],
      ['@reboot', 'is not one of @yearly'],
      ['0 12 * * 8', 'invalid day of week'],
      ['0 12 * * 1,', 'invalid day of week'],
      ['0 12 * * */0', 'invalid day of week'],
      ['60 12 * * *', 'is not valid'],
      ['0 12 32 * 1', 'is not valid'],
      ['0 12 30 2 *', 'never fires'],
      ['0 ? 12 * * ?', 'invalid field: ?'],
      ['0 0 12 ? * +2', 'invalid field: +2'],
      ['0 0 12 ? * 0', 'is not valid'],
      ['0 0/90 * * * ?', 'is not valid'],
      ['0 0 22-2/0 * * ?', 'is not valid'],
      ['0 0 24 * * ?', 'is not valid'],
      ['0 0 99-2 * * ?', 'is not valid'],
      ['0 0 12 L-28 * ?', 'only L-1 to L-27'],
      ['0 0 12 30 2 ?', 'never fires'],
      ['0 0 12 1 1 ? 2020', 'never fires'],
    ];
    for (const [expression, why] of rejected) {
      const result = CronSchedule.parse(expression, 'UTC', Date.parse(START));
      expect(result.ok ? 'accepted' : result.message, expression).to.contain(why);
    }
  });

  it('says whether the expression or the time zone is wrong', () => {
    expect(() => parsed('0 12 * * *', 'Berlin')).to.throw('the time zone "Berlin" is unknown; use an IANA');
    expect(() => parsed('61 * * * *')).to.throw('is not valid: Invalid value for minute: 61');
  });

  it('counts the days before the end of the month in its time zone', () => {
    const expected = ['2026-01-04T08:00', '2026-01-31T10:00'];
    expect(times('0 0 0 L-27 1 ?', 1, 'America/Los_Angeles')).to.deep.equal(expected.slice(0, 1));
    expect(times('0 0 0 L-27 2 ?', 1, 'Pacific/Kiritimati')).to.deep.equal(expected.slice(1));
  });

  describe('when daylight-saving time begins in Berlin, at 01:00 UTC', () => {
    it('fires at the end of the gap if its time is skipped', () => {
      const expected = ['2026-03-28T01:30', '2026-03-29T01:00', '2026-03-30T00:30'];
      expect(times('0 30 2 * * ?', 3, 'Europe/Berlin', '2026-03-28T00:00:00Z')).to.deep.equal(expected);
    });

    it('does the same if it has several times a day', () => {
      const expected = ['2026-03-28T13:30', '2026-03-29T01:00', '2026-03-29T12:30'];
      expect(times('0 30 2,14 * * ?', 3, 'Europe/Berlin', '2026-03-28T02:00:00Z')).to.deep.equal(expected);
    });

    it('continues every 10 minutes', () => {
      const expected = ['2026-03-29T00:50', '2026-03-29T01:00', '2026-03-29T01:10'];
      expect(times('0 0/10 * * * ?', 3, 'Europe/Berlin', '2026-03-29T00:45:00Z')).to.deep.equal(expected);
    });
  });

  describe('when it ends, at 01:00 UTC', () => {
    it('fires once at a time that comes twice', () => {
      const expected = ['2026-10-24T00:30', '2026-10-25T00:30', '2026-10-26T01:30'];
      expect(times('0 30 2 * * ?', 3, 'Europe/Berlin', '2026-10-24T00:00:00Z')).to.deep.equal(expected);
    });

    it('continues every 10 minutes through both hours', () => {
      const from = Date.parse('2026-10-24T23:50:00Z');
      const expected = Array.from({ length: 18 }, (_, at) =>
        new Date(from + (at + 1) * 600_000).toISOString().slice(0, 16),
      );
      expect(times('0 0/10 * * * ?', 18, 'Europe/Berlin', '2026-10-24T23:50:00Z')).to.deep.equal(expected);
    });
  });

  it('treats changes of daylight-saving time the same in Unix cron', () => {
    for (const from of ['2026-03-28T23:00:00Z', '2026-10-24T23:00:00Z']) {
      for (const time of ['30 2', '30 2,14', '*/30 *']) {
        const quartz = times(`0 ${time} * * ?`, 8, 'Europe/Berlin', from);
        expect(times(`${time} * * *`, 8, 'Europe/Berlin', from)).to.deep.equal(quartz);
      }
    }
  });

  it('does not make up for times that were missed in an outage', () => {
    const hourly = parsed('0 0 * * * ?');
    const back = Date.parse('2026-01-03T07:20:00Z');
    expect(hourly.nextAfter(back)).to.equal(Date.parse('2026-01-03T08:00:00Z'));
  });
});
