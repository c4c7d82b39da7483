// Mistakes in the detection of unreachable brokers. `find` refers to the compiled files. A broker that
// receives nothing soon knows no controller and stops its heartbeats, so the controller package tests what
// heartbeats prove.

import type { Mutant } from './mutant.ts';

export const reachabilityMutants: readonly Mutant[] = [
  {
    name: 'one witness is enough to fence a broker',
    file: 'controller/dist/brokers/unreachable-brokers.js',
    find: 'accusers >= MIN_ACCUSERS && accusers * 2 > votes.length',
    replace: 'accusers >= 1',
    expected: ['healthy-broker-fenced'],
  },
  {
    name: 'a node counts its own delays as the silence of others',
    file: 'async/dist/listening-clock.js',
    find: 'this.#runFor(MAX_COUNTED_TICKS * tickMs);',
    replace: '',
    expected: ['busy-node-accused'],
  },
  {
    name: 'the timeouts of Raft include the delays of their node',
    file: 'quorum/dist/raft/raft-quorum.js',
    find: 'this.#raft.excuse(delayMs);',
    replace: ';',
    expected: ['busy-node-accused'],
  },
  {
    name: 'cut link: only one end is impaired',
    file: 'controller/dist/brokers/cut-links.js',
    find: 'peers.get(other).length > others.length',
    replace: 'other > id',
    expected: ['cut-link'],
  },
  {
    name: 'cut link: the controller at one end keeps its role',
    file: 'controller/dist/brokers/cut-links.js',
    find: 'return successor;',
    replace: 'return undefined;',
    expected: ['cut-link'],
  },
  {
    name: 'cut link: calls across it wait for their timeout',
    file: 'quorum/dist/peer/broker-requests.js',
    find: 'hasCutLink(image, id) && !hasCutLink(previous, id)',
    replace: 'false',
    expected: ['cut-link'],
  },
  {
    name: 'cut link: the follower at the other end stays in the ISR',
    file: 'replication/dist/partition-leader.js',
    find: 'this.#isLinkCut?.(follower.id) === true',
    replace: 'false',
    expected: ['cut-link'],
  },
];
