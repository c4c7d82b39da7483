import { expect } from 'chai';
import type { Clock, NodeId } from '@tidemark/core';
import { discoverVoters, type VoterDiscovery } from '../src/voter-discovery.ts';

const at = (host: string) => ({ host, port: 9093 });

/** `rounds` has the IDs of the hosts that respond in each attempt. This is node 1 at c1. */
async function discovered(
  needs: VoterDiscovery['needs'],
  hosts: readonly string[],
  rounds: readonly Record<string, number>[],
) {
  let round = 0;
  const clock = {
    setTimer(_ms: number, run: () => void) {
      round += 1;
      queueMicrotask(run);
      return { cancel: () => undefined };
    },
  } as unknown as Clock;
  const silent = () => undefined;
  const voters = await discoverVoters({
    self: { nodeId: 1 as NodeId, endpoint: at('c1') },
    servers: hosts.map(at),
    needs,
    identify: ({ host }) => Promise.resolve((rounds[round]![host] as NodeId | undefined) ?? 'refused'),
    clock,
    log: { info: silent, warn: silent, error: silent },
  }).catch((error: unknown) => (error as Error).message);
  return typeof voters === 'string'
    ? voters
    : voters.map(({ nodeId, endpoint }) => `${nodeId}@${endpoint.host}`);
}

describe('discovering voters from bootstrap servers', () => {
  const hosts = ['c1', 'c2', 'c3'];

  it('makes a new controller wait for all of them', async () => {
    expect(await discovered('all', hosts, [{ c1: 1 }, { c3: 3 }, {}, { c2: 2 }])).deep.equal([
      '1@c1',
      '2@c2',
      '3@c3',
    ]);
  });

  it('lets a broker continue with one', async () => {
    expect(await discovered('one', ['c2', 'c3'], [{}, { c3: 3 }])).deep.equal(['3@c3']);
  });

  it('leaves this node out of an incomplete list, so that it cannot form a quorum', async () => {
    expect(await discovered('none', hosts, [{ c1: 1, c2: 2 }])).deep.equal(['2@c2']);
  });

  it('rejects addresses that may stand for several controllers', async () => {
    expect(await discovered('all', ['any'], [{ any: 1 }])).contain('this node advertises c1:9093');
    expect(await discovered('all', ['c2', 'any'], [{ c2: 2, any: 2 }])).contain('are both node 2');
    expect(await discovered('all', ['c1'], [{ c1: 1 }])).deep.equal(['1@c1']);
  });
});
