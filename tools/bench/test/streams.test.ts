// The stream benchmark without brokers: options, a turn with failures, process families and the report.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect } from 'chai';
import {
  isWarm,
  renderStreams,
  resolveStreamOptions,
  STREAM_OPTIONS,
  streamsPlotScript,
  systemPlans,
  takeTurn,
  type Figures,
  type LoadTarget,
  type Results,
  type Workload,
} from '@tidemark/bench';
import { familyOf, familyUsage, messageOf, parseOptions, processUsage, signalOwn } from '@tidemark/harness';
import { needs } from '../../../test/requirements.ts';

const parseStreamOptions = (args: readonly string[]) =>
  resolveStreamOptions(parseOptions(STREAM_OPTIONS, args));

const on30 = (...loads: Workload['load'][]): Workload[] => loads.map((load) => ({ load, partitions: 30 }));

const figuresOf = (recordsPerSecond: number, mebibytes = 100): Figures => ({
  recordsPerSecond,
  brokerCpuUs: 12.34,
  clientCpuUs: 1.5,
  rssBytes: mebibytes * 1_048_576,
});

describe('options of the stream benchmark', () => {
  it('add a system with its own name for each Node binary and checkout', () => {
    const plans = systemPlans(
      parseStreamOptions(['--node', process.execPath, '--before', 'earlier', '--no-kafka']),
    );
    const node = `Node ${process.versions.node}`;
    expect(plans.map(({ name }) => name)).to.deep.equal([
      `Tidemark, ${node}`,
      `Tidemark, ${node} (2)`,
      `Before, ${node}`,
    ]);
  });

  it('compare brokers per host with one replica and without Kafka', () => {
    const options = parseStreamOptions(['--host-brokers', '1,2']);
    expect(options).to.deep.include({ brokers: 1, replicas: 1, workloads: on30('services') });
    expect(systemPlans(options).map(({ brokersPerHost }) => brokersPerHost)).to.deep.equal([1, 2]);
  });

  it('give each system its clients, and measure only Tidemark and the Go clients with TLS', () => {
    const clients = (...args: string[]) =>
      systemPlans(parseStreamOptions(args)).map((plan) => plan.clients.join());
    expect(clients()).to.deep.equal([
      'franz-go,grpc,http,http2,go,node,python,aiokafka,confluent-kafka',
      'franz-go,kafkajs',
      'franz-go,kafkajs',
    ]);
    expect(clients('--loads', 'handlers-ids')).to.deep.equal(['grpc,go']);
    expect(clients('--identities')).to.deep.equal(['franz-go,grpc,http,http2,go']);
    expect(() => clients('--tls', '--clients', 'node')).to.throw('only franz-go, grpc, http, http2, go');
  });

  it('measure HTTP only with builds that have it, and etcd only on the local disk', () => {
    const clients = (...args: string[]) =>
      systemPlans(parseStreamOptions(['--clients', 'grpc,http,etcd', ...args])).map((plan) =>
        plan.clients.join(),
      );
    expect(clients('--disk', 'local', '--before', 'earlier')).to.deep.equal(['grpc,http', 'grpc', 'etcd']);
    expect(() => clients()).to.throw('etcd needs --disk local');
  });

  it('run replay directly after bulk, and reject it without bulk', () => {
    expect(parseStreamOptions(['--loads', 'replay,lz4,bulk']).workloads).to.deep.equal(
      on30('bulk', 'replay', 'lz4'),
    );
    expect(() => parseStreamOptions(['--loads', 'replay'])).to.throw('replay needs bulk');
    expect(() => parseStreamOptions(['--loads', 'bulk,replay@6'])).to.throw('replay needs bulk');
  });

  it('default to keys, fsync and a cloud disk, and show Kafka without and with fsync', () => {
    const flushes = (...args: string[]) => systemPlans(parseStreamOptions(args)).map(({ flush }) => flush);
    expect(parseStreamOptions([])).to.include({ keys: true, disk: 'cloud' });
    expect(flushes()).to.deep.equal(['always', 'never', 'by topic']);
    expect(flushes('--no-fsync')).to.deep.equal(['never', 'never']);
    expect(() => flushes('--set', 'flush.policy=os')).to.throw('use --no-fsync');
  });

  it('run each load on all numbers of partitions, unless it names its own', () => {
    const { workloads } = parseStreamOptions(['--loads', 'quiet@200,bulk,bulk@6', '--partitions', '200,6']);
    expect(workloads).to.deep.equal([
      { load: 'bulk', partitions: 6 },
      { load: 'bulk', partitions: 200 },
      { load: 'quiet', partitions: 200 },
    ]);
    expect(() => parseStreamOptions(['--loads', 'bulk@0'])).to.throw('"bulk@0" is not NAME or NAME@N');
  });
});

