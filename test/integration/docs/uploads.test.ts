// Runs examples/uploads in real processes while workers and a broker are killed.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { buildSync } from 'esbuild';
import { connect, Consumer, stringDeserializer, type Tidemark } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { startCluster, type TestCluster } from '@tidemark/testing';
import { hasClientTools, PYTHON, PYTHON_VARIABLES } from '../../clients/toolchains.ts';
import { eventually } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { ONLY_KILLS_FAIL_OVER } from '../cluster.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const EXAMPLE = join(ROOT, 'examples/uploads');
/** The jobs of killed workers are released sooner than by default. */
const SETTINGS = { ...ONLY_KILLS_FAIL_OVER, 'group.share.record.lock.duration.ms': '5000' };
/**
 * The final job prints a line after its writes. This preamble kills the worker there, before the handler
 * returns.
 */
const CRASH_IN_HANDLER = "console.log = () => process.kill(process.pid, 'SIGKILL');";
/** The webhook answers this upload with `Retry-After`. */
const THROTTLED = 'throttled';
const HOUR_MS = 3_600_000;

const filesOf = (id: string): string[] => [100, 800, 2000].map((width) => `${width}/${id}.jpg`);

describe('the example upload service', () => {
  it('is short', () => {
    expect(readFileSync(join(EXAMPLE, 'uploads.ts'), 'utf8').split('\n').length).to.be.at.most(62);
  });
});

