// Tests manifests: parsing the file, planning the changes, and rejecting invalid files before anything is
// changed.
import { expect } from 'chai';
import { stringify } from 'yaml';
import { planManifest } from '../src/manifest/manifest-plan.ts';
import { parseManifest, type Manifest } from '../src/manifest/manifest.ts';

const acl = {
  resourceType: 'topic',
  resourceName: 'orders',
  patternType: 'literal',
  principal: 'User:ann',
  host: '*',
  operation: 'write',
  permission: 'allow',
};
const cluster: Manifest = {
  topics: [
    { name: 'orders', partitions: 3, replicas: 3, configs: { 'retention.ms': '60000', 'segment.ms': '1' } },
  ],
  acls: [acl, { ...acl, principal: 'User:bob' }],
  quotas: [{ user: 'ann', values: { producer_byte_rate: 1000 } }],
};
const parse = (text: string): Promise<Manifest> => parseManifest(text, 'cluster.yaml');
const texts = (wanted: Manifest, prune = false): readonly string[] =>
  planManifest(cluster, wanted, prune).changes.map(({ kind, text }) => `${kind} ${text}`);

describe('manifest', () => {
  it('changes nothing if the manifest was exported from the same cluster', async () => {
    expect(await parse(stringify(cluster))).to.deep.equal(cluster);
    expect(planManifest(cluster, cluster, true)).to.deep.equal({ changes: [], conflicts: [] });
  });

  it('compares settings by value, not by notation', async () => {
    const configs = {
      'cleanup.policy': 'compact,delete',
      'retention.ms': '604800000',
      'segment.bytes': '-1',
    };
    const current: Manifest = { topics: [{ name: 'orders', partitions: 1, replicas: 1, configs }] };
    const wanted = await parse(`
topics:
  - { name: orders, configs: { retention.ms: 7d, cleanup.policy: 'compact, delete', segment.bytes: -1 } }
`);
    expect(planManifest(current, wanted, true).changes).to.deep.equal([]);
  });

  it('ignores replication throttles', () => {
    const throttled = { 'leader.replication.throttled.replicas': '0:1' };
    const of = (configs: Readonly<Record<string, string>>): Manifest => ({
      topics: [{ name: 'orders', partitions: 1, replicas: 1, configs }],
    });
    expect(planManifest(of(throttled), of({}), true).changes).to.deep.equal([]);
  });

  it('lists all differences, and removes ACLs and quotas only on request', async () => {
    const wanted = await parse(`
topics:
  - name: orders
    partitions: 6
    configs: { retention.ms: 86400000 }
  - { name: payments, partitions: 1 }
acls:
  - { resourceType: topic, resourceName: orders, principal: 'User:ann', operation: write }
  - { resourceType: group, resourceName: app-, patternType: prefixed, principal: 'User:ann', operation: read }
quotas:
  - { user: ann, values: { producer_byte_rate: 5000 } }
`);
    const expected = [
      'change topic orders partitions: 3 -> 6',
      'add topic payments partitions=1',
      'change topic orders retention.ms: 60000 -> 86400000',
      'remove topic orders segment.ms: 1 -> (default)',
      'add acl allow User:ann read on group app-… from *',
      'change quota user ann producer_byte_rate: 1000 -> 5000',
    ];
    expect(texts(wanted)).to.deep.equal(expected);
    expect(texts(wanted, true)).to.have.members([
      ...expected,
      'remove acl allow User:bob write on topic orders from *',
    ]);
  });

  it('ignores everything that the manifest does not mention', async () => {
    expect(texts(await parse('topics: [{ name: orders }]'), true)).to.deep.equal([]);
  });

  it('creates topics before the settings that name them', async () => {
    const wanted = await parse(`
groups: [{ name: mails, configs: { errors.deadletterqueue.topic.name: dead } }]
topics:
  - { name: events, configs: { unroutable.topic.name: rest } }
  - { name: rest }
  - { name: dead }
`);
    expect(texts(wanted).map((text) => text.split(' ')[2])).to.deep.equal([
      'rest',
      'events',
      'dead',
      'mails',
    ]);
  });

  it('reports cron entries without a topic or partition', async () => {
    const wanted = await parse(`
cron:
  - { topic: order, name: a, cron: '@daily' }
  - { topic: orders, partition: 3, name: a, cron: '@daily' }
`);
    expect(planManifest(cluster, wanted, false).conflicts).to.deep.equal([
      'topic order does not exist: add it to the topics of the file',
      'cron orders:3 a needs a partition below 3',
    ]);
  });

  it('reports unsupported changes', () => {
    const { conflicts } = planManifest(
      cluster,
      { topics: [{ name: 'orders', partitions: 1, replicas: 2 }] },
      false,
    );
    expect(conflicts).to.have.length(2);
    expect(conflicts[0]).to.include('cannot be reduced to 1');
    expect(conflicts[1]).to.include('tidemark topic alter orders -r 2');
  });

  const rejections: readonly (readonly [text: string, message: string])[] = [
    ['topics: [{ name: a, partition: 1 }]', 'topics[0] has an unknown field "partition"'],
    ['topics: [{ name: a }, { name: a }]', 'topics has "a" twice'],
    ['topics: [{ name: 5 }]', 'topics[0].name must be a string, not a number'],
    ['topics: [{ name: a, partitions: 0 }]', 'topics[0].partitions must be a whole number of at least 1'],
    [
      'topics: [{ name: a, configs: { retention.ms: 9223372036854775807 } }]',
      'topics[0].configs.retention.ms is too large for a YAML number',
    ],
    ['quotas: [{ values: {} }]', 'quotas[0] names neither a user nor a clientId'],
    ['quotas: [{ user: a, values: {} }, { user: a, values: {} }]', 'quotas has "user a" twice'],
    [
      'acls: [{ resourceType: topic, resourceName: a, principal: User:ann, operation: reed }]',
      'acls[0]: "reed" is not one of all, read, write',
    ],
    [
      'acls: [{ resourceType: topic, resourceName: a, principal: ann, operation: read }]',
      'acls[0]: "ann" is not a principal',
    ],
    ['groups: [{ name: a }, { name: a }]', 'groups has "a" twice'],
    ['cron: [{ topic: a, name: b, cron: c, value: { to: ann } }]', 'cron[0].value must be a string'],
    ['cron: [{ topic: a, name: b, cron: c, key: { base64: "?" } }]', 'cron[0].key.base64 is not'],
    ['topics: [', 'cluster.yaml is not valid YAML'],
    ['- a', 'cluster.yaml must be a mapping'],
  ];
  for (const [text, message] of rejections) {
    it(`rejects ${text}`, async () => {
      const error = await parse(text).then(
        () => undefined,
        (error: unknown) => error as Error,
      );
      expect(error?.message).to.include(message);
    });
  }
});
