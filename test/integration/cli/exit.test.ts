import { spawnSync } from 'node:child_process';
import { expect } from 'chai';
import { CLI } from '../start-server.ts';

/** Makes stderr take each chunk in a later turn, as a full pipe does. */
const SLOW_STDERR = `const write = process.stderr._write.bind(process.stderr);
  process.stderr._write = (...args) => setImmediate(write, ...args);`;

describe('the exit of a command', () => {
  it('waits until a slow reader has the error message', () => {
    const preload = `--import=data:text/javascript,${encodeURIComponent(SLOW_STDERR)}`;
    const { status, stderr } = spawnSync(process.execPath, [preload, CLI, 'nonsense'], { encoding: 'utf8' });
    expect(stderr).to.contain('nonsense');
    expect(status).to.equal(2);
  });
});
