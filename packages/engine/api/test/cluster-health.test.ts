import { expect } from 'chai';
import type { BrokerId, PartitionIndex } from '@tidemark/core';
import { clusterHealth } from '../src/health/cluster-health.ts';
import type { HealthInputs, HealthReason } from '../src/health/health-reason.ts';
import { partitionHealth } from '../src/health/partition-health.ts';
import { MAX_OBSERVER_LAG } from '../src/health/quorum-reasons.ts';
import type { QuorumStatus } from '../src/requests/quorum/quorum-context.ts';
import { configOf, imageOf, progress, quorumOf, replica, type ImageScenario } from './quorum-scenario.ts';

const config = configOf();
const calm = quorumOf({ voterIds: [1, 2, 3], replicas: [progress(2, 110, 5), progress(3, 110, 5)] });
const allUp: ImageScenario = { brokers: [{ id: 1 }, { id: 2 }, { id: 3 }] };

const healthReasons = (inputs: HealthInputs) => clusterHealth(inputs).reasons;

function reasons(scenario: ImageScenario, quorum: QuorumStatus = calm, self = 1): readonly HealthReason[] {
  return healthReasons({ self: replica(self), image: imageOf(scenario), quorum, config });
}

const whats = (found: readonly HealthReason[]) => found.map(({ what, severity }) => `${severity} ${what}`);

