import { expect } from 'chai';
import { parseListeners } from '@tidemark/config';
import type { ClockReport } from '@tidemark/controller';
import { probedEndpoints, proberIds } from '../src/health/advertised-addresses.ts';
import { clusterHealth } from '../src/health/cluster-health.ts';
import type { HealthInputs } from '../src/health/health-reason.ts';
import type { ListenerStatus, NodeReport, ProbeResult } from '../src/health/node-report.ts';
import { configOf, imageOf, progress, quorumOf, replica } from './quorum-scenario.ts';

const IDS = [1, 2, 3];
const DAY_MS = 86_400_000;

function health(report: (id: number) => Partial<NodeReport>, more: Partial<HealthInputs> = {}) {
  const { reasons, notes } = clusterHealth({
    self: replica(1),
    image: imageOf({ brokers: IDS.map((id) => ({ id })) }),
    quorum: quorumOf({ voterIds: IDS, replicas: [progress(2, 110, 5), progress(3, 110, 5)] }),
    config: configOf(),
    reports: IDS.map((nodeId) => ({
      nodeId,
      wallMs: 10 * DAY_MS,
      reached: IDS.filter((id) => id !== nodeId),
      unreached: [],
      probes: [],
      listeners: [],
      maxConnections: 100,
      settings: [],
      slowFollowers: [],
      overload: undefined,
      hasRefusedCallers: false,
      oversizedLogs: [],
      freeDiskBytes: undefined,
      ...report(nodeId),
    })),
    ...more,
  });
  return [
    ...reasons.map(({ severity, detail }) => `${severity}: ${detail}`),
    ...notes.map((note) => `note: ${note}`),
  ].join('\n');
}

const listener = (status: Partial<ListenerStatus>): Partial<NodeReport> => ({
  listeners: [
    {
      name: 'KAFKA',
      securityProtocol: 'SSL',
      boundAddresses: [],
      connectionCount: 0,
      certificates: [],
      reloadError: '',
      ...status,
    },
  ],
});

describe('the health of advertised addresses', () => {
  function check(
    advertised: (id: number) => string,
    probe: (id: number) => Partial<ProbeResult> = () => ({}),
  ): string {
    const image = imageOf({
      brokers: IDS.map((id) => ({
        id,
        endpoints: parseListeners([`PEER://node${id}:9291`, advertised(id)].filter(Boolean)),
      })),
    });
    const probes = (prober: number) =>
      IDS.filter((id) => proberIds(image, id, IDS).includes(prober)).flatMap((nodeId) =>
        probedEndpoints(image, nodeId).map(({ name }) => ({
          nodeId,
          listener: name,
          result: {
            outcome: 'ok' as const,
            cause: 'CAUSE',
            remoteAddress: '',
            ...(name !== 'PEER' && probe(nodeId)),
          },
        })),
      );
    return health((id) => ({ probes: probes(id), ...listener({ boundAddresses: [`10.0.0.${id}:9092`] }) }), {
      image,
    });
  }
  const external = (id: number) => `KAFKA://public${id}:9092`;

  it('accepts published loopback ports, a load balancer for gRPC, and an authority that only clients trust', () => {
    expect(
      check(
        (id) => `KAFKA_HOST://127.0.0.1:909${id}`,
        () => ({ outcome: 'refused' }),
      ),
    ).to.equal('');
    expect(check(() => 'CLIENT://balancer:443')).to.equal('');
    expect(check(external, () => ({ outcome: 'untrusted' }))).to.equal('');
  });

  it('only notes a listener that no broker reaches, unless their own hosts refuse it', () => {
    expect(check(external, () => ({ outcome: 'failed' }))).to.match(/^note: .*KAFKA/);
    expect(
      check(
        (id) => `KAFKA://node${id}:1`,
        () => ({ outcome: 'refused' }),
      ).match(/critical/g),
    ).to.have.length(3);
  });

  it('names the one broker whose address fails', () => {
    for (const outcome of ['failed', 'refused', 'untrusted', 'wrong-identity'] as const)
      expect(check(external, (id) => (id === 3 ? { outcome } : {}))).to.equal(
        'critical: broker 3 advertises KAFKA://public3:9092, where connections fail: CAUSE',
      );
  });

  it('blames the broker that has copied an address, and not its owner', () => {
    const copied = (id: number) => Math.min(id, 2);
    expect(
      check(
        (id) => external(copied(id)),
        (id) => ({ remoteAddress: `10.0.0.${copied(id)}:9092` }),
      ),
    ).to.equal('critical: broker 3 advertises KAFKA://public2:9092, which is the KAFKA listener of node 2');
  });

  it('finds shared, local and missing addresses without a probe', () => {
    expect(check(() => 'KAFKA://localhost:9092')).to.contain('which broker 1 advertises too');
    expect(check((id) => (id === 3 ? 'KAFKA://localhost:9092' : external(id)))).to.match(
      /^critical: broker 3 .*other machines cannot reach$/,
    );
    expect(check((id) => (id === 3 ? '' : external(id)))).to.contain('KAFKA is missing on broker 3');
  });
});

