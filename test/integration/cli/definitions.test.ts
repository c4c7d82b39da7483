// Namespaces, bindings, group settings and cron entries: their commands, `topic export` and `apply`.
import { expect } from 'chai';
import { startServer, type ServerProcess } from '../start-server.ts';

const UNCHANGED = 'No changes: the cluster matches the file.\n';

describe('the definitions of a cluster on the command line @extended', () => {
  let server: ServerProcess;
  before(async () => {
    server = await startServer();
  });
  after(() => server.dispose());

  async function run(command: string, input?: string): Promise<string> {
    const { code, stdout, stderr } = await server.cli(command.split(' '), input);
    expect(code, stderr).to.equal(0);
    return stdout;
  }

  /** Returns the plan, and checks that a second run changes nothing. */
  async function apply(file: string, flags = '-y'): Promise<readonly string[]> {
    const plan = await run(`topic apply -f - ${flags}`, file);
    expect(await run(`topic apply -f - ${flags}`, file)).to.equal(UNCHANGED);
    return plan === UNCHANGED ? [] : plan.trimEnd().split('\n');
  }

  it('changes the settings of a group at once, and leaves it paused', async () => {
    const file = (retry: string): string => `
groups: [{ name: mails, configs: { errors.deadletterqueue.topic.name: mails-dead, ${retry} } }]
topics: [{ name: events, configs: { unroutable.topic.name: rest } }, { name: rest }, { name: mails-dead }]`;
    expect(await apply(file("share.retry.delays: '1s, 1m'"))).to.have.length(5);
    await run('group alter mails --set share.paused=true');
    expect(await apply(file('share.retry.backoff.ms: 5s'))).to.deep.equal([
      '+ group mails share.retry.backoff.ms: (default) -> 5000',
      '- group mails share.retry.delays: 1s, 1m -> (default)',
    ]);
    expect(await run('topic export'))
      .to.include('share.retry.backoff.ms')
      .and.not.include('share.paused');
  });

  it('binds a queue, reports what has changed, and shows its jobs', async () => {
    await run('topic create orders');
    await run('queue create billing');
    const bind = 'queue bind billing orders --pattern order.* --key refund';
    expect(await run(bind)).to.equal('added bindings of billing to orders\n');
    expect(await run(bind)).to.equal('no change: billing already has these bindings to orders\n');
    expect(await run('topic export orders')).to.include('share.retention.groups: billing');
    for (const key of ['order.paid', 'other']) await run(`produce orders --routing-key ${key}`, '1\n');
    expect(await run('queue jobs billing'))
      .to.match(/orders:0:0 .* orders +order.paid +waiting/)
      .and.not.include('other');
    for (const command of [
      'queue describe billing',
      'group describe billing',
      'group bindings --topic orders',
    ])
      expect(await run(command)).to.include('orders  pattern "order.*", key "refund"');
    const unbind = 'group unbind billing orders --key refund -o json';
    expect(JSON.parse(await run(unbind))).to.include({ isChanged: true });
    expect(JSON.parse(await run(unbind))).to.include({ isChanged: false });
    const failures = {
      'billing orders': 2,
      'billing billing --fanout': 1,
      'biling orders --fanout': 4,
      'billing order --fanout': 4,
    };
    for (const [args, code] of Object.entries(failures))
      expect(await server.cli(['queue', 'bind', ...args.split(' ')]), args).to.include({ code });
  });

  it('applies bindings, and makes the topic keep the jobs of bound queues', async () => {
    const file = `
queues: [{ name: alerts }]
topics: [{ name: logs, configs: {} }]
bindings:
  - { group: alerts, topic: logs, patterns: ['#.error'], selectors: ["level  >  3"] }
  - { group: archive, topic: logs, fanout: true, keys: [''] }
  - { group: idle, topic: logs }`;
    expect(await apply(file)).to.include('+ topic logs share.retention.groups=alerts');
    const exported = await run('topic export logs');
    await run('topic delete logs -y');
    expect(await apply(exported)).to.include('+ binding idle to logs: no records');
    expect(await apply(file.replace('#.error', '#.fatal'))).to.deep.equal([
      '+ binding alerts to logs: pattern "#.fatal"',
      '- binding alerts to logs: pattern "#.error"',
    ]);
    expect(await apply('topics: [{ name: logs, configs: {} }]', '-y --prune')).to.deep.equal([]);
    const empty = '{ topics: [{ name: logs }], bindings: [] }';
    expect(await apply(empty)).to.deep.equal([]);
    expect(await apply(empty, '-y --prune')).to.have.length(4);
  });

  it('reports all invalid values before it changes anything', async () => {
    const file = `
topics: [{ name: valid }, { name: typo, configs: { retention.msec: 1 } }]
groups: [{ name: eu, configs: { share.filter.selector: 'region = ', errors.deadletterqueue.topic.name: gone } }]
bindings: [{ group: us, topic: valid, fanout: true, selectors: ['level >'] }]
cron:
  - { topic: valid, name: minute, cron: '61 * * * *' }
  - { topic: valid, name: zone, cron: '@daily', timeZone: Europe/Atlantis }`;
    const { stderr } = await server.cli(['topic', 'apply', '-f', '-', '-y'], file);
    for (const part of [
      'typo: retention.msec',
      'eu: share.filter.selector',
      'is gone',
      'us to valid',
      '0 minute',
      '0 zone',
    ])
      expect(stderr).to.include(part);
    expect(await run('topic list')).not.to.include('valid');
  });

  it('restores a namespace, whose defaults are no differences', async () => {
    const file = `
namespaces:
  - name: shop
    allowAnonymous: true
    users: [ann, bob]
    limits: { maxPartitions: 9 }
    topicDefaults: { retention.ms: 3d }
    groupDefaults: { share.delivery.count.limit: 7, share.order: key }
topics: [{ name: shop.orders, configs: {} }]
groups: [{ name: shop.mails, configs: { share.delivery.count.limit: 7, share.priority.enable: true } }]
bindings: [{ group: shop.mails, topic: shop.orders, fanout: true }]`;
    expect(await apply(file)).to.include('+ topic shop.orders retention.ms=259200000');
    const scoped = await run('topic export --namespace shop');
    expect(scoped)
      .to.include('group: mails')
      .and.not.match(/shop|share\.order/);
    expect(await apply(scoped, '-y --namespace shop')).to.deep.equal([]);
    const exported = await run('topic export');
    await run('namespace delete shop -y');
    await apply(exported.replace('- name: shop\n', '$&  allowAnonymous: true\n'));
    expect(await run('topic export')).to.equal(exported);
    const changed = file.replace(', bob', '').replace('maxPartitions: 9', '').replace('limit: 7', 'limit: 8');
    expect(await apply(changed)).to.deep.equal([
      '- namespace shop limits maxPartitions: 9 -> (none)',
      '~ namespace shop groupDefaults share.delivery.count.limit: 7 -> 8',
      '+ group shop.mails share.delivery.count.limit: (default) -> 7',
    ]);
    expect(await apply(changed, '-y --prune')).to.deep.equal([
      '- namespace shop user bob: loses its password and is locked',
    ]);
  });

  it('restores cron entries with their bytes, and prunes only those of the named topics', async () => {
    const file = `
topics: [{ name: reports, partitions: 2 }, { name: other }]
cron:
  - { topic: reports, name: yearly, cron: '0 3 1 1 *', timeZone: Europe/Berlin, value: '{}', headers: { a: b } }
  - { topic: reports, partition: 1, name: raw, cron: '@yearly', key: '', value: { base64: /wA= }, headers: [{ key: a }, { key: a, value: b }] }
  - { topic: other, name: kept, cron: '@yearly' }`;
    expect(await apply(file)).to.include('+ cron reports:0 yearly: "0 3 1 1 *" Europe/Berlin');
    const exported = await run('topic export reports');
    await run('topic delete reports -y');
    expect(await apply(exported, '-y --prune')).to.have.length(3);
    expect(await apply(file)).to.deep.equal([]);
    expect(await apply(file.replace("'{}'", "'[]'"))).to.deep.equal(['~ cron reports:0 yearly: new value']);
    expect(await apply('topics: [{ name: reports }]', '-y --prune')).to.deep.equal([]);
    const empty = '{ topics: [{ name: reports }], cron: [] }';
    expect(await apply(empty)).to.deep.equal([]);
    expect(await apply(empty, '-y --prune')).to.have.length(2);
  });
});
