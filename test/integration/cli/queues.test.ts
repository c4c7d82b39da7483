// Queues as operators define them: `tidemark queue create`, `alter` and `delete`, and the manifest.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { isCompoundQueueOption, queueOptionNames, queueOptionSpec } from '@tidemark/config';
import { until } from '../../eventually.ts';
import { startServer, type ServerProcess } from '../start-server.ts';

const UNCHANGED = 'No changes: the cluster matches the file.\n';

describe('queues on the command line @extended', () => {
  let server: ServerProcess;
  beforeEach(async () => {
    server = await startServer();
  });
  afterEach(() => server.dispose());

  const cli = (command: string, input?: string) => server.cli(command.split(' '), input);

  async function run(command: string, input?: string): Promise<string> {
    const { code, stdout, stderr } = await cli(command, input);
    expect(code, stderr).to.equal(0);
    return stdout;
  }

  const optionsOf = async (name: string): Promise<object> =>
    (JSON.parse(await run(`queue describe ${name} -o json`)) as { options: object }).options;

  /** Returns the plan, and checks that a second run changes nothing. */
  async function apply(file: string): Promise<string> {
    const plan = await run('topic apply -f - -y --prune', file);
    expect(await run('topic apply -f - -y --prune', file)).to.equal(UNCHANGED);
    return plan;
  }

  it('creates a queue, and changes only the given options', async () => {
    await run(
      'queue create mails -p 2 --attempts 3 --backoff 1s,1m --jitter 0.5 --rate-limit 10/s --max-jobs 5',
    );
    expect((await cli('queue create mails')).stderr).to.include('already exists');
    expect(await run('queue create mails --attempts 9 --if-not-exists')).to.equal('queue mails exists\n');
    await run('queue alter mails --max-bytes 1KiB --overflow dead-letter --deduplication-window 2m');
    await run('queue alter mails --max-active 4');
    await run('queue alter mails --attempts 7 --dry-run');
    expect(await optionsOf('mails')).to.deep.include({
      attempts: 3,
      backoff: [1_000, 60_000],
      jitter: 0.5,
      rateLimit: { max: 10, per: 1_000 },
      maxActive: 4,
      maxBacklog: { jobs: 5, bytes: 1_024, overflow: 'dead-letter' },
      deduplicationWindow: 120_000,
      keepFinished: { age: 86_400_000, bytes: 268_435_456 },
      paused: false,
    });
    await run('queue alter mails --rate-limit none --max-active none --max-jobs none --max-bytes none');
    expect(await run('queue describe mails')).to.match(
      /BACKOFF +\[1s, 1m]\nJITTER +0.5\nRATE LIMIT +none\nMAX ACTIVE +none\nMAX BACKLOG +none/,
    );
    for (const flag of ['--backoff 8d', '--rate-limit 1/8d'])
      expect((await cli(`queue alter mails ${flag}`)).stderr).to.include('is 691200000ms');
    for (const flags of ['', ' --backoff soon', ' --rate-limit 5', ' --overflow reject'])
      expect(await cli(`queue alter mails${flags}`), flags).to.include({ code: 2 });
    expect(await cli('queue alter mail --attempts 2')).to.include({ code: 4 });
  });

  it('sets, shows and exports every simple option of the table', async () => {
    await run('queue create mails -p 1');
    const defaults = new Map<string, unknown>(Object.entries(await optionsOf('mails')));
    expect([...defaults.keys()]).to.deep.equal([...queueOptionNames, 'paused']);
    for (const name of queueOptionNames) {
      if (isCompoundQueueOption(name)) continue;
      const { type, values, min = 0, noLimit } = queueOptionSpec(name);
      const candidates = type === 'boolean' ? [true, false] : (values ?? [min + 1, min]);
      const value = candidates.find((each) => each !== defaults.get(name))!;
      const alter = `queue alter mails --${name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`;
      await run(`${alter} ${value}`);
      expect(await optionsOf('mails')).to.include({ [name]: value });
      const exported = await run('topic export');
      expect(exported).to.include(`${name}: `);
      expect(await run('topic apply -f - -y', exported)).to.equal(UNCHANGED);
      expect(await cli(`${alter}=${min - 1}`), name).to.include({ code: 2 });
      if (noLimit === undefined) continue;
      await run(`${alter} none`);
      expect(await optionsOf('mails')).to.include({ [name]: null });
    }
  });

  it('shows the result and the events of a job', async () => {
    const tidemark = connect(server.address);
    try {
      const queue = tidemark.queue<number>('sums');
      const { id } = await queue.add(2);
      queue.process(({ data }) => ({ sum: BigInt(data) + 9007199254740991n }));
      expect(await run(`queue wait sums ${id}`)).to.equal('{"sum":9007199254740993}\n');
      expect(await run(`queue find sums ${id}`)).to.match(/completed[^]*result: {"sum":9007199254740993}/);
      expect(await run('queue jobs sums --state completed')).to.contain(id);
      expect(await run(`queue events sums ${id}`)).to.contain('completed  {"sum":9007199254740993}');
      for (const output of ['json', 'jsonl', 'yaml'])
        expect(await run(`queue find sums ${id} -o ${output}`)).to.contain('9007199254740993');
      expect(await cli('queue wait sums other')).to.include({ code: 4 });
    } finally {
      await tidemark.close();
    }
  });

  it('deletes a queue only as a whole, and says what is lost', async () => {
    await run('queue create mails');
    await run('produce mails', '1\n2\n');
    for (const command of ['topic delete mails', 'topic delete mails-dead', 'group delete mails']) {
      const { code, stdout, stderr } = await cli(`${command} -y`);
      expect(code, command).to.equal(1);
      expect(stdout + stderr).to.include('tidemark queue delete mails');
    }
    expect((await cli('topic add-partitions mails --num 1')).stderr).to.include('The queue mails');
    expect((await cli('queue delete mails')).stderr).to.match(/2 waiting.* 0 dead/);
    await run('queue delete mails -y');
    expect(await run('topic list')).not.to.include('mails');
  });

  it('restores queues from an export that has each fact once', async () => {
    await apply(`
queues:
  - { name: mails, partitions: 2, attempts: 3, backoff: 5s, maxBacklog: { bytes: 1MiB } }
  - { name: plain }
topics:
  - { name: events, configs: { unroutable.topic.name: plain } }
  - { name: mails, configs: { retention.ms: 1d } }
  - { name: mails-dead, partitions: 2, configs: { retention.ms: 30d } }
groups: [{ name: mails, configs: { share.order: none, share.retry.backoff.max.ms: 7200000 } }]
bindings: [{ group: mails, topic: events, fanout: true }]
cron: [{ topic: plain, name: daily, cron: '@daily', value: x }]`);
    const exported = await run('topic export');
    expect(exported)
      .to.include('7200000')
      .and.include('2592000000')
      .and.not.match(/cleanup|plain-dead|count\.limit|backoff\.ms|isolation|priority|deduplication/);
    expect(exported.match(/backoff\.max/g), 'only the maximum that was set').to.have.length(1);
    await server.dispose();
    server = await startServer();
    await apply(exported);
    expect(await run('topic export')).to.equal(exported);
  });

  it('applies queues in a namespace, also with limits that the same file raises', async () => {
    const file = (maxPartitions: number, queues: string, partitions = 1): string => `
namespaces:
  - name: shop
    allowAnonymous: true
    limits: { maxPartitions: ${maxPartitions} }
    topicDefaults: { retention.ms: 3d }
    groupDefaults: { share.delivery.count.limit: 7 }
queues: [${queues}]
topics: [{ name: shop.orders, partitions: ${partitions} }, { name: shop.mails, configs: {} }]`;
    const mails = '{ name: shop.mails, partitions: 1 }';
    await apply(file(4, mails));
    expect(await optionsOf('shop.mails')).to.include({ attempts: 7 });
    const more = `${mails}, { name: shop.bills, partitions: 1, attempts: 2 }`;
    expect((await cli('topic apply -f - -y', file(4, more))).stderr).to.match(
      /nothing was changed.*limit of 4/,
    );
    await apply(file(8, more, 2));
    expect(await run('topic apply -f - -y', await run('topic export'))).to.equal(UNCHANGED);
    const scoped = await run('topic export --namespace shop');
    expect(scoped)
      .to.include('name: bills')
      .and.not.match(/shop|attempts: 7/);
    await run('queue delete bills -y --namespace shop');
    expect(await run('topic apply -f - -y --namespace shop', scoped)).to.include('+ queue bills');
    expect(await optionsOf('shop.bills')).to.include({ attempts: 2 });
  });

  it('gives a queue the options of the file, whatever the defaults of its namespace are', async () => {
    const file = (attempts: number, options: string): string => `
namespaces:
  - name: shop
    allowAnonymous: true
    groupDefaults:
      { share.delivery.count.limit: ${attempts}, share.rate.limit.max: 10, share.backlog.max.bytes: 1000 }
queues: [{ name: shop.mails, ${options} }]`;
    await apply(file(7, 'rateLimit: null, maxBacklog: { jobs: 5 }'));
    expect(await apply(file(4, 'attempts: 7'))).to.include('~ queue shop.mails attempts: stays 7');
    expect(await optionsOf('shop.mails')).to.deep.include({
      attempts: 7,
      rateLimit: null,
      maxBacklog: { jobs: 5, overflow: 'reject' },
    });
    expect(await run('topic export')).to.include('rateLimit: null');
  });

  it('applies, exports and removes maxActive and keepFinished', async () => {
    await apply('queues: [{ name: mails, maxActive: 2, keepFinished: { age: 1h, bytes: 2MiB } }]');
    const exported = await run('topic export');
    expect(exported).not.to.include('job-events');
    await run('queue delete mails -y');
    await apply(exported);
    const keepFinished = { age: 3_600_000, bytes: 2_097_152 };
    expect(await optionsOf('mails')).to.deep.include({ maxActive: 2, keepFinished });
    await apply('queues: [{ name: mails, maxActive: null, keepFinished: { age: 2h, bytes: 2MiB } }]');
    expect(await optionsOf('mails')).to.deep.include({
      maxActive: null,
      keepFinished: { ...keepFinished, age: 7_200_000 },
    });
    const topic =
      '{ queues: [{ name: mails }], topics: [{ name: mails-job-events, configs: { retention.ms: 1d } }] }';
    for (const [file, text] of [
      [topic, 'follows from keepFinished'],
      ['queues: [{ name: mails, maxActive: 0 }]', 'maxActive'],
      ['queues: [{ name: mails, keepFinished: { bytes: 1KiB } }]', 'keepFinished'],
    ])
      expect((await cli('topic apply -f - -y', file)).stderr).to.include(text);
  });

  it('says which existing topics a new queue takes over', async () => {
    await run('topic create mails -p 2');
    expect((await cli('queue create mails')).stderr).to.include('--adopt');
    await run('queue create mails --adopt --dry-run');
    expect(await apply('queues: [{ name: mails, adopt: true }]')).to.equal(
      '+ queue mails (takes over the existing mails)\n',
    );
  });

  it('adds partitions to a topic before it binds a queue, which forbids more of them', async () => {
    await run('topic create orders -p 1');
    await apply(`
queues: [{ name: mails }]
topics: [{ name: orders, partitions: 2 }]
bindings: [{ group: mails, topic: orders, fanout: true }]`);
  });

  it('changes only the options that a manifest names, and refuses what cannot work before any change', async () => {
    await run('queue create mails -p 2 --attempts 3 --rate-limit 10/1s --max-jobs 5');
    const parts = 'topics: [{ name: mails, configs: {} }], groups: [{ name: mails, configs: {} }]';
    expect(await apply(`{ queues: [{ name: mails, attempts: 4, maxBacklog: null }], ${parts} }`)).to.equal(
      '~ queue mails attempts: 3 -> 4\n~ queue mails maxBacklog: 5 jobs (overflow: reject) -> none\n',
    );
    expect(await apply(`{ queues: [], ${parts} }`)).to.equal(UNCHANGED);
    expect(await optionsOf('mails')).to.deep.include({ attempts: 4, rateLimit: { max: 10, per: 1_000 } });
    const refusals = {
      ', { name: mails, partitions: 3 }]': 'has 2 partitions, not 3',
      '], topics: [{ name: mails, partitions: 3 }]': 'would break that order',
      ', { name: mails, backoff: 8d }]': 'backoff',
      '], topics: [{ name: first-dead, configs: { cleanup.policy: compact } }]': 'is always delete',
      '], topics: [{ name: first-dead, replicas: 3 }]': 'set replicas only there',
      '], topics: [{ name: mails, configs: { share.retention.groups: other } }]': 'must contain mails',
      ', { name: a-dead }]': 'is reserved',
      '], groups: [{ name: mails, configs: { share.isolation.level: read_uncommitted } }]': 'is always',
      ', { name: mails, attempts: 2 }], groups: [{ name: mails, configs: { share.delivery.count.limit: 3 } }]':
        'so remove',
    };
    for (const [rest, text] of Object.entries(refusals)) {
      const { stderr } = await cli('topic apply -f - -y', `{ queues: [{ name: first }${rest} }`);
      expect(stderr).to.include('nothing was changed').and.include(text);
    }
    const outOfRange = 'queues: [{ name: first }, { name: mails, attempts: 101 }]';
    expect((await cli('topic apply -f - -y', outOfRange)).stderr).to.include('queues[1].attempts is 101');
    expect(await run('queue list')).not.to.include('first');
  });
});

