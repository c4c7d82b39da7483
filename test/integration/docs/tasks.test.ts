// Runs all commands of docs/operations/tasks.md in order. UPDATE_TASKS=1 writes their output to the page.
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { CLI } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

const PAGE = join(ROOT, 'docs/operations/tasks.md');
const BLOCK = /^```console\n\$ (.*)\n([^]*?)^```$/gm;
const TASKS = 20;

const ORDERS = Array.from({ length: 30 }, (_, at) => {
  const customer = ['alice', 'bob', 'carol'][at % 3]!;
  return `${customer}\t${JSON.stringify({ customer, total: 10 + 5 * at })}\n`;
}).join('');

describe('docs/operations/tasks.md @extended', () => {
  let cluster: Cluster;
  let folder: string;

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tidemark-tasks-'));
    await writeFile(join(folder, 'orders.tsv'), ORDERS);
    await writeFile(join(folder, 'password'), 'correct horse battery staple\n');
    await writeFile(join(folder, 'new-password'), 'another horse, another battery\n');
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }, { id: 4, roles: 'broker' }],
      settings: {
        ...ONLY_KILLS_FAIL_OVER,
        'authorizer.class.name': 'StandardAuthorizer',
        'super.users': 'User:ANONYMOUS',
        'group.initial.rebalance.delay.ms': '0',
        'offsets.topic.num.partitions': '2',
      },
    });
    await run('tidemark topic create payments -p 3 -r 3');
    await run("tidemark produce payments --file orders.tsv -f '%k\\t%v\\n'");
    await run('tidemark consume payments -g billing -n 10');
    await run('tidemark acl add --allow User:alice --operation read --topic orders');
    await run('tidemark user create alice --password-file password');
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await cluster.dispose();
    await rm(folder, { recursive: true });
  });

  it('has one working command per task with the documented output', async () => {
    const page = await readFile(PAGE, 'utf8');
    let updated = page;
    const blocks = [...page.matchAll(BLOCK)];
    expect(blocks).to.have.length(TASKS);
    expect(page.match(/^### \d+\. /gm)).to.deep.equal(blocks.map((_, at) => `### ${at + 1}. `));
    for (const [block, command = '', shown = ''] of blocks) {
      if (command.startsWith('tidemark cluster rebalance')) {
        // Otherwise the leaders might already be balanced.
        const assignments = Array.from({ length: 6 }, () => [1, 2]);
        await cluster.admin().topics.create({ name: 'clicks', assignments });
      }
      const output = await run(command);
      if (process.env['UPDATE_TASKS'] === undefined) {
        expect(shapeOf(output), command).to.equal(shapeOf(shown));
        continue;
      }
      const published = output.replace(/\S*\/node-\d\/data/g, '/var/lib/tidemark');
      updated = updated.replace(block, () => `\`\`\`console\n$ ${command}\n${published}\`\`\``);
      await writeFile(PAGE, updated);
    }
  });

  /** Returns the output as shown in a terminal, including stderr. */
  async function run(command: string): Promise<string> {
    const script = `set -eo pipefail; tidemark() { "${process.execPath}" "${CLI}" "$@"; }; { ${command}; } 2>&1`;
    const env = { ...process.env, TIDEMARK_BROKERS: cluster.addresses().join(',') };
    return new Promise((resolve, reject) => {
      execFile('bash', ['-c', script], { cwd: folder, env, timeout: 240_000 }, (error, stdout) => {
        if (error === null) resolve(stdout);
        else reject(new Error(`${command}\n${stdout}`, { cause: error }));
      });
    });
  }
});

/**
 * The first line without numbers, units of time and column widths, because leaders, durations and sizes vary
 * between runs.
 */
const shapeOf = (output: string): string =>
  output
    .split('\n', 1)[0]!
    .replace(/[\d.,]+/g, '0')
    .replace(/\b0 ms\b/g, '0 s')
    .replace(/\s+/g, ' ');
