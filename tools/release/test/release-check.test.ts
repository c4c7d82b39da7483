// Runs `make release-check` with fake checks in a small repository.
import { execFileSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { messageOf } from '@tidemark/harness';
import { expect } from 'chai';
import { eventually } from '../../../test/eventually.ts';
import { needs } from '../../../test/requirements.ts';
import type { Check, CheckContext } from '../check/check.ts';
import { releaseChecks } from '../check/checks.ts';
import { catchingSeed, scenarioFigures, testFigures } from '../check/outputs.ts';
import { runChecks, type Invocation } from '../check/run-checks.ts';
import { seeds } from '../check/simulation-checks.ts';
import { BEGIN, END, PAGE } from '../check/table.ts';

describe('the release checks', () => {
  const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

  it('include every suite, and have a place for their table', () => {
    const suites = read('test/suites.js').match(/[\w-]+(?='?: \(\) => import)/g)!;
    expect(suites).to.include('grpc-pipeline');
    expect(releaseChecks().map(({ name }) => name)).to.include.members(suites);
    expect(read(PAGE)).to.include(BEGIN).and.include(END);
  });

  it('name files of extended tests that exist', async () => {
    const checks = releaseChecks().filter(({ name }) => /^(contract|http|outbox|prices)$/.test(name));
    const patterns: string[] = [];
    for (const check of checks) {
      await check.run({
        commit: '00000000',
        folder: '',
        environment: {},
        run(...command) {
          if (command.includes('--extended')) patterns.push(...command.slice(3));
          // The checks look for the version of Node that they need.
          return Promise.resolve('v20.0.0\nv24.0.0\n1 passed, 0 failed\n');
        },
        part: (_name, work) => work(),
      });
    }
    expect(patterns).to.have.lengthOf.at.least(4);
    for (const pattern of patterns) {
      const path = new URL(`../../../${pattern.replace('*.test.ts', '')}`, import.meta.url);
      expect(existsSync(path), pattern).to.equal(true);
    }
  });

  it('do not count skipped or missing tests as passed', () => {
    expect(testFigures('5 passed, 0 failed\n2 passed, 0 failed\n', 2)).to.equal('7 tests, none skipped');
    expect(() => testFigures('2 passed, 0 failed, 1 skipped\n', 1)).to.throw('1 skipped');
    expect(() => testFigures('5 passed, 0 failed\n', 2)).to.throw('2 runs');
    expect(scenarioFigures('1 sent\n9 sent\nPASSED: 3 faults\n', /\d+ sent/)).to.equal('3 faults; 9 sent');
    expect(() => scenarioFigures('skipped: helm is not installed\n')).to.throw('helm');
    expect(() => scenarioFigures('java: skipped, because\nPASSED\n')).to.throw('java');
    expect(() => scenarioFigures('')).to.throw('PASSED');
  });

  it('count a mutant as caught only by its own row', () => {
    const output = 'a bug in Raft      7  lost-write\na bug      -  none      100\n1 of 1 caught\n';
    expect(catchingSeed(output, 'a bug in Raft')).to.equal(7);
    expect(() => catchingSeed(output, 'a bug')).to.throw('no line');
    expect(() => catchingSeed(output, 'another bug')).to.throw('no line');
  });

  it('run seeds for 30 minutes, and do not forget a violation when they run again', async () => {
    const commands: string[] = [];
    const parts = new Map<string, unknown>();
    const runSeeds = (simulate: () => Promise<string>): Promise<string> =>
      seeds.run({
        commit: '00000000',
        folder: '',
        environment: {},
        run: (...command) => (
          commands.push(command.join(' ')),
          command[0] === 'make' ? Promise.resolve('') : simulate()
        ),
        part: (async (name, work) => {
          if (!parts.has(name)) parts.set(name, await work());
          return parts.get(name);
        }) as CheckContext['part'],
      });
    const pass = () => Promise.resolve('7 seeds, 90 events, 0 violations\n');
    expect(await runSeeds(pass)).to.equal('28 seeds from 100000000, no violation');
    const minutes = commands.join().match(/(?<=--minutes=)\d+/g)!;
    expect(minutes.reduce((sum, each) => sum + Number(each), 0)).to.equal(30);

    parts.clear();
    const violate = () => Promise.reject(new Error('7 seeds, 90 events, 1 violations'));
    for (const simulate of [violate, pass])
      expect(await runSeeds(simulate).catch(messageOf)).to.include('1 violations from seed 100000000');
  });
});

describe('make release-check @extended', () => {
  let scratch: string;
  let repository: string;
  let ran: string[];

  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], {
      cwd: repository,
      encoding: 'utf8',
    });
  const page = (): string => readFileSync(join(repository, PAGE), 'utf8').replace(/ +/g, ' ');
  const fake = (name: string, work: Check['run'] = ({ run }) => run('cat', 'content')): Check => ({
    name,
    title: name,
    run(context) {
      ran.push(name);
      return work(context);
    },
  });
  const invoke = (checks: Check[], options: Partial<Invocation> = {}) =>
    runChecks({
      repository,
      scratch,
      checks,
      commit: 'HEAD',
      environment: process.env,
      signal: new AbortController().signal,
      say: () => undefined,
      ...options,
    });

  function commit(content: string): string {
    writeFileSync(join(repository, 'content'), content);
    git('add', 'content');
    git('commit', '--quiet', '--no-gpg-sign', '--message', content);
    return git('rev-parse', 'HEAD').slice(0, 8);
  }

  before(function () {
    needs(this, 'linux', process.platform === 'linux');
  });

  beforeEach(() => {
    scratch = mkdtempSync(join(tmpdir(), 'tidemark-release-'));
    repository = join(scratch, 'repository');
    ran = [];
    mkdirSync(dirname(join(repository, PAGE)), { recursive: true });
    writeFileSync(join(repository, PAGE), `before\n${BEGIN}\n${END}\nafter\n`);
    git('init', '--quiet');
    commit('first');
  });

  afterEach(() => rmSync(scratch, { recursive: true }));

  it('checks the committed files, repeats only failed checks, and remembers the failure', async () => {
    const hash = commit('committed');
    writeFileSync(join(repository, 'content'), 'uncommitted');
    const failing = fake('a', ({ run }) => run('sh', '-c', 'echo broken; exit 1'));
    expect(await invoke([failing, fake('b')])).to.deep.equal({ passed: false, detail: 'a' });
    expect(page()).to.include(`1 of 2 checks passed on commit ${hash}.`);
    expect(page()).to.include('| a | **failed**: broken |').and.include('| passed: committed |');
    expect(await invoke([fake('a'), fake('b')])).to.include({ passed: true });
    expect(ran).to.deep.equal(['a', 'b', 'a']);
    expect(page())
      .to.include('passed (failed runs before: 1)')
      .and.match(/^before\n[^]*\nafter\n$/);
  });

  it('counts neither the checks nor the parts that have passed on another commit', async () => {
    const checks = [
      fake('a'),
      fake('long', ({ commit, part }) => part('same', () => Promise.resolve(commit))),
    ];
    const old = commit('old');
    await invoke(checks);
    const fixed = commit('fixed');
    await invoke(checks, { only: ['long'] });
    expect(page()).to.include(`1 of 2 checks passed on commit ${fixed}.`).and.not.include(old);
    expect(page()).to.include('| a | **not run** |').and.include(`| long | passed: ${fixed} |`);
  });

  it('continues from the table alone, as on another machine', async () => {
    const failing = fake('b', ({ run }) => run('false'));
    commit('a | *b*');
    for (let run = 0; run < 2; run++) await invoke([fake('a'), failing]);
    const table = page();
    rmSync(join(repository, '.release-check'), { recursive: true });
    await invoke([fake('a'), failing], { status: true });
    expect(page()).to.equal(table);
    ran = [];
    await invoke([fake('a'), fake('b')]);
    expect(ran).to.deep.equal(['b']);
    expect(page()).to.include('passed (failed runs before: 2)');
  });

  it('names missing prerequisites before it runs anything', async () => {
    const checks = [fake('a'), { ...fake('b'), needs: { helm: 'false', sh: 'true' } }];
    expect(await invoke(checks).catch(messageOf)).to.match(/:\n {2}helm, for b$/);
    expect(ran).to.deep.equal([]);
  });

  it('lets other users reach their own temporary folders, as PostgreSQL must', async () => {
    await invoke([fake('a', ({ run }) => run('stat', '--format=%A', '..'))]);
    expect(page()).to.include('| passed: drwx--x--x |');
  });

  it('ends the processes of an interrupted check, and continues after its completed parts', async () => {
    const pidFile = join(scratch, 'pid');
    const long = (script: string): Check =>
      fake('long', async ({ part, run }) => {
        const first = await part('first', () => Promise.resolve(`run ${ran.length}`));
        await part('second', () => run('sh', '-c', script, pidFile));
        return first;
      });
    const stop = new AbortController();
    const stubborn = long(`(trap '' TERM; exec sleep 600) & echo $! >"$0.new"; mv "$0.new" "$0"; wait`);
    const interrupted = invoke([stubborn], { signal: stop.signal }).catch(messageOf);
    const pid = await eventually('the child', () => Number(readFileSync(pidFile, 'utf8')));
    stop.abort(new Error('interrupted'));
    expect(await interrupted).to.equal('interrupted');
    await eventually('the end of the child', () => expect(existsSync(`/proc/${pid}/cwd`)).to.equal(false));
    await invoke([long('true')]);
    expect(page()).to.include('| passed: run 1 |');
  });

  for (const [first, second, order] of [
    ['a', 'b', ['a', 'b', 'released']],
    ['a', 'a', ['a', 'released']],
    ['a', 'soak', ['a', 'released', 'soak']],
    ['soak', 'a', ['soak', 'released', 'a']],
  ] as const) {
    it(`runs ${order.join(', ')} if one invocation asks for ${second} while another runs ${first}`, async () => {
      const events = new EventEmitter();
      const hold = (): Promise<string> => {
        events.emit('started');
        return once(events, 'release').then(() => '');
      };
      const checks = ['a', 'b', 'soak'].map((name) => ({
        ...fake(name, name === first ? hold : undefined),
        isExclusive: name === 'soak',
      }));
      const holding = invoke(checks, { only: [first] });
      await once(events, 'started');
      const other = invoke(checks, { only: [second], say: (line) => events.emit(line.split(' ')[0]!) });
      await Promise.race([other, once(events, 'waiting')]);
      ran.push('released');
      events.emit('release');
      await Promise.all([holding, other]);
      expect(ran).to.deep.equal(order);
    });
  }
});
