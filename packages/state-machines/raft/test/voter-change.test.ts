// Updates of a voter's directory and address.

import { isFailure, type NodeId } from '@tidemark/core';
import {
  decodeVoters,
  encodeVoters,
  isSameReplica,
  MAX_FORMER_ENDPOINTS,
  VACANT_DIRECTORY,
  type Voter,
  type VoterSet,
} from '@tidemark/raft';
import { expect } from 'chai';
import { applyVoterChange, majoritiesOverlap } from '../src/voter-change.ts';
import { voterOf } from './replica-group.ts';

const [one, two, old, fresh] = [voterOf(1), voterOf(2), voterOf(3), voterOf(3, 1)];
const vacant = { ...fresh, directoryId: VACANT_DIRECTORY };

/** `running`: the replicas that respond and have caught up. */
function update(voters: VoterSet, voter: Voter, running: readonly Voter[]): VoterSet | string {
  const runs = (replica: Pick<Voter, 'nodeId' | 'directoryId'>) =>
    running.some((each) => isSameReplica(each, replica));
  const next = applyVoterChange(voters, { type: 'update', voter }, { isCaughtUp: runs, isResponding: runs });
  return isFailure(next) ? next.message : next;
}

describe('a voter update', () => {
  it('moves a vote through a vacancy, because one change would allow two majorities', () => {
    const running = [one, two, fresh];
    expect(update([one, two, old], fresh, running)).to.deep.equal([one, two, vacant]);
    expect(update([one, two, vacant], fresh, running)).to.deep.equal([one, two, fresh]);
    expect(majoritiesOverlap([one, two, old], [one, two, vacant])).to.equal(true);
    expect(majoritiesOverlap([one, two, vacant], [one, two, fresh])).to.equal(true);
    expect(majoritiesOverlap([one, two, old], [one, two, fresh])).to.equal(false);
  });

  it('does not take the vote from a process that responds', () => {
    expect(update([one, two, old], fresh, [one, two, old, fresh])).to.contain('only one process');
  });

  it('waits until the new directory has caught up and the other voters are a majority', () => {
    expect(update([one, two, old], fresh, [one, two])).to.contain('has not caught up');
    expect(update([one, two, vacant], fresh, [one, two])).to.contain('has not caught up');
    expect(update([one, two, old], fresh, [one, fresh])).to.contain('not a majority');
  });

  it('never adds a node', () => {
    const other = { ...fresh, nodeId: 4 as NodeId };
    expect(update([one, two], fresh, [one, two, fresh])).to.contain('not a voter');
    expect(update([one, two, vacant], other, [one, two, other])).to.contain('not a voter');
  });

  it('changes an address in one step', () => {
    const moved = { ...old, endpoint: { host: 'elsewhere', port: 1 } };
    expect(update([one, two, old], moved, [one, two])).to.deep.equal([
      one,
      two,
      { ...moved, formerEndpoints: [old.endpoint] },
    ]);
  });

  it('keeps the first and the latest former addresses, also in the log', () => {
    const endpoints = Array.from({ length: 30 }, (_, port) => ({ host: 'elsewhere', port }));
    let voters: VoterSet = [one, two, old];
    for (const endpoint of endpoints) voters = update(voters, { ...old, endpoint }, [one, two]) as VoterSet;
    expect(voters[2]!.formerEndpoints).to.deep.equal([
      old.endpoint,
      ...endpoints.slice(-MAX_FORMER_ENDPOINTS, -1),
    ]);
    expect(decodeVoters(encodeVoters(voters))).to.deep.equal({ ok: true, voters });
  });
});