describe('the example upload service in real processes @extended', function () {
  this.timeout(900_000);

  let cluster: TestCluster | undefined;
  let tidemark: Tidemark | undefined;
  let webhook: Server | undefined;
  let isThrottling = true;
  /** The keys of the calls that the webhook has accepted. */
  const acceptedKeys = new Set<unknown>();
  const children: ChildProcess[] = [];
  const lines: string[] = [];
  let warnings = '';
  after(async () => {
    for (const child of children) child.kill('SIGKILL');
    webhook?.close().closeAllConnections();
    await tidemark?.close({ timeout: 0 });
    await cluster?.stop();
  });

  const until = <T>(what: string, probe: () => Promise<T | undefined> | T | undefined): Promise<T> =>
    eventually(what, probe).catch((cause: unknown) => {
      throw new Error(`${String(cause)}\n${warnings}`, { cause });
    });

  async function startWebhook(): Promise<void> {
    webhook = createServer((request, response) => {
      let body = '';
      request.on('data', (chunk) => (body += String(chunk)));
      request.on('end', () => {
        if (isThrottling && body.includes(THROTTLED)) response.writeHead(429, { 'retry-after': '3600' });
        else acceptedKeys.add(request.headers['idempotency-key']);
        response.end();
      });
    });
    await once(webhook.listen(0, '127.0.0.1'), 'listening');
  }

  /** With `killAfter`, the process is killed as soon as it prints a line with that prefix. */
  function start(command: string, args: readonly string[], killAfter?: string): ChildProcess {
    const env = {
      ...process.env,
      TIDEMARK_BROKERS: cluster!.brokers.join(),
      WEBHOOK_URL: `http://127.0.0.1:${(webhook!.address() as AddressInfo).port}`,
      PORT: '0',
      ...PYTHON_VARIABLES,
    };
    const child = spawn(command, args, { env, cwd: ROOT });
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (killAfter !== undefined && line.startsWith(killAfter)) child.kill('SIGKILL');
      lines.push(line);
    });
    child.stderr.on('data', (data) => (warnings += String(data)));
    children.push(child);
    return child;
  }

  /** Bundling saves each process a loader, which would double its CPU time. */
  function startNode(command: 'serve' | 'work', { preamble = '', killAfter = '' } = {}): ChildProcess {
    const main = join(EXAMPLE, 'main.ts');
    const options = { bundle: true, format: 'esm', packages: 'external', write: false } as const;
    const program = buildSync({ ...options, entryPoints: [main], tsconfigRaw: {} }).outputFiles[0]!.text;
    const args = ['--input-type=module', '--eval', preamble + program, main, command];
    return start(process.execPath, args, killAfter || undefined);
  }

  const startPython = (killAfter?: string): ChildProcess =>
    start(PYTHON, [join(EXAMPLE, 'resize.py')], killAfter);

  const killed = (worker: ChildProcess): Promise<boolean> =>
    until('the death of a worker', () => worker.signalCode === 'SIGKILL');

  /** The upload IDs in the committed records of a topic, sorted. */
  async function committedIds(topic: string): Promise<string[]> {
    const config = { 'isolation.level': 'read_committed' } as const;
    await using consumer = new Consumer({
      brokers: cluster!.brokers,
      config,
      valueDeserializer: stringDeserializer,
    });
    const at = { topic, partition: 0 };
    const [end] = await consumer.endOffsets([at]);
    consumer.assign([{ ...at, position: 'start' }]);
    const ids: string[] = [];
    for await (const batch of consumer.batches({ withEmpty: true })) {
      for (const { value } of batch) ids.push((JSON.parse(value!) as { id: string }).id);
      if (batch.lastOffset + 1 >= end!.offset) break;
    }
    return ids.sort();
  }

  it('publishes each upload once, while workers and a broker are killed', async function () {
    needs(this, 'client-tools', await hasClientTools());
    cluster = await startCluster({ brokers: 3, settings: SETTINGS });
    tidemark = connect(cluster.brokers.join());
    await startWebhook();
    startNode('serve');
    const url = await until('the server', () => /listening on (.*)/.exec(lines.join('\n'))?.[1]);
    const ids: string[] = [];
    const put = (id: string) =>
      until(`the upload ${id}`, async () => (await fetch(`${url}/uploads/${id}`, { method: 'PUT' })).ok);
    const upload = async (count: number): Promise<void> => {
      for (let left = count; left > 0; left--) {
        ids.push(`image${ids.length}`);
        await put(ids.at(-1)!);
      }
    };
    const untilState = (id: string, state: string) =>
      until(`${id} is ${state}`, async () => {
        const status = (await (await fetch(`${url}/uploads/${id}`)).json()) as Record<string, unknown>;
        return status['state'] === state ? status : undefined;
      });

    // Only Python works. Its first process is killed in a job.
    await upload(2);
    await untilState('image0', 'waiting-children');
    await killed(startPython('resizing '));
    startPython();
    expect((await untilState('image0', 'waiting'))['progress']).to.include(100);

    // One worker dies before the commit of a final job, and one during it.
    await killed(startNode('work', { preamble: CRASH_IN_HANDLER }));
    await upload(3);
    await killed(startNode('work', { killAfter: 'publishing ' }));

    // The leader of the final jobs dies while flows are added and completed.
    const worker = startNode('work');
    await using admin = new Admin({ brokers: cluster.brokers });
    const leaderId = await until('a leader', async () => {
      const leader = (await admin.topics.describe('uploads')).partitions[0]!.leaderId;
      return leader < 0 ? undefined : leader;
    });
    await upload(5);
    await untilState('image5', 'completed');
    await Promise.all([upload(10), cluster.broker(leaderId).kill()]);
    await cluster.broker(leaderId).restart();

    await put('image0');
    ids.push(THROTTLED);
    await put(THROTTLED);
    ids.sort();
    for (const id of ids) expect((await untilState(id, 'completed'))['files']).to.deep.equal(filesOf(id));
    const webhooks = tidemark.queue('webhooks');
    const throttled = await until('a call that waits for Retry-After', async () =>
      (await webhooks.list('retrying')).find(({ dueAt }) => Number(dueAt) > Date.now() + HOUR_MS / 2),
    );
    isThrottling = false;
    await until('all webhook calls', async () => {
      await webhooks.runNow(throttled.id);
      return acceptedKeys.size >= ids.length;
    });
    worker.kill('SIGTERM');
    expect(await once(worker, 'exit'), warnings).to.deep.equal([0, null]);

    const finalJobs = await tidemark.queue('uploads').list('completed');
    expect(finalJobs.map(({ id }) => id).sort()).to.deep.equal(ids);
    for (const topic of ['gallery', 'webhooks']) {
      await until(
        `all records of ${topic}`,
        async () => new Set(await committedIds(topic)).size === ids.length,
      );
      expect(await committedIds(topic), topic).to.deep.equal(ids);
    }
    expect(await tidemark.queue('cleanups').removeCron('nightly')).to.equal(true);
  });
});
