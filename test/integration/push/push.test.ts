// `tidemark queue push` between a real broker and receivers that behave well and badly.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { Webhook } from 'standardwebhooks';
import { connect, type Queue, type QueueOptions, type Tidemark } from '@tidemark/client';
import { freePorts } from '@tidemark/launcher';
import { startCluster, type TestCluster } from '@tidemark/testing';
import { hasClientTools, PYTHON } from '../../clients/toolchains.ts';
import { Program } from '../../clients/program.ts';
import { eventually, until } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { Authority } from '../certificates.ts';
import { ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { startCommand } from '../start-server.ts';
import { newSecret, RunningPush, startReceiver, type Post, type TestReceiver } from './push-fixture.ts';

const MIB = 1024 * 1024;
const TRACE_PARENT = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
const RAW = { serializer: (data: unknown) => Buffer.from(data as string), deserializer: String };

describe('queue push', () => {
  const [secret, olderSecret] = [newSecret(), newSecret()];
  let cluster: TestCluster;
  let tidemark: Tidemark;
  let queueCount = 0;
  const cleanUp: (() => unknown)[] = [];

  before(async () => {
    cluster = await startCluster({ settings: { ...ONLY_KILLS_FAIL_OVER, 'num.partitions': '1' } });
    tidemark = connect(cluster.brokers);
  });
  afterEach(async () => {
    for (const step of cleanUp.splice(0)) await step();
  });
  after(async () => {
    await tidemark.close();
    await cluster.stop();
  });

  function file(name: string, text: string): string {
    writeFileSync(join(cluster.folder, name), text);
    return join(cluster.folder, name);
  }

  const newQueue = (options: QueueOptions<unknown> = {}): Queue =>
    tidemark.queue(`mails-${++queueCount}`, { backoff: 0, ...options });

  async function receiver(...parameters: Parameters<typeof startReceiver>): Promise<TestReceiver> {
    const started = await startReceiver(...parameters);
    cleanUp.unshift(() => started.close());
    return started;
  }

  /** A repeated option replaces the default of this function. */
  function pushArgs(queue: string, url: string, ...args: readonly string[]): readonly string[] {
    const keys = file('key', `# The newest is first.\r\n${secret}\r\n\r\n${olderSecret}\r\n`);
    const defaults = ['--secret-file', keys, '--post-timeout', '1h', '--max-pause', '1ms'];
    return [queue, url, '--brokers', cluster.brokers.join(), ...defaults, ...args];
  }

  function push({ name }: Pick<Queue, 'name'>, url: string, ...args: readonly string[]): RunningPush {
    const running = new RunningPush(pushArgs(name, url, ...args));
    cleanUp.push(() => running.stop());
    return running;
  }

  const inState = (queue: Queue, id: string, state: string) =>
    eventually(`${id} is ${state}`, async () => {
      const job = await queue.find(id);
      return job?.state === state ? job : undefined;
    });
  const header = (posts: readonly Post[], name: string) => posts.map(({ headers }) => headers[name]);

  it('posts a signed job until it succeeds, and stores the response as its result', async () => {
    const mails = newQueue(RAW);
    const body = '{ "to" : "änn", "id": 12345678901234567890 }\n';
    const headers = { traceparent: TRACE_PARENT, tracestate: 'shop=1', cookie: 'private' };
    await mails.add(body, { id: 'mail.1 ✉\r\n', key: 'änn', name: 'welcome', headers });
    const { url, posts } = await receiver(({ response }, count) =>
      count === 1 ? response.writeHead(500).end('no\ndatabase') : response.end('{"id":98765432109876543210}'),
    );
    const running = push(mails, url);

    expect(await mails.wait('mail.1 ✉\r\n')).to.deep.equal({ id: 98765432109876543210n });
    expect(header(posts, 'tidemark-attempt')).to.deep.equal(['1', '2']);
    for (const post of posts) {
      for (const each of [secret, olderSecret]) new Webhook(each).verify(post.body, post.headers);
      expect(() => new Webhook(newSecret()).verify(post.body, post.headers)).to.throw('No matching');
      expect(post.body.toString()).to.equal(body);
      expect(post.request.rawHeaders[0]).to.equal('Host');
      expect(post.headers['webhook-id']).to.match(/^msg_[0-9a-f]{32}$/);
      expect(post.headers).not.to.have.property('cookie');
      expect(post.headers).to.include({
        'webhook-id': posts[0]!.headers['webhook-id'],
        'content-type': 'application/json',
        'tidemark-queue': mails.name,
        'tidemark-job-id': 'mail.1%20%E2%9C%89%0D%0A',
        'tidemark-job-key': '%C3%A4nn',
        'tidemark-job-name': 'welcome',
        traceparent: TRACE_PARENT,
        tracestate: 'shop=1',
      });
    }
    expect((await mails.find('mail.1 ✉\r\n'))!.failures[0]!.error).to.equal('HTTP 500: no database');
    expect(await running.stop()).to.equal(0);
    expect(running.stdout).to.match(
      /^\S+ {2}mail\.1 ✉ {2}attempt 1 {2}failed .*\n.* completed {2}HTTP 200\n$/,
    );
  });

  it('rejects invalid options and files without printing a secret @extended', async () => {
    const url = 'https://127.0.0.1:1/mail';
    const cases: readonly (readonly [readonly string[], number, string])[] = [
      [['shop.example/SECRET'], 2, 'not a valid http or https URL'],
      [['https://ann:SECRET@shop.example'], 2, '--header-file'],
      [[url, '--secret-file', 'whsec_SECRET'], 4, 'cannot read the file of --secret-file (ENOENT)'],
      [[url, '--secret-file', file('empty', '\n')], 2, 'contains no secret'],
      [[url, '--secret-file', file('plain', `${secret}\nSECRET`)], 2, 'line 2 of'],
      [[url, '--secret-file', file('short', 'whsec_SECRET00')], 2, 'has 6 bytes, but must have 24 to 64'],
      [[url, '--header-file', file('form', 'Bearer SECRET')], 2, '"Name: value"'],
      [[url, '--header-file', file('own', 'Webhook-Id: SECRET')], 2, 'which the command controls'],
      [[url, '--header-file', file('twice', 'a: SECRET\nA: SECRET')], 2, 'repeats a header'],
      [[url, '--receiver-ca', file('ca', 'SECRET')], 2, 'contains no certificate'],
      [[url, '--post-timeout', '0'], 2, 'must be from 1 ms to 24 hours'],
      [[url], 4, 'queue missing does not exist'],
    ];
    for (const [[target, ...args], code, text] of cases) {
      const running = push({ name: 'missing' }, target!, ...args);
      expect(await running.exitCode, running.stderr).to.equal(code);
      expect(running.stderr).to.include(text).and.not.include('SECRET');
    }
  });

  describe('requests @extended', () => {
    it('gives jobs with the same ID different webhook IDs', async () => {
      const [mails, other] = [newQueue({ deduplicationWindow: 0 }), newQueue()];
      const { url, posts } = await receiver(({ response }) => response.end());
      for (const queue of [mails, other]) {
        await queue.add(1, { id: 'a' });
        push(queue, url);
      }
      await until(async () => !(await mails.add(1, { id: 'a' })).isDuplicate);
      await until(async () => !(await mails.add(1, { id: 'a', revision: 1 })).isDuplicate);
      await mails.add(1);
      await mails.add(1, { delay: 1 });
      await until(() => posts.length === 6);
      expect(new Set(header(posts, 'webhook-id')).size).to.equal(6);
    });

    it('passes any value unchanged, and leaves out headers that HTTP cannot carry', async () => {
      const mails = newQueue(RAW);
      const bytes = Buffer.from(Array.from({ length: 256 }, (_, at) => at));
      await mails.add(bytes, { key: 'k'.repeat(20_000), headers: { traceparent: 'two\r\nlines' } });
      await mails.add(undefined);
      await mails.add('<a/>', { headers: { 'Content-Type': 'text/xml' } });
      const { url, posts } = await receiver(({ response }) => response.end());
      push(mails, url, '--concurrency', '1');
      await until(() => posts.length === 3);
      expect(posts.map(({ body }) => body)).to.deep.equal([bytes, Buffer.alloc(0), Buffer.from('<a/>')]);
      const binary = 'application/octet-stream';
      expect(header(posts, 'content-type')).to.deep.equal([binary, binary, 'text/xml']);
      expect(posts[0]!.headers).not.to.have.any.keys('tidemark-job-key', 'traceparent');
      for (const { body, headers } of posts) new Webhook(secret).verify(body, headers, { jsonParse: false });
    });

    it("has signatures that Python's library accepts", async function () {
      needs(this, 'client-tools', await hasClientTools());
      const source = `
import json, sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from standardwebhooks import Webhook

class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        data = Webhook(sys.argv[1]).verify(body, dict(self.headers))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(data).encode())

server = HTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()`;
      const python = new Program([PYTHON, '-c', source, olderSecret], cluster.folder);
      cleanUp.push(() => python.end('SIGKILL'));
      await python.until(() => python.lines.length > 0);
      const mails = newQueue();
      const { id } = await mails.add({ to: 'änn ✉' });
      push(mails, `http://127.0.0.1:${python.lines[0]}`);
      expect(await mails.wait(id), python.stderr).to.deep.equal({ to: 'änn ✉' });
    });

    it('keeps the order of a key through failures, and the limit on concurrency', async () => {
      const mails = newQueue();
      for (let at = 0; at < 12; at++) await mails.add(at, { key: `key-${at % 4}` });
      const done: number[] = [];
      const held: Post[] = [];
      const { url } = await receiver((post) => {
        if (held.push(post) > 3) done.push(Number.NaN);
      });
      push(mails, url, '--concurrency', '3');
      await until(() => held.length === 3);
      await until(() => {
        const post = held.shift();
        const fails = post?.headers['tidemark-attempt'] === '1';
        if (post !== undefined && !fails) done.push(Number(post.body));
        post?.response.writeHead(fails ? 422 : 204).end();
        return done.length >= 12;
      });
      for (const key of [0, 1, 2, 3])
        expect(done.filter((at) => at % 4 === key)).to.deep.equal([key, key + 4, key + 8]);
    });

    it('sends the headers of a file, and hides secrets that an error page repeats', async () => {
      const mails = newQueue({ attempts: 1 });
      const { id } = await mails.add(1);
      const { url, posts } = await receiver(({ request, response }) =>
        response.writeHead(401).end(`\u001B[2J token-SECRET ${request.url} ${secret}`),
      );
      const headers = file('headers', 'AUTHORIZATION: Bearer token-SECRET\nContent-Type: text/plain\n');
      const running = push(mails, `${url}?code=query-SECRET`, '--header-file', headers, '-o', 'jsonl');
      const detail = 'HTTP 401: [2J [hidden] /mail?[hidden] whsec_[hidden]=';
      expect((await inState(mails, id, 'dead')).lastError).to.equal(detail);
      expect(posts[0]!.headers).to.include({
        authorization: 'Bearer token-SECRET',
        'content-type': 'text/plain',
      });
      await until(() => running.stderr.includes('pushing'));
      expect(JSON.parse(running.stdout)).to.include({ id, attempt: 1, outcome: 'dead', detail });
      expect(running.stderr).not.to.include('SECRET');
    });

    it('trusts a private authority only with --receiver-ca, and uses no attempt before', async () => {
      const authority = new Authority(cluster.folder, 'private');
      const { certificate, key } = authority.issue({ commonName: 'shop', names: ['127.0.0.1'] });
      const tls = { cert: readFileSync(certificate), key: readFileSync(key) };
      const { url, posts } = await receiver(({ response }) => response.end('1'), { tls });
      const mails = newQueue({ attempts: 1 });
      const { id } = await mails.add(1);
      const doubting = push(mails, url);
      await until(() => doubting.stdout.includes('--receiver-ca'));
      await doubting.stop();
      expect(posts).to.have.length(0);
      push(mails, url, '--receiver-ca', authority.file);
      expect(await mails.wait(id)).to.equal(1);
    });
  });

  describe('responses @extended', () => {
    it('completes a job after any 2xx, whatever its body is', async () => {
      const largest = 'x'.repeat(MIB - 2);
      const endless = ({ response }: Post): void => {
        const write = (): unknown => response.write('1'.repeat(64 * 1024));
        response.on('drain', write);
        write();
      };
      const cases: Record<string, readonly [(post: Post) => unknown, unknown]> = {
        empty: [({ response }) => response.writeHead(204).end(), undefined],
        text: [({ response }) => response.writeHead(208).end('OK'), undefined],
        binary: [({ response }) => response.end(Buffer.from([34, 255, 34])), undefined],
        unreadable: [({ response }) => response.end('1e999'), undefined],
        cookies: [({ response }) => response.setHeader('set-cookie', 'c'.repeat(20_000)).end('3'), 3],
        marked: [({ response }) => response.end('\uFEFF[1]'), [1]],
        informed: [
          ({ response }) => response.writeEarlyHints({ link: '</a>; rel=preload' }, () => response.end('2')),
          2,
        ],
        largest: [({ response }) => response.end(`"${largest}"`), largest],
        larger: [({ response }) => response.end(`"${largest}" `), undefined],
        cut: [({ response }) => response.write('12', () => response.socket!.end()), undefined],
        endless: [endless, undefined],
      };
      const mails = newQueue();
      for (const id of Object.keys(cases)) await mails.add(id, { id });
      const { url, posts } = await receiver((post) => cases[post.headers['tidemark-job-id']!]![0](post));
      push(mails, url);
      for (const [id, [, result]] of Object.entries(cases))
        expect(await mails.wait(id), id).to.deep.equal(result);
      expect(posts).to.have.length(Object.keys(cases).length);
      expect((await mails.find('larger'))!.logs[0]!.line).to.include('above the limit of 1048576 bytes');
    });

    it('completes a job whose 2xx body has not ended at the time limit', async () => {
      const mails = newQueue({ attempts: 100 });
      const { id } = await mails.add(1);
      const { url } = await receiver(({ response }) => response.write('1'));
      push(mails, url, '--post-timeout', '300ms');
      expect(await mails.wait(id)).to.equal(undefined);
      expect((await mails.find(id))!.logs[0]!.line).to.include('the time limit of 300 ms has passed');
    });

    it('postpones a job after 429 without an attempt, and delays the retry after 503', async () => {
      const mails = newQueue({ attempts: 2 });
      const { id } = await mails.add(1);
      const { url, posts } = await receiver(({ response }, count) =>
        response.writeHead([429, 503, 200][count - 1]!, { 'retry-after': '3000' }).end(),
      );
      push(mails, url);
      expect(await inState(mails, id, 'delayed')).to.include({ isPostponed: true });
      await mails.runNow(id);
      await inState(mails, id, 'retrying');
      expect(await mails.runNow(id)).to.equal(true);
      await mails.wait(id);
      expect(header(posts, 'tidemark-attempt')).to.deep.equal(['1', '1', '2']);
      expect(new Set(header(posts, 'webhook-id')).size).to.equal(1);
    });

    it('follows no redirect, and fails an attempt whose response is not usable', async () => {
      const mails = newQueue({ attempts: 4 });
      const { id } = await mails.add(1);
      const { url, posts } = await receiver(({ response }, count) => {
        if (count === 1) response.socket!.end('220 mail server\r\n');
        else if (count === 2) response.writeHead(101, { connection: 'upgrade', upgrade: 'other' }).end();
        else response.writeHead(count === 3 ? 304 : 308, { location: '/login?next=mail' }).end();
      });
      push(mails, url);
      expect((await inState(mails, id, 'dead')).lastError).to.include(
        'the redirect to /login is not followed',
      );
      expect(posts.map(({ request }) => request.url)).to.deep.equal(Array(4).fill('/mail'));
    });

    it('exits after 410, and leaves the jobs with all their attempts', async () => {
      const mails = newQueue({ attempts: 1 });
      const { id } = await mails.add(1);
      await mails.add(2);
      const { url, posts } = await receiver(({ response }, count) =>
        response.writeHead(count === 1 ? 410 : 200).end(),
      );
      const running = push(mails, url, '--concurrency', '1');
      expect(await running.exitCode).to.equal(1);
      expect(running.stderr).to.include('wants no more webhooks');
      expect(posts).to.have.length(1);
      push(mails, url);
      await mails.wait(id);
    });

    it('aborts a post at its time limit, at the timeout of its job, and when the job is cancelled', async () => {
      const { url, posts } = await receiver(() => undefined);
      const [limited, mails] = [newQueue({ attempts: 1 }), newQueue({ attempts: 1 })];
      await limited.add(1, { id: 'slow' });
      await mails.add(1, { id: 'own', timeout: '300ms' });
      await mails.add(1, { id: 'cancelled' });
      push(limited, url, '--post-timeout', '200ms');
      const running = push(mails, url);
      expect((await inState(limited, 'slow', 'dead')).lastError).to.include('time limit of 200 ms');
      await inState(mails, 'own', 'dead');
      await until(() => header(posts, 'tidemark-job-id').includes('cancelled'));
      await mails.cancel('cancelled');
      await until(() => posts.every(({ request }) => request.socket.destroyed));
      await until(() => /aborted .*the job was cancelled/.test(running.stdout));
    });

    it('uses no attempt if the receiver closes a connection that is reused', async () => {
      const mails = newQueue({ attempts: 1 });
      const used = new Set<unknown>();
      const { url, posts } = await receiver(({ request: { socket }, response }) => {
        if (used.has(socket)) socket.destroy();
        else response.end();
        used.add(socket);
      });
      const { id } = await mails.add(0);
      push(mails, url, '--concurrency', '1');
      await mails.wait(id);
      while (posts.length === used.size) await mails.wait((await mails.add(1)).id);
      expect(new Set(header(posts, 'tidemark-attempt'))).to.deep.equal(new Set(['1']));
    });
  });

  describe('outages and shutdown @extended', () => {
    const addJobs = async (queue: Queue, count: number): Promise<string[]> =>
      (await queue.addMany(Array.from({ length: count }, (_, data) => ({ data })))).map(({ id }) => id);

    it('uses no attempt while the receiver is not listening', async () => {
      const reservation = new AbortController();
      const ports = await freePorts(1, reservation.signal);
      cleanUp.push(() => reservation.abort());
      const mails = newQueue({ attempts: 1 });
      const ids = await addJobs(mails, 30);
      const running = push(mails, `http://127.0.0.1:${ports[0]}`);
      await until(() => running.stdout.split('ECONNREFUSED').length > 40);
      await receiver(({ response }) => response.end(), { port: ports[0]! });
      for (const id of ids) await mails.wait(id);
      expect(running.stderr).to.include('is failing').and.include('works again');
    });

    it('pauses between posts while a proxy responds with errors, so that few jobs are dead', async () => {
      const mails = newQueue({ attempts: 1 });
      const ids = await addJobs(mails, 60);
      const arrivalsMs: number[] = [];
      const { url } = await receiver(({ response }, count) => {
        arrivalsMs.push(performance.now());
        response.writeHead(count > 12 ? 200 : 502).end();
      });
      const running = push(mails, url, '--concurrency', '1', '--max-pause', '200ms');
      await Promise.allSettled(ids.map((id) => mails.wait(id)));
      expect(await mails.list('dead')).to.have.length(12);
      expect(running.stderr).to.include('is failing').and.include('works again');
      for (let at = 5; at <= 12; at++) expect(arrivalsMs[at]! - arrivalsMs[at - 1]!).to.be.above(150);
    });

    it('finishes its running posts after SIGTERM, and starts no others', async () => {
      const mails = newQueue();
      const [first, second] = await addJobs(mails, 2);
      const { url, posts } = await receiver(() => undefined);
      const { process: child, result } = startCommand([
        'queue',
        'push',
        ...pushArgs(mails.name, url, '--concurrency', '1'),
      ]);
      cleanUp.push(() => child.kill('SIGKILL'));
      let stderr = '';
      child.stderr!.on('data', (chunk) => (stderr += String(chunk)));
      await until(() => posts.length === 1);
      child.kill('SIGTERM');
      await until(() => stderr.includes('stopping'));
      posts[0]!.response.end('"sent"');
      expect((await result).code).to.equal(0);
      expect(await mails.find(first!)).to.include({ state: 'completed', result: 'sent' });
      expect(await mails.find(second!)).to.include({ state: 'waiting' });
      expect(posts).to.have.length(1);
    });
  });
});
