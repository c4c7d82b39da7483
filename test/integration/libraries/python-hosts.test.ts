// Runs the programs of the guide to Python's hosts in the real hosts. A block of the guide names its file in
// its first line. The test of the README covers FastAPI.
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream';
import { expect } from 'chai';
import { findPostgres, Postgres } from '@tidemark/harness';
import { Program } from '../../clients/program.ts';
import { hasClientTools, PYTHON, PYTHON_VARIABLES } from '../../clients/toolchains.ts';
import { needs } from '../../requirements.ts';
import { ROOT } from '../docs/installed-project.ts';
import { CLI, startServer, type ServerProcess } from '../start-server.ts';

const SQUARES = `
import tidemark
with tidemark.connect() as client:
    client.queue("squares").process(lambda job: job.data ** 2, concurrency=4)
    client.run()`;

const READ = `
import json, sys, tidemark
topic = tidemark.connect().topic(sys.argv[1])
topic.create()
print(json.dumps([record.data for record in topic.read()]))`;

/** Celery's own broker is a folder. */
const CELERY_SETTINGS = `
broker_url = "filesystem://"
broker_transport_options = {"data_folder_in": "celery", "data_folder_out": "celery"}`;

const SLOW_PRODUCER = `
import asyncio
from tidemark._topic import TopicCore
ensure = TopicCore.ensure
async def ensure_slowly(topic):
    await asyncio.sleep(2)
    await ensure(topic)
TopicCore.ensure = ensure_slowly`;

const LAZY_VALUES = `
from django.utils.functional import lazy
import tidemark.testing
for value in ("Hello", 7):
    try:
        print(tidemark.testing.make_record([lazy(lambda: value, type(value))()]).data)
    except tidemark.InvalidRequestError as error:
        print(error.name)`;

/** This is longer than the `send_timeout` of the guide's Django application. */
const OUTAGE_MS = 12_000;

const UWSGI = [
  '-c',
  'import pyuwsgi; pyuwsgi.run()',
  '--master',
  '--die-on-term',
  '--reload-mercy=2',
  '--worker-reload-mercy=2',
  '--processes=2',
];

