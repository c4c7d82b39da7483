// Runs the programs on the front page of the documentation. Its other commands are those of the README, which
// `readme.test.ts` and `make suite NAME=compose` run.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { Program } from '../../clients/program.ts';
import { buildProgram, hasClientTools } from '../../clients/toolchains.ts';
import { needs } from '../../requirements.ts';
import { CLI, runCommand } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

const PAGE = readFileSync(join(ROOT, 'docs/README.md'), 'utf8');
const TABS = /^<!-- tabs -->$[^]*?^<!-- \/tabs -->$/gm;
const commandsIn = (text: string): string[] => text.match(/(?<=^\$ ).*/gm) ?? [];
const codeIn = (text: string): string => /^```\w+\n([^]*?)^```$/m.exec(text)![1]!;

describe('the front page of the documentation @extended', () => {
  it('deploys and tunes with the commands of the README', () => {
    const commands = commandsIn(PAGE.replace(TABS, ''));
    expect(commands).not.to.have.length(0);
    expect(commandsIn(readFileSync(join(ROOT, 'README.md'), 'utf8'))).to.include.members(commands);
  });

  describe('prints what it shows', () => {
    let dev: Program;
    let address: string;
    let folder: string;

    beforeEach(async () => {
      folder = mkdtempSync(join(tmpdir(), 'tidemark-front-page-'));
      symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
      const options = ['--port', '0', '--kafka-port', '0', '-o', 'json'];
      dev = new Program([process.execPath, CLI, 'dev', ...options], folder);
      await dev.until(() => dev.lines.length > 0);
      address = (JSON.parse(dev.lines[0]!) as { addresses: { CLIENT: string } }).addresses.CLIENT;
      const environment = { TIDEMARK_BROKERS: address };
      const { code, stderr } = await runCommand(['topic', 'create', 'orders', '-p', '3'], { environment });
      expect(code, stderr).to.equal(0);
    });
    afterEach(async () => {
      await dev.end('SIGTERM');
      rmSync(folder, { recursive: true });
    });

    /** `start` gets the first code block of the tab, and then that code with the line of the second tab. */
    async function check(label: string, start: (code: string) => Program | Promise<Program>): Promise<void> {
      const [, tab = '', tuning] = PAGE.replaceAll('127.0.0.1:19290', address).split(`\n**${label}**\n`);
      const session = /^```console\n([^]*?)\n```$/m.exec(tab)![1]!;
      const program = await start(codeIn(tab));
      expect(await program.end(), program.stderr).to.equal(0);
      expect(program.lines).to.deep.equal(session.split('\n').filter((line) => !line.startsWith('$ ')));

      if (tuning === undefined) return;
      const code = codeIn(tab).replace(/(const )?orders :?= .*\n/, codeIn(tuning));
      expect(code).not.to.equal(codeIn(tab));
      const tuned = await start(code);
      expect(await tuned.end(), tuned.stderr).to.equal(0);
    }

    it('in Node', () =>
      check('Node', (code) => {
        writeFileSync(join(folder, 'orders.mjs'), code);
        return new Program([process.execPath, 'orders.mjs'], folder);
      }));

    for (const [label, language] of [
      ['Python', 'python'],
      ['Go', 'go'],
    ] as const) {
      it(`in ${label}`, async function () {
        needs(this, 'client-tools', await hasClientTools());
        let builds = 0;
        await check(label, async (code) =>
          (await buildProgram(language, code, join(folder, `${builds++}`)))(),
        );
      });
    }

    it('with curl', async function () {
      needs(this, 'jq', spawnSync('bash', ['-c', 'curl --json {} --version && jq --version']).status === 0);
      await check('curl', (session) => {
        const script = ['set -eo pipefail', ...commandsIn(session)].join('\n');
        return new Program(['bash', '-c', script], folder, { no_proxy: '127.0.0.1' });
      });
    });
  });
});
