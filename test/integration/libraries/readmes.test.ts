// Runs the programs in the README of each library, from top to bottom, against one new broker. A program must
// exit with 0. Comments before a block change its test:
//
//   <!-- ten lines -->                    it has at most ten lines
//   <!-- runs until it prints: TEXT -->   it gets SIGTERM after this output
//   <!-- runs in the background -->       it gets SIGTERM after the last program
//   <!-- a web service -->                it must be healthy, and run the job of a request (Go)
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { temporaryFolder } from '../../../packages/server/broker/test/harness.ts';
import { Program } from '../../clients/program.ts';
import { QUICK_COORDINATORS } from '../../clients/proxied-broker.ts';
import {
  buildProgram,
  CLIENTS,
  GO_VARIABLES,
  hasClientTools,
  PYTHON,
  PYTHON_VARIABLES,
  type LibraryLanguage,
} from '../../clients/toolchains.ts';
import { needs } from '../../requirements.ts';
import { CLI, startServer, type ServerProcess } from '../start-server.ts';

const GO_BOILERPLATE = /^package main$|^import \([^)]*\)|^\t+if err != nil \{\n.*\n\t+\}$/gm;
const TEST_RUNNERS = {
  python: { file: 'test_app.py', command: [PYTHON, '-m', 'pytest'], variables: PYTHON_VARIABLES },
  go: { file: 'main_test.go', command: ['go', 'test'], variables: GO_VARIABLES },
} as const;

const AWAITS_SIGNAL = 'The program waits for a signal.';
/** Prints `AWAITS_SIGNAL` once `client.run()` has replaced the handler of SIGTERM. */
const ANNOUNCE_RUN = `
def announce_run():
    import signal, threading, time
    before = signal.getsignal(signal.SIGTERM)
    def watch():
        while signal.getsignal(signal.SIGTERM) is before:
            time.sleep(0.01)
        print("${AWAITS_SIGNAL}")
    threading.Thread(target=watch, daemon=True).start()
`;

const withAnnouncedRun = (code: string): string =>
  code.includes('client.run()')
    ? ANNOUNCE_RUN + code.replace('client.run()', 'announce_run(); client.run()')
    : code;

/**
 * Sends SIGTERM, and returns the exit code. A Python program can print before it reaches `client.run()`, and
 * would exit with 143 until then.
 */
async function terminate(program: Program, language: LibraryLanguage): Promise<number | null> {
  if (language === 'python') await program.until(() => program.lines.join().includes(AWAITS_SIGNAL));
  return program.end('SIGTERM');
}

function programsOf(language: LibraryLanguage): { comments: string; code: string }[] {
  const readme = readFileSync(join(CLIENTS, language, 'README.md'), 'utf8');
  const blocks = readme.matchAll(/((?:<!--.*-->\n+)*)^```(?:python|go)\n([^]*?)^```$/gm);
  return [...blocks].map(([, comments = '', code = '']) => ({ comments, code }));
}

describe('the README of the library', () => {
  const started: Program[] = [];
  let folder: string;
  let server: ServerProcess | undefined;

  beforeEach(() => (folder = temporaryFolder()));
  afterEach(async () => {
    await Promise.all(started.splice(0).map((program) => program.end('SIGKILL')));
    await server?.dispose();
    server = undefined;
    rmSync(folder, { recursive: true });
  });

  async function tryWebService(directory: string): Promise<void> {
    const service = new Program(
      [PYTHON, '-m', 'uvicorn', 'app:app', '--port', '0'],
      directory,
      PYTHON_VARIABLES,
    );
    started.push(service);
    const url = () => /running on (\S+) /.exec(service.stderr)?.[1];
    await service.until(() => url() !== undefined);
    const response = await fetch(`${url()!}/mails?to=ann`, { method: 'POST' });
    expect(await response.text(), service.stderr).to.contain('sent to ann');
    await service.end('SIGTERM');
    expect(service.stderr).to.contain('Application shutdown complete').and.not.contain('Traceback');
  }

  /** Runs tests beside the program that comes before them, which they import. */
  async function runTests(language: LibraryLanguage, code: string, directory: string): Promise<void> {
    const { file, command, variables } = TEST_RUNNERS[language];
    writeFileSync(join(directory, file), code);
    const TIDEMARK_COMMAND = `'${process.execPath}' '${CLI}'`;
    const tests = new Program(command, directory, { ...variables, TIDEMARK_COMMAND });
    started.push(tests);
    expect(await tests.end(), tests.lines.join('\n') + tests.stderr).to.equal(0);
  }

  async function tryGoService(service: Program): Promise<void> {
    const url = () => /running on (\S+) /.exec(service.stderr)?.[1];
    await service.until(() => url() !== undefined);
    await fetch(`${url()!}/signups?to=ann`, { method: 'POST' });
    await service.until(() => service.lines.includes('sent to ann'));
    expect(await (await fetch(`${url()!}/health`)).text()).to.equal('ok\n');
    expect(await service.end('SIGTERM'), service.stderr).to.equal(0);
  }

  for (const language of ['python', 'go'] as const) {
    it(`for ${language} has a producer, a consumer and a worker of at most ten lines`, () => {
      const short = programsOf(language).filter(({ comments }) => comments.includes('ten lines'));
      for (const use of [/\.send\(/i, /topic.*\.process\(/is, /queue.*\.process\(/is])
        expect(
          short.some(({ code }) => use.test(code)),
          use.source,
        ).to.equal(true);
      for (const { code } of short)
        expect(code.replace(GO_BOILERPLATE, '').match(/^.*\S/gm)!.length, code).to.be.at.most(10);
    });

    it(`for ${language} has only programs that run @extended`, async function () {
      needs(this, 'client-tools', await hasClientTools());
      server = await startServer({ settings: QUICK_COORDINATORS });
      const background: Program[] = [];
      for (const [at, { comments, code }] of programsOf(language).entries()) {
        if (/pytest_plugins|"testing"/.test(code)) {
          await runTests(language, code, join(folder, `${at - 1}`));
          continue;
        }
        const directory = join(folder, `${at}`);
        const start = await buildProgram(
          language,
          withAnnouncedRun(code)
            .replaceAll(/(127\.0\.0\.1|localhost):9290/g, server.address)
            .replace('"localhost:8080"', '"127.0.0.1:0"'),
          directory,
        );
        if (code.includes('FastAPI(')) {
          await tryWebService(directory);
          continue;
        }
        const program = start();
        started.push(program);
        if (comments.includes('a web service')) {
          await tryGoService(program);
          continue;
        }
        const awaited = /runs until it prints: (.*) -->/.exec(comments)?.[1];
        if (awaited !== undefined)
          await program.until(() => program.lines.some((line) => line.includes(awaited)));
        if (comments.includes('runs in the background')) background.push(program);
        else
          expect(
            await (awaited === undefined ? program.end() : terminate(program, language)),
            code + program.stderr,
          ).to.equal(0);
      }
      for (const program of background) {
        program.requireRunning();
        expect(await terminate(program, language), program.stderr).to.equal(0);
      }
    });
  }
});