describe('cluster health', () => {
  it('has no findings when all brokers, replicas and voters are available', () => {
    const topics = { orders: [{ replicas: [1, 2, 3], isr: [1, 2, 3], leader: 1 }] };
    expect(reasons({ ...allUp, topics })).to.deep.equal([]);
  });

  it('has no findings for a single-node cluster', () => {
    const quorum = quorumOf({ voterIds: [1] });
    const topics = { orders: [{ replicas: [1], isr: [1], leader: 1 }] };
    expect(reasons({ brokers: [{ id: 1 }], topics }, quorum)).to.deep.equal([]);
  });

  it('summarizes the brokers, the running moves and the backup', () => {
    const moving = { replicas: [1, 2, 3], isr: [1], leader: 1, adding: [2], removing: [3] };
    const image = imageOf({
      brokers: [{ id: 1 }, { id: 2 }, { id: 3, fenced: true }],
      topics: { orders: [moving, moving, { replicas: [1], isr: [1], leader: 1 }] },
    });
    expect(clusterHealth({ self: replica(1), image, quorum: calm, config }).summary).to.deep.equal({
      brokerCount: 3,
      unavailableBrokerIds: [3],
      movingPartitionCount: 2,
      sourceBrokerIds: [3],
      targetBrokerIds: [2],
      hasBucket: false,
      backupTimestampMs: -1,
    });
  });

  it('warns of voters on one host', () => {
    const brokers = [1, 2, 3, 4].map((id) => ({ id, hostId: id < 3 ? `h${id}` : 'a' }));
    expect(reasons({ brokers })).to.deep.equal([]);
    expect(whats(reasons({ brokers: brokers.with(1, { id: 2, hostId: 'a' }) }))).to.deep.equal([
      'warning voters-share-host',
    ]);
  });

  it('lists a hanging disk first, as critical until other nodes have taken over', () => {
    const withHang = (scenario: ImageScenario) =>
      healthReasons({
        self: replica(1),
        image: imageOf(scenario),
        quorum: calm,
        config,
        hanging: [replica(2).nodeId],
      });
    expect(whats(withHang(allUp))).to.deep.equal(['critical hanging-disks']);
    const replaced = withHang({ brokers: [{ id: 1 }, { id: 2, fenced: true }, { id: 3 }] });
    expect(whats(replaced)).to.deep.equal(['warning hanging-disks', 'warning unavailable-nodes']);
    expect(replaced[0]!.detail).to.equal('1 node with a disk that does not respond: 2');
  });

  it('lists each partition once, under its most severe problem', () => {
    const found = reasons({
      ...allUp,
      topics: {
        orders: [
          { replicas: [1, 2, 3], isr: [2], leader: -1 },
          { replicas: [1, 2, 3], isr: [1], leader: 1 },
          { replicas: [1, 2, 3], isr: [1, 2], leader: 1 },
          { replicas: [1, 2, 3], isr: [1, 2, 3], leader: 1 },
        ],
      },
    });
    expect(whats(found)).to.deep.equal([
      'critical offline-partitions',
      'critical under-min-isr-partitions',
      'warning under-replicated-partitions',
    ]);
    expect(found.map(({ detail }) => detail.split(': ')[1])).to.deep.equal([
      'orders-0',
      'orders-1',
      'orders-2',
    ]);
    for (const { command } of found) expect(command).to.equal('tidemark topic describe orders');
  });

  it('counts all affected partitions and lists the first five', () => {
    const partitions = Array.from({ length: 7 }, () => ({ replicas: [1, 2], isr: [], leader: -1 }));
    expect(reasons({ ...allUp, topics: { t: partitions } })[0]?.detail).to.equal(
      '7 partitions without an available leader, which cannot be written or read: t-0, t-1, t-2, t-3, t-4 and 2 more',
    );
  });

  it('reports replicas that cannot be opened, and the partitions that they lead', () => {
    const image = imageOf({
      ...allUp,
      topics: {
        orders: [
          { replicas: [1], isr: [1], leader: 1 },
          { replicas: [1, 2], isr: [2], leader: 2 },
        ],
      },
    });
    const { id: topicId } = image.topicByName('orders')!;
    const unopened = [0, 1].map((partition) => ({
      topicId,
      partition: partition as PartitionIndex,
      brokerId: 1 as BrokerId,
      cause: 'the disk is full',
    }));
    const found = healthReasons({ self: replica(1), image, quorum: calm, config, unopened });
    expect(whats(found)).to.deep.equal([
      'critical offline-partitions',
      'warning unopened-replicas',
      'warning under-replicated-partitions',
    ]);
    expect(found[1]?.detail).to.equal(
      '2 replicas cannot be opened: orders-0 on broker 1 (the disk is full) and 1 more',
    );
    expect(found[1]?.command).to.equal('tidemark partition explain orders:0');
  });

  it('lists a damaged replica, although all replicas are in sync', () => {
    const image = imageOf({ ...allUp, topics: { orders: [{ replicas: [1, 2], isr: [1, 2], leader: 1 }] } });
    const topicId = image.topicByName('orders')!.id;
    const damaged = [{ topicId, partition: 0 as PartitionIndex, brokerId: 1 as BrokerId, cause: 'offset 5' }];
    const found = healthReasons({ self: replica(1), image, quorum: calm, config, damaged });
    expect(whats(found)).to.deep.equal(['warning damaged-replicas']);
    expect(found[0]?.detail).to.equal('1 replica with a damaged batch: orders-0 on broker 1 (offset 5)');
  });

  it('uses min.insync.replicas of the topic if it is set', () => {
    const scenario = {
      ...allUp,
      topics: { strict: [{ replicas: [1, 2, 3], isr: [1, 2], leader: 1 }] },
      configs: { strict: { 'min.insync.replicas': '3' } },
    };
    expect(whats(reasons(scenario))).to.deep.equal(['critical under-min-isr-partitions']);
  });

  it('does not count the new replica of a reassignment as under-replicated', () => {
    const moving = [{ replicas: [1, 2, 3], isr: [1, 2], leader: 1, adding: [3], removing: [1] }];
    const image = imageOf({ ...allUp, topics: { orders: moving } });
    expect(partitionHealth(image, config).underReplicated.count).to.equal(0);
  });

  it('lists a stopped node before its consequences', () => {
    const scenario = {
      brokers: [{ id: 1 }, { id: 2 }, { id: 3, fenced: true }],
      topics: {
        orders: [
          { replicas: [3], isr: [3], leader: -1 },
          { replicas: [1, 2, 3], isr: [1, 2], leader: 1 },
        ],
      },
    };
    const quorum = quorumOf({ voterIds: [1, 2, 3], replicas: [progress(2, 110, 5), progress(3, 50, 2_001)] });
    expect(whats(reasons(scenario, quorum))).to.deep.equal([
      'warning unavailable-nodes',
      'critical offline-partitions',
    ]);
  });

  it('reports brokers without a heartbeat, and suggests unregistering them only if they have no replicas', () => {
    const [reason] = reasons({ brokers: [...allUp.brokers!, { id: 4, fenced: true }] });
    expect(reason).to.include({ what: 'unavailable-nodes', detail: 'node 4 does not respond' });
    expect(reason?.command, 'it has no replicas').to.equal('tidemark cluster unregister --id 4');
    const holds = {
      brokers: [...allUp.brokers!, { id: 4, fenced: true }],
      topics: { orders: [{ replicas: [1, 2, 4], isr: [1, 2], leader: 1 }] },
    };
    const needed = reasons(holds).find(({ what }) => what === 'unavailable-nodes');
    expect(needed?.detail).to.contain(
      'If another broker fails, writes with acks=all stop in up to 1 partition',
    );
    expect(needed?.command).to.equal('tidemark cluster info');
  });
});