describe('a turn of the stream benchmark', () => {
  /** The calls are named after their action and the number of their topic. */
  async function turnWith(failing: RegExp, workloads = on30('bulk', 'replay', 'lz4'), exitsAt?: string) {
    const topics: string[] = [];
    const calls: string[] = [];
    const call = (action: string, topic: string): Promise<void> => {
      if (!topics.includes(topic)) topics.push(topic);
      const name = `${action} ${topics.indexOf(topic)}`;
      calls.push(name);
      return failing.test(name) ? Promise.reject(new Error(name)) : Promise.resolve();
    };
    const target: LoadTarget = {
      createTopic: (topic) => call('create', topic),
      deleteTopic: (topic) => call('delete', topic),
      measure: (topic, { load }) => call(load, topic).then(() => ({ figures: figuresOf(1) })),
      checkRunning: () => {
        if (calls.some((name) => name === exitsAt)) throw new Error('exited');
      },
    };
    const problems = [];
    try {
      for await (const { problem } of takeTurn(target, workloads, 1, false, () => undefined))
        problems.push(problem);
    } catch (error) {
      problems.push(`ended: ${messageOf(error)}`);
    }
    return { calls: calls.join(', '), problems };
  }

  it('replaces an unhealthy topic, and replays the topic of bulk', async () => {
    const { calls } = await turnWith(/create 0/);
    expect(calls).to.equal(
      'create 0, delete 0, create 1, bulk 1, replay 1, delete 1, create 2, lz4 2, delete 2',
    );
  });

  it('keeps the topic of bulk for the second replay, also if the first one fails', async () => {
    const { calls } = await turnWith(/replay 0/, on30('bulk', 'replay', 'replay-group'));
    expect(calls).to.equal('create 0, bulk 0, replay 0, replay-group 0, delete 0');
  });

  it('continues after a failed load', async () => {
    expect((await turnWith(/bulk|delete/)).problems).to.deep.equal([
      'bulk 0',
      'bulk did not complete',
      undefined,
    ]);
  });

  it('ends without another attempt when a server has exited', async () => {
    expect(await turnWith(/create/, on30('bulk', 'lz4'), 'create 0')).to.deep.equal({
      calls: 'create 0',
      problems: ['exited', 'ended: exited'],
    });
    expect((await turnWith(/bulk/, on30('bulk', 'lz4'), 'bulk 0')).calls).to.equal('create 0, bulk 0');
  });

  it('measures nothing if the cluster stays unhealthy', async () => {
    expect((await turnWith(/create/)).problems).to.deep.equal([
      'create 2',
      'bulk did not complete',
      'create 5',
    ]);
  });
});

describe('a process family', () => {
  it('is measured and signalled with its children @extended', async function () {
    needs(this, 'linux', process.platform === 'linux');
    const parent = spawn('sh', ['-c', 'sleep 60 & echo started; wait']);
    await once(parent.stdout, 'data');
    const family = familyOf(parent.pid!);
    try {
      expect(family).to.have.length(2);
      expect(processUsage(parent.pid!).rssBytes).to.be.at.most(familyUsage(parent.pid!).rssBytes);
    } finally {
      signalOwn(family, 'SIGKILL');
    }
    // The pipes close only when the child has ended too.
    await once(parent, 'close');
  });
});

describe('warm-up of the stream benchmark', () => {
  const pairing = { system: 'A', client: 'franz-go', partitions: 30 } as const;
  const level = [10, 50, 100, 103, 98, 101, 130, 99];
  const passes = (load: 'bulk' | 'lz4', rates: number[]) =>
    rates.map((rate) => ({ ...pairing, load, round: 0, figures: figuresOf(rate) }));
  const after = (lz4: number[]): Results => ({
    setup: '',
    pairings: [pairing],
    warmSeconds: { A: 90 },
    durableSystems: [],
    workloads: [...on30('bulk', 'lz4', 'handlers-ids', 'steady'), { load: 'bulk', partitions: 200 }],
    measurements: [...passes('bulk', level), ...passes('lz4', lz4)],
  });

  it('ends when no rate rises any more, and shows the series', () => {
    expect(isWarm(after(level), 'A')).to.equal(true);
    expect(renderStreams(after(level)))
      .to.include('A, 90 s: no rate rose')
      .and.include(`${level.join(' ')} | 1.0 %`);
  });

  it('shows a rise after its end', () => {
    const warm = after(level);
    const round = { ...pairing, load: 'bulk', round: 1, figures: figuresOf(202) } as const;
    expect(renderStreams({ ...warm, measurements: [...warm.measurements, round] })).to.match(
      /202 +\| 100\.0 %/,
    );
  });

  it('continues while one rate rises or has too few passes, and reports that', () => {
    const rising = after([100, 103, 106, 109, 112, 108]);
    expect(isWarm(rising, 'A')).to.equal(false);
    expect(isWarm(after([100, 100, 100, 100, 100]), 'A')).to.equal(false);
    expect(renderStreams(rising)).to.include('may still have been rising');
  });
});