describe('the queue of a flow @extended', () => {
  let server: ServerProcess;
  before(async () => {
    const listeners = ['CLIENT', 'PEER', 'HTTP', 'CONSOLE'].map((name) => `${name}://127.0.0.1:0`).join();
    server = await startServer({ settings: { listeners } });
  });
  after(() => server.dispose());

  it('counts parents that wait for children in the list, the console and the metrics', async () => {
    for (const name of ['albums', 'photos']) await server.cli(['queue', 'create', name, '-p', '1']);
    const tidemark = connect(server.address);
    await tidemark.addFlow({ queue: 'albums', children: [{ queue: 'photos' }] });
    await tidemark.close();
    const get = async (listener: 'CONSOLE' | 'HTTP', path: string) =>
      (await fetch(`http://${server.listeners[listener]!}${path}`)).text();
    const series = 'tidemark_queue_jobs{group="albums",state="waiting-children"} 1\n';
    await until(async () => (await get('HTTP', '/metrics')).includes(series));
    expect((await server.cli(['queue', 'list'])).stdout).to.match(
      /DEAD +WAITING-CHILDREN .*\nalbums( +0){5} +1 /,
    );
    await until(async () => (await get('CONSOLE', '/api/queues')).includes('"waitingChildren":1'));
  });
});