describe('quorum health', () => {
  it('is at risk with one of three voters silent', () => {
    const quorum = quorumOf({ voterIds: [1, 2, 3], replicas: [progress(2, 110, 5), progress(3, 50, 2_001)] });
    const found = reasons(allUp, quorum);
    expect(whats(found)).to.deep.equal(['warning unavailable-nodes']);
    expect(found[0]?.remedy).to.contain('start node 3 on host-3');
    expect(found[0]?.detail).to.equal(
      'node 3 does not respond. If node 1 or 2 fails too, the controllers lose their majority, and all writes stop',
    );
  });

  it('is not at risk with one of five voters silent', () => {
    const replicas = [2, 3, 4].map((id) => progress(id, 110, 5));
    const found = reasons(allUp, quorumOf({ voterIds: [1, 2, 3, 4, 5], replicas }));
    expect(whats(found)).to.deep.equal(['warning unavailable-nodes']);
    expect(found[0]?.detail).to.equal('node 5 does not respond');
  });

  it('reports a lost majority before the leader steps down', () => {
    const replicas = [progress(2, 50, 9_000), progress(3, 50, 9_000)];
    expect(whats(reasons(allUp, quorumOf({ voterIds: [1, 2, 3], replicas })))).to.deep.equal([
      'critical unavailable-nodes',
    ]);
  });

  it('is always at risk with two voters', () => {
    const [reason] = reasons(allUp, quorumOf({ voterIds: [1, 2], replicas: [progress(2, 110, 5)] }));
    expect(reason).to.include({ what: 'quorum-at-risk' });
    expect(reason?.remedy).to.contain('add a voter');
  });

  it('reports a missing leader as critical on every node', () => {
    const lost = quorumOf({ voterIds: [1, 2, 3], role: 'prospective', leader: undefined });
    const [reason] = reasons(allUp, lost, 2);
    expect(reason).to.include({ what: 'no-controller', severity: 'critical' });
    expect(reason?.detail)
      .to.contain('node 2 finds no active controller')
      .and.to.contain('2 of the voters 1, 2, 3');
  });

  it('is not judged by followers, which only have contact with the leader', () => {
    const follower = quorumOf({ voterIds: [1, 2, 3], role: 'follower' });
    expect(reasons(allUp, follower, 2)).to.deep.equal([]);
  });

  it('reports an observer that is far behind, unless it has lost contact', () => {
    const lagging = (matchOffset: number, contactMs: number) =>
      whats(
        reasons(
          allUp,
          quorumOf({
            voterIds: [1],
            logEndOffset: 20_000 as QuorumStatus['logEndOffset'],
            replicas: [progress(4, matchOffset, contactMs, false)],
          }),
        ),
      );
    expect(lagging(20_000 - MAX_OBSERVER_LAG, 5)).to.deep.equal([]);
    expect(lagging(20_000 - MAX_OBSERVER_LAG - 1, 5)).to.deep.equal(['warning lagging-observers']);
    expect(lagging(0, 60_000)).to.deep.equal([]);
  });
});