describe('the health that nodes report', () => {
  it('names a wrong clock, and what the cluster does about it', () => {
    const check = (basis: ClockReport['basis'], offsets: readonly number[], jump?: ClockReport['jump']) =>
      health(() => ({}), {
        clocks: { basis, offsetsMs: new Map(offsets.map((ms, at) => [at + 1, ms])), jump },
      });
    expect(check('majority', [-60_000, 0, 100])).to.match(
      /^warning: the clock of node 1 is 60 s behind.*uses their time.*$/,
    );
    expect(check('earlier', [0, 60_000])).to.match(/nothing is deleted by age.*node 2 is 60 s ahead/);
    expect(check('guess', [0])).to.contain('only node 1 responded');
    expect(check('alone', [0], { byMs: 9_000, leftMs: 90_000 })).to.match(/jumped 9 s ahead.*2 more minutes/);
    expect(check('majority', [-9_000, 0, 0], { byMs: 9_000, leftMs: 1 })).to.match(
      /jumped[^]*node 1 is 9 s behind/,
    );
  });

  it('names settings that differ, but not their values', () => {
    const found = health((id) => ({
      settings: [{ name: 'super.users', value: id === 1 ? 'User:ann' : '' }],
      ...listener({ securityProtocol: id === 1 ? 'PLAINTEXT' : 'SSL' }),
    }));
    expect(found).to.equal(
      'warning: settings that must agree differ between node 1 and nodes 2, 3: super.users, the security protocol of KAFKA',
    );
  });

  it('warns once before an authority expires, and is critical afterwards', () => {
    const validUntil = (days: number) =>
      health(() =>
        listener({ certificates: [{ role: 'authority', validFromMs: 0, validToMs: days * DAY_MS }] }),
      );
    expect(validUntil(32)).to.equal('');
    expect(validUntil(30)).to.equal(
      'warning: the certificate authority of nodes 1, 2, 3 (KAFKA) expires at 1970-01-31 00:00 UTC',
    );
    expect(validUntil(9)).to.match(/^critical: .* expired/);
  });

  it('reports a full disk and a listener at its limit', () => {
    expect(health((id) => (id === 2 ? { freeDiskBytes: 0 } : {}))).to.match(
      /^warning: the disk is full on node 2: brokers with room/,
    );
    expect(health(() => ({ freeDiskBytes: 0 }))).to.match(/^critical: .*nodes 1, 2, 3: .*refuse producers/);
    expect(health((id) => listener({ connectionCount: 97 + id }))).to.match(
      /max.connections is reached: KAFKA of node 3 has 100$/,
    );
  });
});

describe('the health of an overloaded node', () => {
  it('names the clients that cause the overload', () => {
    const owners = [
      { owner: 'User:shop', percent: 97 },
      { owner: '10.0.0.7', percent: 3 },
    ];
    const overload = { refusedCount: 21_621, maxWaitMs: 412, owners };
    expect(health((id) => (id === 1 ? { overload } : {}))).to.equal(
      'warning: node 1 was overloaded in the last minute: it refused 21621 calls, and others waited for up to 412 ms; the load came from User:shop (97 %), 10.0.0.7 (3 %)',
    );
  });
});
