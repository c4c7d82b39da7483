// Tests the chaos runner: it must detect planted violations of its liveness rules, its links must work, and
// it must clean up.
import assert from 'node:assert/strict';
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { connect, createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { PeerProxies } from '@tidemark/launcher';
import { HistoryChecker } from '@tidemark/simulation';
import { eventually } from '../../eventually.ts';
import { AckWatch } from '../../../tools/chaos/ack-watch.ts';
import { FaultLog, type Strike } from '../../../tools/chaos/fault-log.ts';
import type { Fault, FaultContext } from '../../../tools/chaos/faults.ts';
import { RecordedHistory } from '../../../tools/chaos/recorded-history.ts';
import { needs } from '../../requirements.ts';
import { cleanEnvironment } from '../start-server.ts';

const MAIN = fileURLToPath(new URL('../../../tools/chaos/main.ts', import.meta.url));

describe('chaos test tools', () => {
  let folder: string;

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tidemark-chaos-test-'));
  });

  afterEach(async () => {
    await rm(folder, { recursive: true, force: true });
  });

  /**
   * Runs a fault with `acks` acknowledged writes to one of two partitions. After the fault, only the
   * partitions in `goesOn` continue.
   */
  async function struck(
    acks: number,
    over: { promise?: Fault['promise']; isWhole?: boolean; goesOn?: readonly string[] } = {},
  ): Promise<{ readonly found: readonly string[]; readonly strike: Strike }> {
    const { promise = 'progress', isWhole = true, goesOn = ['t-0', 't-1'] } = over;
    const checker = new HistoryChecker({ minAcknowledged: 0 });
    const history = new RecordedHistory(join(folder, `history-${acks}-${promise}-${isWhole}`), checker);
    const watch = new AckWatch(['t-0', 't-1']);
    const delays = { take: () => Promise.resolve({ record: 0, job: 0 }) };
    const log = new FaultLog({ history, watch, delays, silentMs: 100, say: () => undefined });
    let goingOn: NodeJS.Immediate | undefined;
    const goOn = (): void => {
      for (const tp of goesOn) watch.acked(tp);
      goingOn = setImmediate(goOn);
    };
    const run: Fault['run'] = (_, notify) => {
      // Acknowledgements before the fault starts do not count as progress.
      for (let ack = 0; ack < 500; ack++) watch.acked('t-1');
      notify('node 1');
      for (let ack = 0; ack < acks; ack++) watch.acked('t-0');
      goingOn = setImmediate(goOn);
      return Promise.resolve();
    };
    await log.strike({ name: 'planted', promise, run }, {} as FaultContext, isWhole);
    clearImmediate(goingOn);
    history.close();
    return { found: checker.report().examples, strike: log.strikes[0]! };
  }

  it('require 100 acknowledgements while one broker is down and the others are in sync', async () => {
    const { found } = await struck(99);
    assert.equal(found.length, 1);
    assert.match(found[0]!, /^no-progress-during-fault: planted #1: 99 acknowledged in \d+ ms, not 100; t-/);
    assert.deepEqual((await struck(100)).found, []);
    assert.deepEqual((await struck(0, { promise: 'none' })).found, []);
    assert.deepEqual((await struck(0, { isWhole: false })).found, []);
  });

  it('report a partition that does not continue after a fault, with its pause', async () => {
    const { found, strike } = await struck(1_000, { goesOn: ['t-0'] });
    assert.equal(found.length, 1);
    assert.match(found[0]!, /^no-progress-after-heal: planted #1: t-1 acknowledged nothing for 100 ms/);
    assert.ok(strike.pausesMs.get('t-1')! >= 100);
    assert.ok(strike.pausesMs.get('t-0')! < strike.pausesMs.get('t-1')!);
  });

  it('refuse connections to a stopped node, and accept them on the same port after its restart', async () => {
    const target = createServer((socket) => socket.end('here'));
    await new Promise<void>((resolve) => target.listen(0, '127.0.0.1', resolve));
    const links = new PeerProxies();
    const peers = new Map([
      [1, 1],
      [2, (target.address() as AddressInfo).port],
    ]);
    const seen = await links.votersSeenBy(1, peers);
    const port = Number(/2@127\.0\.0\.1:(\d+)/.exec(seen)![1]);
    const send = async (): Promise<string> => {
      const socket = connect(port, '127.0.0.1');
      let reported = '';
      socket.on('data', (bytes) => (reported += bytes.toString()));
      await once(socket, 'close');
      return reported;
    };
    try {
      assert.equal(await send(), 'here');
      await links.refuse(2);
      await assert.rejects(send(), /ECONNREFUSED/);
      await links.accept(2);
      assert.equal(await send(), 'here');
    } finally {
      await links.close();
      target.close();
    }
  });

  /** Runs `make chaos` with these arguments, from the built packages, which load faster. */
  function chaos(...args: readonly string[]): ReturnType<typeof spawn> {
    return spawn(
      process.execPath,
      ['--import=./tools/build/register-typescript.js', MAIN, 'faults', ...args],
      {
        stdio: ['ignore', 'pipe', 'ignore'],
        env: { ...cleanEnvironment(), TMPDIR: folder },
      },
    );
  }

  async function ended(
    child: ReturnType<typeof spawn>,
  ): Promise<readonly [code: number | null, last: string]> {
    let out = '';
    child.stdout!.on('data', (bytes: Buffer) => (out += bytes.toString()));
    await once(child, 'close');
    return [child.exitCode, out.trimEnd().split('\n').at(-1)!];
  }

  async function childrenOf(pid: number): Promise<readonly number[]> {
    const { stdout } = await promisify(execFile)('ps', ['-A', '-o', 'pid=,ppid=']);
    const lines = stdout.trim().split('\n');
    return lines.map((line) => line.trim().split(/\s+/).map(Number)).flatMap(([child, parent]) => (parent === pid ? [child!] : [])); // oxfmt-ignore
  }

  const left = (): Promise<readonly string[]> => readdir(folder);

  const isAlive = (pid: number): boolean => {
    try {
      return process.kill(pid, 0);
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, 'ESRCH');
      return false;
    }
  };

  it('leave no processes or files when interrupted @extended', async function () {
    needs(this, 'ps', spawnSync('ps').error === undefined);
    const child = chaos('--profile', 'fast');
    const end = ended(child);
    const pids = await eventually('three servers', async () => {
      const files = await readdir(folder, { recursive: true });
      const children = await childrenOf(child.pid!);
      const nodes = files.filter((file) => /\/node-\d$/.test(file));
      return nodes.length === 3 && children.length >= 3 ? children : undefined;
    });
    child.kill('SIGTERM');
    assert.deepEqual(await end, [143, 'INTERRUPTED: SIGTERM']);
    assert.deepEqual(await left(), []);
    await eventually('all of them ended', () => (pids.some(isAlive) ? undefined : true));
  });

  it('report why a run could not start in the last line @extended', async () => {
    const [code, last] = await ended(chaos('--faults', 'kill-leader,flood'));
    assert.equal(code, 1);
    assert.match(last, /^FAILED: error: unknown fault flood; use one of kill-leader, /);
    assert.deepEqual(await left(), []);
  });
});
