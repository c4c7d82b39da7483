// Nodes that move, and two processes with one node ID. The simulator's `HostReplacementTrial` runs whole
// nodes.

import { MetadataImage } from '@tidemark/controller';
import type { NodeId, Offset } from '@tidemark/core';
import { PeerDirectory } from '@tidemark/quorum';
import type { Voter } from '@tidemark/raft';
import { expect } from 'chai';
import { judgeClaim, type ClaimContext } from '../src/peer/claim-rules.ts';

const nodeId = 3 as NodeId;
const host = (name: string): Voter => ({ nodeId, directoryId: name, endpoint: { host: name, port: 9291 } });
const old = host('old');
const successor = { ...host('new'), formerEndpoints: [old.endpoint] };

describe('the address of a voter', () => {
  const known = (voter: Voter) => ({ voters: [voter], image: MetadataImage.empty() });
  function started(configured: Voter, voter: Voter): PeerDirectory {
    const directory = new PeerDirectory([configured]);
    directory.update(known(voter), undefined);
    return directory;
  }

  it('is the new one after a restart with the old file', () => {
    expect(started(old, successor).addressOf(nodeId)).to.deep.equal(successor.endpoint);
  });

  it('stays that of a configured proxy', () => {
    expect(started(host('proxy'), successor).addressOf(nodeId)?.host).to.equal('proxy');
  });

  it('does not change when another process requests the log', () => {
    const directory = started(old, successor);
    directory.heard(old, old.endpoint);
    expect(directory.addressOf(nodeId)).to.deep.equal(successor.endpoint);
  });

  it('does not go back while a new node replays the log of that voter', () => {
    const directory = new PeerDirectory([old]);
    directory.followLeader(successor);
    directory.update(known(old), nodeId);
    expect(directory.addressOf(nodeId)).to.deep.equal(successor.endpoint);
  });
});

describe('a claim to a node ID', () => {
  /** The receiver has applied 100 records. A sender without any has no role. */
  function judge(
    sender: Voter,
    applied: number,
    owner: Voter,
    state: ClaimContext['state'],
    known: Partial<ClaimContext> = {},
  ): string {
    const verdict = judgeClaim(
      { ...sender, appliedOffset: applied as Offset, isVoter: applied > 0, isBroker: applied > 0 },
      {
        appliedOffset: 100 as Offset,
        committed: { voter: owner, broker: owner },
        address: owner.endpoint,
        state,
        isDuplicate: false,
        hasLastCopy: false,
        ...known,
      },
    );
    return typeof verdict === 'string' ? verdict : verdict.type;
  }

  it('of a new host is accepted only when the old one is gone', () => {
    expect(judge(successor, 0, old, 'responding')).to.equal('duplicate');
    expect(judge(successor, 0, old, 'unknown')).to.equal('wait');
    expect(judge(successor, 0, old, 'gone')).to.equal('accept');
  });

  it('of a replaced host is rejected even while its successor is down', () => {
    expect(judge(old, 50, successor, 'gone')).to.equal('replaced');
  });

  it('of a duplicate is rejected even while the owner is down', () => {
    expect(judge(successor, 0, old, 'gone', { isDuplicate: true })).to.equal('duplicate');
  });

  it('of a replaced host with a last copy is accepted when its successor is gone', () => {
    const known = { hasLastCopy: true, isDuplicate: true };
    expect(judge(old, 50, successor, 'responding', known)).to.equal('duplicate');
    expect(judge(old, 50, successor, 'unknown', known)).to.equal('wait');
    expect(judge(old, 50, successor, 'gone', known)).to.equal('accept');
  });

  it('of a successor is accepted by a node that has missed the replacement', () => {
    expect(judge(successor, 150, old, 'responding')).to.equal('accept');
  });

  it('of an old disk is accepted at the address of its successor', () => {
    expect(judge({ ...old, endpoint: successor.endpoint }, 50, successor, 'gone')).to.equal('accept');
  });

  it('of a copied disk is rejected while the original responds', () => {
    const copy = { ...old, endpoint: successor.endpoint };
    expect(judge(copy, 100, old, 'responding')).to.equal('duplicate');
    expect(judge(copy, 100, old, 'unknown')).to.equal('accept');
  });
});
