import { expect } from 'chai';
import { ListeningClock } from '@tidemark/async';
import type { NetworkMessage, NodeId } from '@tidemark/core';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import type { PeerChannel } from '../src/peer/peer-router.ts';
import { decodeReachabilityMessage, encodeReachabilityMessage } from '../src/peer/reachability-codec.ts';
import { Reachability, type ReachabilityOptions } from '../src/peer/reachability.ts';

const TIMEOUT_MS = 1_200;

describe('a node in a long turn of its event loop', () => {
  it('responds to the nodes that probe it, but only as long as it still reads their probes', async () => {
    const clock = new ManualClock();
    const sent: string[] = [];
    let receive!: (message: NetworkMessage) => void;
    const channel: Partial<PeerChannel> = {
      onMessage: (receiver) => (receive = receiver),
      sendPrefixed: () => true,
      sendBulk: (to, [message]) =>
        sent.push(`${decodeReachabilityMessage(message!.subarray(1))?.type} to ${to}`) > 0,
    };
    const options = { clock, listening: new ListeningClock(clock), channel, timeoutMs: TIMEOUT_MS };
    const reachability = new Reachability({
      ...options,
      refusedTimeoutMs: 500,
      sessionTimeoutMs: 9_000,
    } as unknown as ReachabilityOptions);
    const probeFrom = (id: number): void =>
      receive({ from: id as NodeId, payload: encodeReachabilityMessage({ type: 'probe' }).subarray(1) });

    probeFrom(2);
    probeFrom(3);
    await clock.advance(1.5 * TIMEOUT_MS);
    reachability.respondAhead();
    expect(sent.splice(0)).to.deep.equal(['response to 2', 'response to 3']);

    probeFrom(3);
    await clock.advance(TIMEOUT_MS);
    reachability.respondAhead();
    expect(sent).to.deep.equal(['response to 3']);
  });
});
