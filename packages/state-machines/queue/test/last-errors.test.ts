import { expect } from 'chai';
import { LastErrors } from '../src/last-errors.ts';
import { ACKNOWLEDGED, RecordStates } from '../src/record-states.ts';

describe('the last errors of records', () => {
  it('are limited in bytes: those of finished records go first, then the oldest', () => {
    const states = new RecordStates(0);
    states.extendTo(10_000);
    const errors = new LastErrors(states);
    const fail = (offset: number): void =>
      errors.set(states.runAt(offset, offset), 'worker', 'x'.repeat(1_000));
    fail(0);
    for (let offset = 1; offset < 5_000; offset++) {
      fail(offset);
      states.change(states.runAt(offset, offset), ACKNOWLEDGED, 0);
    }
    expect([errors.get(0)?.member, errors.get(1)]).to.deep.equal(['worker', undefined]);
    for (let offset = 5_000; offset < 10_000; offset++) fail(offset);
    expect([errors.get(0), errors.get(9_999)?.member]).to.deep.equal([undefined, 'worker']);
  });
});
