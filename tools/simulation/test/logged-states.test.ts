// The checker of a queue's state records tells jobs from offsets without one. Seed 99100013 showed the need.
import { expect } from 'chai';
import type { LoggedChange, StateBatch } from '@tidemark/queue';
import { LoggedStates } from '../src/clients/logged-states.ts';

function log(states: LoggedStates, state: StateBatch['state'], deliveryCount = 0): string | undefined {
  const batches: readonly StateBatch[] = [{ firstOffset: 6, lastOffset: 6, state, deliveryCount }];
  return states.add({ partition: 0, startOffset: 0, completeCount: 1, batches } as LoggedChange);
}

function reopen(states: LoggedStates): string | undefined {
  expect(log(states, 'acknowledged')).to.equal(undefined);
  return log(states, 'available');
}

describe('an acknowledged offset that is logged as available again', () => {
  it('is reported if it was delivered', () => {
    const states = new LoggedStates();
    log(states, 'available', 1);
    expect(reopen(states)).to.include('job 6 changed');
  });

  it('is reported if it has an event', () => {
    const states = new LoggedStates();
    states.addJob(0, 6);
    expect(reopen(states)).to.include('job 6 changed');
  });

  it('is not reported if it has no job', () => {
    expect(reopen(new LoggedStates())).to.equal(undefined);
  });
});