describe('the Python library @extended', () => {
  const started: Program[] = [];
  let folder: string;
  let server: ServerProcess;
  let squares: Program | undefined;

  function start(...args: readonly string[]): Program {
    const variables = {
      ...PYTHON_VARIABLES,
      PYTHONPATH: `${PYTHON_VARIABLES.PYTHONPATH}:${folder}`,
      HOME: folder,
      TIDEMARK_BROKERS: server.address,
      TIDEMARK_COMMAND: `'${process.execPath}' '${CLI}'`,
    };
    const program = new Program([PYTHON, ...args], folder, variables);
    started.push(program);
    return program;
  }

  async function run(...args: readonly string[]): Promise<string[]> {
    const program = start(...args);
    expect(await program.end(), program.stderr).to.equal(0);
    return program.lines;
  }

  const read = async (topic: string): Promise<unknown[]> =>
    JSON.parse((await run('-c', READ, topic))[0]!) as unknown[];

  /** Waits until a server has printed its port, and returns its URL. */
  async function urlOf(program: Program): Promise<string> {
    const port = () =>
      /(?:127\.0\.0\.1:|on port )([1-9]\d+)/.exec(program.stderr + program.lines.join())?.[1];
    await program.until(() => port() !== undefined);
    return `http://127.0.0.1:${port()!}`;
  }

  const gunicorn = (...args: readonly string[]) => start('-m', 'gunicorn', '-b', '127.0.0.1:0', ...args);
  const uwsgi = (file: string) => start(...UWSGI, '--http-socket=127.0.0.1:0', `--wsgi-file=${file}`);

  before(async function () {
    needs(this, 'client-tools', await hasClientTools());
    folder = mkdtempSync(join(tmpdir(), 'tidemark-hosts-'));
    server = await startServer();
    await run('-m', 'django', 'startproject', 'shop', '.');
    appendFileSync(join(folder, 'shop/settings.py'), 'INSTALLED_APPS += ["shop"]\n');
    const guide = readFileSync(join(ROOT, 'docs/guides/python-hosts.md'), 'utf8');
    for (const [, code, file] of guide.matchAll(/^```python\n(# (\S+)\n[^]*?)^```$/gm)) {
      mkdirSync(dirname(join(folder, file!)), { recursive: true });
      writeFileSync(join(folder, file!), code!);
    }
    cpSync(join(ROOT, 'test/clients/hosts'), folder, { recursive: true });
    start('-c', SQUARES);
    squares = started.pop();
  });
  // SIGKILL would leave the children of a server running. uWSGI can miss a SIGTERM while it starts its
  // workers.
  afterEach(async () => {
    const programs = started.splice(0);
    const repeated = setInterval(() => programs.forEach(({ process }) => process.kill('SIGTERM')), 1_000);
    await Promise.all(programs.map((program) => program.end('SIGTERM'))).finally(() =>
      clearInterval(repeated),
    );
  });
  after(async () => {
    if (squares === undefined) return;
    await squares.end('SIGKILL');
    await server.dispose();
    rmSync(folder, { recursive: true });
  });

  for (const [host, serve] of Object.entries({
    gunicorn: () => gunicorn('--workers=2', '--threads=2', 'web'),
    'gunicorn --preload': () => gunicorn('--workers=2', '--preload', 'web'),
    'uWSGI, which forks without the hooks of Python': () => uwsgi('web.py'),
  })) {
    it(`sends, adds and waits under ${host}`, async () => {
      const before = (await read('visits')).length;
      const url = await urlOf(serve());
      const answers = [2, 3, 4, 5].map(async (number) => (await fetch(`${url}/?${number}`)).text());
      expect(await Promise.all(answers)).to.deep.equal(['4', '9', '16', '25']);
      expect(await read('visits')).to.have.length(before + 4);
    });
  }

  it('names the remedy if uWSGI forks while a worker runs', async () => {
    const source = 'from web import *\nclient.queue("early").process(print).ready()\n';
    writeFileSync(join(folder, 'early.py'), source);
    const host = uwsgi('early.py');
    await Promise.allSettled([fetch(`${await urlOf(host)}/?2`)]);
    await host.until(() => /ForkError.*--lazy-apps/.test(host.stderr));
  });

  it('names the remedy under gevent', async () => {
    const host = gunicorn('--worker-class=gevent', 'web');
    await host.until(() => /InvalidRequestError.*--worker-class=gthread/.test(host.stderr));
  });

  it('fails under trio before it stores anything', async () => {
    const refusals = Array.from({ length: 3 }, () => 'tidemark.aio needs asyncio');
    expect(await run('under_trio.py')).to.deep.equal([...refusals, '[2]']);
  });

  it('stores the buffered records of a Celery child that exits', async () => {
    const before = (await read('rows')).length;
    mkdirSync(join(folder, 'celery'));
    writeFileSync(join(folder, 'celeryconfig.py'), CELERY_SETTINGS);
    // Celery's child sleeps for a second before it exits. The delay keeps the producer from using that time.
    appendFileSync(join(folder, 'tasks.py'), SLOW_PRODUCER);
    const celery = ['-m', 'celery', '--app=tasks', '--config=celeryconfig'];
    const worker = start(
      ...celery,
      'worker',
      '--concurrency=1',
      '--max-tasks-per-child=1',
      '--loglevel=info',
    );
    for (const number of [40, 20]) await run(...celery, 'call', 'tasks.export', `--args=[${number}]`);
    await worker.until(() => worker.stderr.match(/export.* succeeded/g)?.length === 2);
    await worker.end('SIGTERM');
    expect(await read('rows')).to.have.length(before + 2_000);
  });

  for (const method of ['fork', 'spawn']) {
    it(`stores the buffered records of the children of multiprocessing with ${method}`, async () => {
      const before = (await read('rows')).length;
      await run('export.py', method);
      expect(await read('rows')).to.have.length(before + 1_400);
    });
  }

  it('works in Jupyter with both interfaces, also after interrupts', async () => {
    const outputs = ['4', '9', 'KeyboardInterrupt', 'CancelledError', 'answered'];
    expect(await run('notebook.py')).to.deep.equal(outputs);
  });

  describe('in Django', () => {
    let postgres: Postgres | undefined;

    before(async function () {
      const programs = findPostgres();
      needs(this, 'postgresql', programs !== undefined);
      postgres = await Postgres.create(programs!);
      await postgres.start();
      const settings = { ENGINE: 'django.db.backends.postgresql', NAME: 'postgres', USER: 'shop' };
      const databases = JSON.stringify({ default: { ...settings, HOST: postgres.folder } });
      appendFileSync(join(folder, 'shop/settings.py'), `DATABASES = ${databases}\n`);
      await run('manage.py', 'migrate');
    });
    after(() => postgres?.dispose());

    it('runs the web server, the worker with its health check and recurring job, and the tests', async () => {
      const worker = start('manage.py', 'work', '--health-port=0');
      const [web, health] = await Promise.all([urlOf(gunicorn('shop.wsgi')), urlOf(worker)]);
      // A connection that sends nothing must not block the health check.
      const idle = connect(Number(new URL(health).port), '127.0.0.1').unref();
      await once(idle, 'connect');
      expect((await fetch(`${web}/users/ann`, { method: 'POST' })).status).to.equal(200);
      await worker.until(async () => (await fetch(health)).ok && (await read('mails')).length > 0);
      expect(await read('mails')).to.deep.equal([{ text: 'Welcome, ann' }]);
      idle.destroy();
      const crons = 'import tidemark; print(tidemark.connect().queue("reports").crons()[0].name)';
      expect(await run('-c', crons)).to.deep.equal(['nightly']);
      expect(await worker.end('SIGTERM'), worker.stderr).to.equal(0);
      const tests = start('manage.py', 'test');
      expect(await tests.end(), tests.stderr).to.equal(0);
      expect(tests.stderr).to.contain('Ran 2 tests');
    });

    it('keeps a worker that starts during an outage, and then declares its recurring job', async () => {
      const reports = 'import tidemark; reports = tidemark.connect().queue("reports"); reports.create()';
      await run('-c', `${reports}; reports.remove_cron("nightly")`);
      let firstAt: number | undefined;
      const gate = createServer((socket) => {
        if (Date.now() - (firstAt ??= Date.now()) < OUTAGE_MS) return void socket.destroy();
        const [host, port] = server.address.split(':');
        pipeline(socket, connect(Number(port), host), socket, () => undefined);
      }).unref();
      await once(gate.listen(0, '127.0.0.1'), 'listening');
      const address = `127.0.0.1:${(gate.address() as AddressInfo).port}`;
      const manage = `import os, manage; os.environ["TIDEMARK_BROKERS"] = "${address}"; manage.main()`;
      const worker = start('-c', manage, 'work', '--health-port=0');
      await worker.until(() => worker.lines.length > 0);
      const health = `http://127.0.0.1:${/\d+/.exec(worker.lines[0]!)![0]}`;
      await worker.until(async () => (await fetch(health)).ok);
      await worker.until(async () => (await run('-c', `${reports}; print(len(reports.crons()))`))[0] === '1');
      expect(await worker.end('SIGTERM'), worker.stderr).to.equal(0);
      gate.close();
    });

    it('stores a lazy value only if it is text', async () => {
      expect(await run('-c', LAZY_VALUES)).to.deep.equal(["['Hello']", 'INVALID_RECORD']);
    });

    it('loses no attempt to a restart of the database', async () => {
      const worker = start('count_users.py');
      for (const round of [1, 2]) {
        worker.write(['count']);
        await worker.until(() => worker.lines.length === round);
        await postgres!.end('SIGINT');
        await postgres!.start();
      }
      expect(worker.lines[1]).to.equal(worker.lines[0]);
    });
  });
});
