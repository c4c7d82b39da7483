import { isFailure, type Clock } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import { expect } from 'chai';
import { JobResults } from '../../src/job-results/job-results.ts';

const ignore = (): undefined => undefined;

describe('JobResults', () => {
  it('limits the queries of a session and of the broker, until some have ended @extended', () => {
    const results = new JobResults({ clock: {} as Clock, codecs: {} as Codecs });
    const partition = {
      leading: { isHighWatermarkKnown: true },
      checkLeader: ignore,
      appendListeners: new Set(),
      watch: ignore,
      unwatch: ignore,
    };
    const open = (count: number) => {
      const session = results.open(partition as unknown as Partition);
      if (isFailure(session)) throw new Error(session.message);
      expect(results.checkRoom(session, count)).to.equal(undefined);
      for (let correlationId = 0; correlationId < count; correlationId++)
        session.add({ correlationId, id: 'a', types: [], fromOffset: 0, maxCount: 1, mode: 'wait' });
      return session;
    };
    const first = open(50_000);
    expect(results.checkRoom(first, 1)?.error).to.equal('THROTTLING_QUOTA_EXCEEDED');
    first.cancel(0);
    expect(results.checkRoom(first, 1)).to.equal(undefined);
    for (let at = 0; at < 3; at++) open(50_000);
    const last = open(1);
    expect(results.checkRoom(last, 1)?.message).to.contain('200000 for a broker');
    results.close(first);
    expect(results.checkRoom(last, 1)).to.equal(undefined);
  });
});
