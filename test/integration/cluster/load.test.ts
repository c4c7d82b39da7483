// Traffic and disk usage of a cluster, combined from all brokers.
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { Interruption, makeProgram } from '@tidemark/cli';
import { Consumer } from '@tidemark/client';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';

const CLEAR_SCREEN = '\u001b[H\u001b[2J';

describe('tidemark top and disk @extended', () => {
  let cluster: Cluster;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: ONLY_KILLS_FAIL_OVER,
    });
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await cluster.dispose();
  });

  /**
   * Runs a command in this process. Rates cover the last minute, and starting many processes would take up a
   * good part of it.
   */
  async function tidemark(
    args: readonly string[],
    input = '',
  ): Promise<{ readonly stdout: string; readonly stderr: string }> {
    const stdin = new PassThrough();
    stdin.end(input);
    const stdout = new PassThrough();
    const stderr = new PassThrough();
    let code = 0;
    const program = makeProgram({
      io: { stdin, stdout, stderr, environment: {} },
      interruption: new Interruption(),
      setExitCode: (responded) => (code = responded),
    });
    await program.parseAsync(['node', 'tidemark', ...args, '--brokers', cluster.addresses().join(',')]);
    const response = { stdout: await text(stdout.end()), stderr: await text(stderr.end()) };
    expect(code, response.stderr).to.equal(0);
    return response;
  }

  async function json<T>(...args: readonly string[]): Promise<T> {
    return JSON.parse((await tidemark([...args, '-o', 'json'])).stdout) as T;
  }

  const lines = (count: number): string => `${'x'.repeat(1000)}\n`.repeat(count);

  /** Each partition of `spread` gets less traffic than `single`, but all of them together get more. */
  async function produce(): Promise<void> {
    const uncompressed = ['-X', 'compression.type=none'];
    for (const partition of ['0', '1', '2']) {
      const args = ['produce', 'spread', '-p', partition, '-X', 'client.id=loader', ...uncompressed];
      await tidemark(args, lines(100));
    }
    await tidemark(['produce', 'single', '-X', 'client.id=other', ...uncompressed], lines(120));
  }

  interface Rates {
    readonly bytesInPerSecond: number;
    readonly bytesOutPerSecond: number;
    readonly recordsInPerSecond: number;
    readonly recordsOutPerSecond: number;
  }
  type Names = Readonly<Record<'name' | 'topic' | 'clientId' | 'principal', string>>;
  const top = (...args: readonly string[]): Promise<readonly (Rates & Names)[]> => json('top', ...args);

  it('show the busiest topics, partitions and clients of all brokers', async () => {
    await tidemark(['topic', 'create', 'spread', '-p', '3', '-r', '3']);
    await tidemark(['topic', 'create', 'single', '-p', '1', '-r', '1']);
    await produce();

    const topics = await top();
    expect(topics.map(({ name }) => name)).to.deep.equal(['spread', 'single']);
    expect(topics[0]!.bytesInPerSecond).to.be.greaterThan(topics[1]!.bytesInPerSecond);
    expect(topics[0]).to.include({ bytesOutPerSecond: 0, recordsOutPerSecond: 0 });
    expect((await top('partitions')).map(({ topic }) => topic)).to.have.members([
      'single',
      ...['spread', 'spread', 'spread'],
    ]);
    expect((await top('partitions', '-n', '1')).map(({ topic }) => topic)).to.have.length(1);
    expect((await top('producers')).map(({ clientId }) => clientId)).to.deep.equal(['loader', 'other']);
    expect(await top('consumers')).to.deep.equal([]);

    const consumer = new Consumer({
      brokers: cluster.addresses(),
      config: { 'client.id': 'reader', 'auto.offset.reset': 'earliest' },
    });
    consumer.assign([{ topic: 'single', partition: 0 }]);
    let count = 0;
    while (count < 120) count += (await consumer.poll({ timeoutMs: 60_000 })).length;
    await consumer.close();
    const [reader, ...others] = await top('consumers');
    expect(others).to.deep.equal([]);
    expect(reader).to.include({ clientId: 'reader', principal: 'User:ANONYMOUS', bytesInPerSecond: 0 });
    const [read] = await top('--sort', 'bytes-out');
    expect(read!.name).to.equal('single');
    const [user, ...otherUsers] = await top('producers', '--by', 'user');
    expect(otherUsers).to.deep.equal([]);
    expect(user).to.include({ principal: 'User:ANONYMOUS' }).and.not.have.property('clientId');
    expect(user!.recordsInPerSecond).to.be.greaterThan(0);

    const listed = await json<readonly (Rates & { readonly name: string })[]>('topic', 'list');
    for (const { name, bytesInPerSecond, bytesOutPerSecond } of listed) {
      expect(bytesInPerSecond, name).to.be.greaterThan(0);
      if (name === 'single') expect(bytesOutPerSecond).to.be.greaterThan(0);
      else expect(bytesOutPerSecond).to.equal(0);
    }
    const { stdout } = await tidemark(['top']);
    expect(stdout).to.match(/^TOPIC +IN\/S +OUT\/S +RECORDS IN\/S +RECORDS OUT\/S\nspread +\d\S* KiB +0 B /);
  });

  it('refresh the list on a terminal until interrupted', async () => {
    const stdout = Object.assign(new PassThrough(), { isTTY: true, rows: 4, columns: 30 });
    const interruption = new Interruption();
    const program = makeProgram({
      io: { stdin: new PassThrough(), stdout, stderr: new PassThrough(), environment: {} },
      interruption,
      setExitCode: (code) => expect(code).to.equal(0),
    });
    const args = ['top', '-d', '10ms', '--brokers', cluster.addresses().join(',')];
    const ended = program.parseAsync(['node', 'tidemark', ...args]);
    let text = '';
    stdout.on('data', (chunk: Buffer) => (text += chunk.toString()));
    await eventually('three screens', () => text.split(CLEAR_SCREEN).length > 3 || undefined);
    interruption.request('SIGINT');
    await ended;
    const screen = text.split(CLEAR_SCREEN)[1]!;
    // Only the busiest topic without the optional columns fits on the screen.
    expect(screen).to.match(/^--- \S+ UTC\nTOPIC +IN\/S +OUT\/S\nspread .*\n$/);
  });

  it('show disk usage per broker and topic, and the free space', async () => {
    interface Broker {
      readonly id: number;
      readonly sizeBytes: number;
      readonly usableBytes: number;
      readonly totalBytes: number;
      readonly path: string;
    }
    interface Topic {
      readonly name: string;
      readonly sizeBytes: number;
      readonly brokers: readonly { readonly id: number; readonly sizeBytes: number }[];
    }
    const [spread, single] = await eventually('followers that have everything', async () => {
      const topics = await json<readonly Topic[]>('disk', 'topics');
      return topics[0]!.brokers.every(({ sizeBytes }) => sizeBytes > 300_000) ? topics : undefined;
    });
    expect(spread).to.include({ name: 'spread' });
    expect(spread!.brokers.map(({ id }) => id)).to.deep.equal([1, 2, 3]);
    expect(single).to.include({ name: 'single' });
    expect(single!.brokers).to.have.length(1);

    const { brokers, topics } = await json<{ brokers: readonly Broker[]; topics: readonly Topic[] }>('disk');
    expect(topics.map(({ name }) => name).slice(0, 2)).to.deep.equal(['spread', 'single']);
    expect(brokers.map(({ id }) => id)).to.have.members([1, 2, 3]);
    for (const { sizeBytes, usableBytes, totalBytes, path } of brokers) {
      expect(sizeBytes).to.be.greaterThan(300_000);
      expect(usableBytes).to.be.greaterThan(0).and.at.most(totalBytes);
      expect(path).to.not.equal('');
    }
    const listed = await json<readonly Broker[]>('broker', 'list');
    for (const { usableBytes } of listed) expect(usableBytes).to.be.greaterThan(0);
  });

  it('show the data of the other brokers while one is frozen, and name that one', async () => {
    // Clients connect to this broker first.
    const frozen = cluster.node(1);
    await produce();
    frozen.server.freeze();
    const cases = [
      [['top'], 'traffic of broker 1 is missing: no response within 2 s\n'],
      [['disk', 'topics'], 'disk usage of broker 1 is missing: no response within 2 s\n'],
      [['topic', 'list'], 'size and traffic of broker 1 is missing: no response within 2 s\n'],
    ] as const;
    for (const [args, note] of cases) {
      const { stdout, stderr } = await tidemark(args);
      expect(stdout).to.match(/^spread /m);
      expect(stderr).to.equal(note);
    }
    await frozen.server.kill();
    const { stdout, stderr } = await tidemark(['top', 'partitions']);
    expect(stdout).to.match(/^spread /m);
    expect(stderr).to.match(/^traffic of broker 1 is missing: /);
  });
});
