import { expect } from 'chai';
import type { ErrorName } from '@tidemark/core';
import { PeerOutages, UNREACHABLE_MS, type Peer } from '../src/peer-outages.ts';

const ADDRESS = 'broker-2:9291';

describe('the outages of peers', () => {
  let nowMs: number;
  let outages: PeerOutages;
  const peerOf = (fenced: boolean): Peer => ({
    registration: { fenced },
    answersProbes: true,
    isLinkCut: false,
  });
  const alive = peerOf(false);

  beforeEach(() => {
    nowMs = 0;
    outages = new PeerOutages({ monotonicMs: () => nowMs });
  });

  /** Lets one request fail in each second. Returns true if the peer counted as unreachable. */
  function failFor(
    durationMs: number,
    peer: Peer | undefined,
    error: ErrorName = 'NETWORK_EXCEPTION',
  ): boolean {
    let isUnreachable = false;
    for (const endMs = nowMs + durationMs; nowMs < endMs; nowMs += 1_000)
      isUnreachable = outages.onError(ADDRESS, error, peer) || isUnreachable;
    return isUnreachable;
  }

  it('begin when all requests to a live peer have failed for a while', () => {
    expect(failFor(UNREACHABLE_MS, alive)).to.equal(false);
    expect(failFor(1_000, alive)).to.equal(true);
    expect(outages.onError('broker-3:9291', 'NETWORK_EXCEPTION', alive)).to.equal(false);
  });

  it('are confirmed sooner across a cut link', () => {
    expect(failFor(UNREACHABLE_MS / 2, { ...alive, isLinkCut: true })).to.equal(true);
  });

  it('do not include a busy peer that responds to some requests', () => {
    for (let round = 0; round < 5; round++) {
      expect(failFor(UNREACHABLE_MS, alive)).to.equal(false);
      outages.onResponse(ADDRESS);
    }
  });

  it('include timeouts only if the peer does not answer probes, and no errors that it has sent', () => {
    const silent = { ...alive, answersProbes: false };
    expect(failFor(2 * UNREACHABLE_MS, alive, 'REQUEST_TIMED_OUT')).to.equal(false);
    expect(failFor(2 * UNREACHABLE_MS, silent, 'THROTTLING_QUOTA_EXCEEDED')).to.equal(false);
    expect(failFor(2 * UNREACHABLE_MS, silent, 'REQUEST_TIMED_OUT')).to.equal(true);
  });

  it('continue through the timeouts of a peer that answers probes, but accepts no connection', () => {
    expect(failFor(UNREACHABLE_MS / 2, alive)).to.equal(false);
    expect(failFor(UNREACHABLE_MS / 2, alive, 'REQUEST_TIMED_OUT')).to.equal(false);
    expect(failFor(1_000, alive)).to.equal(true);
  });

  it('do not count the time in which a peer was fenced or unknown', () => {
    expect(failFor(2 * UNREACHABLE_MS, peerOf(true))).to.equal(false);
    expect(failFor(2 * UNREACHABLE_MS, undefined)).to.equal(false);
    expect(failFor(UNREACHABLE_MS, alive)).to.equal(false);
  });

  it('start again when a peer has restarted between two failures', () => {
    expect(failFor(UNREACHABLE_MS, alive)).to.equal(false);
    expect(failFor(UNREACHABLE_MS, peerOf(false))).to.equal(false);
  });

  it('do not join failures that are far apart', () => {
    for (let round = 0; round < 5; round++, nowMs += 60_000) expect(failFor(2_000, alive)).to.equal(false);
  });
});
