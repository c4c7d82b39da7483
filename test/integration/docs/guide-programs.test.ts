// Follows the guides as a reader does: runs each `$ node FILE` with the program that the page shows under
// that name, and compares the output with the page. Where the page shows ^C, the program must shut down
// cleanly.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import { cleanEnvironment, startServer, type ServerProcess } from '../start-server.ts';
import { ROOT } from './installed-project.ts';
import { examplesIn } from './markdown-examples.ts';

const GUIDES = ['node-client', ];
const PROGRAM = /^`([\w-]+\.js)`:\n\n```js\n([^]*?)^```$/gm;
const COMMAND = /^\$ node (\S+)\n([^$`^]*)(\^C)?/gm;

describe('the programs in the guides @extended', () => {
  let server: ServerProcess;
  let child: ChildProcess | undefined;

  beforeEach(async () => {
    server = await startServer({
      settings: { 'auto.create.topics.enable': 'true', 'group.initial.rebalance.delay.ms': '0' },
    });
  });
  afterEach(async () => {
    child?.kill('SIGKILL');
    await server.dispose();
  });

  /** Resolves with the program's output. Presses Ctrl-C when the output has `interruptAfterLines` lines. */
  async function run(code: string, interruptAfterLines: number): Promise<string> {
    const args = ['--input-type=module', '-e', code.replaceAll('127.0.0.1:9290', server.address)];
    const program = spawn(process.execPath, args, {
      cwd: ROOT,
      env: cleanEnvironment(),
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    child = program;
    let output = '';
    program.stdout.on('data', (chunk) => {
      output += String(chunk);
      if (!program.killed && countLines(output) >= interruptAfterLines) program.kill('SIGINT');
    });
    expect(await once(program, 'close'), code).to.deep.equal([0, null]);
    return output;
  }

  for (const guide of GUIDES) {
    it(`print what ${guide}.md shows`, async () => {
      const page = await readFile(join(ROOT, `docs/guides/${guide}.md`), 'utf8');
      const programs = new Map([...page.matchAll(PROGRAM)].map(([, name, code]) => [name, code]));
      const commands = [...page.matchAll(COMMAND)];
      expect(commands).not.to.have.length(0);
      expect(commands.map(([, name]) => name)).to.have.members([...programs.keys()]);
      for (const [, name, shown = '', interrupt] of commands) {
        const lines = interrupt === undefined ? Infinity : countLines(shown);
        expect(await run(programs.get(name)!, lines), name).to.equal(shown);
      }
    });
  }

  it('write one invoice for each order with the program of node.md', async () => {
    const page = await readFile(join(ROOT, 'docs/reference/node.md'), 'utf8');
    const { code } = examplesIn('node.md', page).find((each) => each.code.includes('tx.sendOffsets'))!;
    for (const topic of ['orders', 'invoices'])
      await server.cli(['topic', 'create', topic, '--partitions', '1']);
    const read = ['consume', 'invoices', '-X', 'isolation.level=read_committed'];
    for (const order of ['1', '2']) {
      await server.cli(['produce', 'orders'], `${order}\n`);
      const ended = run(code.replace('localhost:9290', server.address), Infinity);
      await server.cli([...read, '--num', order]);
      child!.kill('SIGINT');
      await ended;
    }
    const { stdout } = await server.cli([...read, '--to', 'end']);
    expect(stdout.match(/invoice for \d/g)).to.eql(['invoice for 1', 'invoice for 2']);
  });
});

function countLines(text: string): number {
  return text.split('\n').length - 1;
}
