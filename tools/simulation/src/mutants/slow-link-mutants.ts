// Mistakes that show only on a link with little bandwidth. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

export const slowLinkMutants: readonly Mutant[] = [
  {
    name: 'slow link: only a whole message keeps a fetch session alive',
    file: 'replica/dist/replication/replica-fetch-sessions.js',
    find: 'options.channel.onArriving(',
    replace: 'void (',
    expected: ['slow-link'],
  },
  {
    name: 'slow link: a backlog is sent ahead of partitions that are in sync',
    file: 'replica/dist/replication/leader-fetch-session.js',
    find: 'replica.isCatchingUp(options.peer)',
    replace: 'false',
    expected: ['slow-link'],
  },
  {
    name: 'slow link: a follower keeps a piece in the buffer of its message',
    file: 'replication/dist/follower-session.js',
    find: 'pieces.push(new Uint8Array(part))',
    replace: 'pieces.push(part)',
    expected: ['slow-link', 'node-failed', 'liveness'],
  },
  {
    name: 'slow link: a follower that sets the pace of producers stays in the ISR',
    file: 'replication/dist/follower-pace.js',
    find: 'this.#lateForMs += nowMs - markedMs;',
    replace: '',
    expected: ['slow-link'],
  },
];
