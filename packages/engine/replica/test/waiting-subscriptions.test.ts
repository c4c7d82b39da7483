import { expect } from 'chai';
import { ListeningClock, TokenBucket } from '@tidemark/async';
import { failure, type BrokerId } from '@tidemark/core';
import type { FollowerFetchRequest, FollowerMessage } from '@tidemark/replication';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import {
  LeaderFetchSession,
  SUBSCRIPTIONS_PER_STEP,
  type SessionLeaderReplica,
} from '../src/replication/leader-fetch-session.ts';
import { REPLICATION } from './replica-node.ts';

/** A follower has subscribed to `count` partitions, which this broker does not lead yet. */
function fixture(count: number) {
  const broker = { isLeader: false, lookupCount: 0, requests: [] as FollowerFetchRequest[] };
  const due: (() => void)[] = [];
  const replica = {
    onFollowerFetch(request) {
      broker.requests.push(request);
      return { type: 'rejected', failure: failure('FENCED_LEADER_EPOCH') };
    },
  } as SessionLeaderReplica;
  const session = new LeaderFetchSession({
    listening: new ListeningClock(new ManualClock()),
    peer: 2 as BrokerId,
    settings: REPLICATION,
    clock: {
      monotonicMs: () => 0,
      setTimer(delayMs, callback) {
        if (delayMs === 0) due.push(callback);
        return { cancel: () => undefined };
      },
    },
    send: () => true,
    onError: (cause) => expect.fail(String(cause)),
    find() {
      broker.lookupCount += 1;
      return broker.isLeader ? replica : 'early';
    },
    quota: new TokenBucket(),
  });
  const receive = (brokerEpoch: number, sequence: number, entries: object): void =>
    session.receive({
      type: 'follower',
      session: { brokerEpoch, number: 1 } as FollowerMessage['session'],
      sequence,
      creditBytes: 1000,
      unsubscribed: [],
      subscribed: [],
      acknowledged: [],
      logStarts: [],
      ...entries,
    });
  const turn = (): void => {
    for (const callback of due.splice(0)) callback();
  };
  const subscribed = Array.from({ length: count }, (_, slot) => ({
    slot,
    fetchOffset: 9,
    acknowledgeableEnd: 0,
  }));
  receive(2, 0, { subscribed });
  turn();
  return { broker, session, receive, turn };
}

describe('subscriptions that wait at the leader', () => {
  it('are looked up once in a turn, however many roles have changed', () => {
    const { broker, session, turn } = fixture(100);
    broker.lookupCount = 0;
    for (let at = 0; at < 100; at++) session.rolesChanged();
    turn();
    turn();
    expect(broker.lookupCount).to.equal(100);
  });

  it('are decided over several turns', () => {
    const { broker, session, turn } = fixture(SUBSCRIPTIONS_PER_STEP + 1);
    broker.isLeader = true;
    session.rolesChanged();
    turn();
    expect(broker.requests).to.have.length(SUBSCRIPTIONS_PER_STEP);
    turn();
    expect(broker.requests).to.have.length(SUBSCRIPTIONS_PER_STEP + 1);
  });

  it('ignore repeated messages, and those of an earlier process of the follower', () => {
    const { broker, session, receive, turn } = fixture(2);
    receive(2, 1, { acknowledged: [{ slot: 0, endOffset: 3 }] });
    receive(2, 2, { acknowledged: [{ slot: 0, endOffset: 5 }] });
    receive(2, 1, { acknowledged: [{ slot: 0, endOffset: 3 }] });
    receive(1, 7, { acknowledged: [{ slot: 0, endOffset: 9 }], unsubscribed: [1] });
    broker.isLeader = true;
    session.rolesChanged();
    turn();
    expect(broker.requests.map(({ acknowledgeableEnd }) => acknowledgeableEnd)).to.deep.equal([5, 0]);
  });

  it('end when the follower unsubscribes', () => {
    const { broker, session, receive, turn } = fixture(2);
    receive(2, 1, { unsubscribed: [0] });
    broker.isLeader = true;
    session.rolesChanged();
    turn();
    expect(broker.requests).to.have.length(1);
  });

  it('end when the follower restarts, because it may have lost their records', () => {
    const { broker, session, receive, turn } = fixture(2);
    receive(3, 0, {});
    broker.isLeader = true;
    session.rolesChanged();
    turn();
    expect(broker.requests).to.deep.equal([]);
  });
});
