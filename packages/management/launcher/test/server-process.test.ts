// How server processes end.
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { ServerProcess } from '../src/server-process.ts';

/**
 * Is ready immediately and exits cleanly on SIGTERM. The timer keeps the process running, because a signal
 * handler alone does not.
 */
const SERVER = `
  setInterval(() => undefined, 1_000);
  process.on('SIGTERM', () => process.exit(0));
  console.log(JSON.stringify({ addresses: { CLIENT: '127.0.0.1:1' } }));
`;

describe('ServerProcess', () => {
  it('stops cleanly while it is frozen', async () => {
    const server = new ServerProcess(mkdtempSync(join(tmpdir(), 'tidemark-process-')), {
      command: ['-e', SERVER, '--'],
    });
    try {
      await server.start();
      server.freeze();
      expect(await server.stop()).to.equal(0);
    } finally {
      await server.dispose();
    }
  });
});