describe('report of the stream benchmark', () => {
  const rounds = [figuresOf(1, 300), figuresOf(5_000), figuresOf(1_000), figuresOf(2_000)];
  const [a, b] = [
    { system: 'A', client: 'franz-go', partitions: 30 },
    { system: 'B', client: 'franz-go', partitions: 30 },
  ] as const;
  const results: Results = {
    setup: '2 cores.',
    pairings: [a, b],
    warmSeconds: {},
    durableSystems: ['A'],
    workloads: on30('bulk'),
    measurements: [
      ...rounds.map((figures, round) => ({ ...a, load: 'bulk' as const, round, figures })),
      { ...b, load: 'bulk', round: 1, problem: 'timed out' },
    ],
  };

  it('counts the warm-up only for memory, and lists failed loads', () => {
    const text = renderStreams(results).replace(/ +/g, ' ');
    expect(text).to.include(
      '| bulk@30 | A | Kafka client (franz-go) | 2,000 (1,000-5,000) | 12.3 (12.3-12.3) | 1.50 (1.50-1.50) | - | - |',
    );
    expect(text).to.include('A: 300 MiB');
    expect(text).to.include('- B, franz-go, round 1: bulk@30 failed: timed out');
  });

  it('says which system survives a power failure', () => {
    expect(renderStreams(results).replace(/ +/g, ' '))
      .to.include('| A | Kafka client (franz-go) | yes | 2,000 |')
      .and.include('| B | Kafka client (franz-go) | no | - |');
  });

  it('divides by the build before round by round, without the warm-up and failed rounds', () => {
    const measured = (system: string, partitions: number, rates: (number | undefined)[], diskBytes: number) =>
      rates.map((rate, round) => ({
        ...a,
        system,
        load: 'bulk' as const,
        partitions,
        round,
        ...(rate === undefined ? {} : { figures: { ...figuresOf(rate), syncsPerSecond: 300, diskBytes } }),
      }));
    const text = renderStreams({
      ...results,
      pairings: ['Tidemark', 'Before'].map((system) => ({ ...a, system })),
      measurements: [
        ...measured('Before', 6, [1, 1, 1, 1, 1], 1),
        ...measured('Tidemark', 30, [1, 200, 900, 500, 800], 1_100),
        ...measured('Before', 30, [1, 100, 300, undefined, 100], 1_000),
      ],
    });
    expect(text.replace(/ +/g, ' ')).to.include(
      '| 650 / 100 | 3.00 | 2.00 3.00 8.00 | 300 / 300 | 1,100 / 1,000 | 1.10 |',
    );
  });

  it('compares a variant with the base load of franz-go, on the same server and on Kafka', () => {
    const measurements = [
      { ...a, load: 'fanout', round: 1, figures: { ...figuresOf(500), p50Ms: 20 } },
      { ...a, client: 'grpc', load: 'fanout-group', round: 1, figures: { ...figuresOf(500), p50Ms: 10 } },
      { ...a, system: 'Apache Kafka', load: 'fanout', round: 1, figures: { ...figuresOf(500), p50Ms: 40 } },
    ] as const;
    const text = renderStreams({
      ...results,
      pairings: measurements,
      workloads: on30('fanout', 'fanout-group'),
      measurements,
    });
    expect(text.replace(/ +/g, ' ')).to.include(
      '| fanout-group@30 | A | plain gRPC (Go stubs) | 500 | 12.3 | 1.50 | 10.0 | - | - | - | 0.50 | 0.25 |',
    );
  });

  it('plots the median and the range, and no bar without a result', () => {
    const script = streamsPlotScript(results, 'plot.svg');
    expect(script).to.include('to 2000,0.38').and.include('arrow from 1000,0 to 5000,0');
    expect(script).to.include('"no result" at 0,1');
  });
});
