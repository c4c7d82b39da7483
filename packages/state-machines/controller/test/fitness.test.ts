import { expect } from 'chai';
import { accessRules, NOT_REPORTED, type MetadataRecord } from '@tidemark/controller';
import { FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION_LEVEL } from '@tidemark/core';
import { DELAY_MS, DifferingBrokers } from './differing-brokers.ts';

const YEAR = 'log.retention.hours=8760';
const HOUR = 'log.retention.hours=1';
const ACLS = 'authorizer.class.name=StandardAuthorizer';
const BUCKET = 'remote.log.storage.url=s3://records';
const WITH_KAFKA = 'listeners=CLIENT://:9290,KAFKA://:9092,PEER://:9291';
const advertising = (host: string): string => `advertised.listeners=CLIENT://${host}:9290`;

for (const level of [FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION_LEVEL]) {
  /** `count` brokers with the same file, and twelve partitions with up to three replicas. */
  const withData = (count: number, file: string): DifferingBrokers => {
    const scene = new DifferingBrokers(Array<string>(count).fill(file), level);
    expect(scene.create('orders', 12, Math.min(3, count))).to.equal('ok');
    return scene;
  };

  describe(`a new broker, at metadata.version ${level}`, () => {
    const mistakes: readonly (readonly [string, string, string])[] = [
      [YEAR, '', 'log.retention.ms'],
      [HOUR, '', 'log.retention.ms'],
      ['', 'log.cleanup.policy=compact', 'log.cleanup.policy'],
      ['', 'flush.policy=os', 'flush.policy'],
      ['', 'min.insync.replicas=1', 'min.insync.replicas'],
      ['offsets.retention.minutes=99999', '', 'offsets.retention.minutes'],
      ['message.max.bytes=5000000', '', 'message.max.bytes'],
      [ACLS, '', 'authorizer.class.name'],
      [ACLS, `${ACLS}\nallow.everyone.if.no.acl.found=true`, 'allow.everyone.if.no.acl.found'],
      [BUCKET, '', 'remote.log.storage.url'],
      [BUCKET, `${BUCKET}\nremote.log.storage.system.enable=false`, 'remote.log.storage.url'],
      ['log.cleaner.enable=false', '', 'log.cleaner.enable'],
      ['', 'trusted.proxies=0.0.0.0/0', 'trusted.proxies'],
      ['group.share.record.lock.duration.ms=60000', '', 'group.share.record.lock.duration.ms'],
      [
        'remote.log.storage.url=file:///one',
        'remote.log.storage.url=file:///other',
        'remote.log.storage.url',
      ],
      ['remote.backup.secret=sixteen-characters', '', 'remote.backup.secret'],
      [WITH_KAFKA, '', 'the listener KAFKA, which it lacks'],
      ['', advertising('localhost'), 'advertised.listeners (CLIENT has a loopback address)'],
      ['', advertising('broker-3'), 'advertised.listeners (CLIENT has the address of broker 3)'],
      ['listener.security.protocol.map=CLIENT:SASL_PLAINTEXT', '', 'the security protocol of CLIENT'],
    ];
    for (const [file, wrong, name] of mistakes) {
      it(`gets nothing until it is corrected if it has "${wrong}" instead of "${file}"`, () => {
        const scene = withData(3, file);
        scene.start(4, wrong);
        scene.pass(DELAY_MS);
        expect(scene.create('later', 4, 3)).to.equal('ok');
        expect(scene.unfit).to.deep.equal({ 4: `it differs from brokers 1, 2, 3 in ${name}` });
        expect(scene.replicaCounts).to.deep.equal([16, 16, 16, 0]);

        scene.restart(4, file);
        scene.pass(DELAY_MS);
        expect(scene.unfit).to.deep.equal({});
        expect(scene.replicaCounts).to.deep.equal([12, 12, 12, 12]);
      });
    }

    it('enforces ACLs as the others do until it is corrected', () => {
      const open = 'allow.everyone.if.no.acl.found=true';
      const rulesWith = (file: string, own: string) => {
        const scene = withData(3, file);
        scene.start(4, own);
        return accessRules(scene.image, scene.effective(4));
      };
      const superUsers = level === FIRST_METADATA_VERSION_LEVEL ? [] : ['User:admin'];
      expect(rulesWith(`${ACLS}\nsuper.users=User:admin`, '')).to.deep.equal({
        superUsers,
        allowIfNoAclFound: false,
      });
      expect(rulesWith(ACLS, `${ACLS}\n${open}`)).to.include({ allowIfNoAclFound: false });
      expect(rulesWith(`${ACLS}\n${open}`, '')).to.include({ allowIfNoAclFound: true });
      expect(rulesWith('', `${ACLS}\n${open}`)).to.include({ allowIfNoAclFound: true });
      expect(rulesWith(YEAR, '')).to.equal(undefined);
    });

    it('is fit with differences that do no harm', () => {
      const scene = withData(3, `${ACLS}\nsuper.users=User:a;User:b\nremote.log.storage.url=s3://records`);
      const same = [
        'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users=User:b;User:a',
        'remote.log.storage.url=s3://records/',
      ];
      scene.start(4, [...same, WITH_KAFKA, 'num.partitions=6', 'message.max.bytes=5000000'].join('\n'));
      scene.pass(DELAY_MS);
      scene.restart(1);
      expect(scene.unfit).to.deep.equal({});
      expect(scene.replicaCounts).to.deep.equal([9, 9, 9, 9]);
    });

    it('is fit with an address that all brokers advertise, or that of a stopped one', () => {
      const shared = withData(3, advertising('localhost'));
      shared.start(4, advertising('localhost'));
      const replaced = withData(3, '');
      replaced.stop(3);
      replaced.start(4, advertising('broker-3'));
      expect([shared.unfit, replaced.unfit]).to.deep.equal([{}, {}]);
    });

    it('is fit while a dynamic setting of all brokers covers its difference', () => {
      const scene = withData(3, YEAR);
      scene.start(4, '');
      scene.configure('', 'log.retention.ms', '5000');
      expect(scene.unfit).to.deep.equal({});
      scene.configure('', 'log.retention.ms');
      expect(scene.unfitIds).to.deep.equal([4]);
    });

    it('is not judged by a value that it does not report', () => {
      const scene = withData(3, YEAR);
      scene.register(4, '');
      scene.cluster.sessions.settings.responded(
        scene.image.broker(4)!,
        new Map([['log.retention.ms', NOT_REPORTED]]),
      );
      scene.cluster.runDueTasks();
      expect(scene.unfit).to.deep.equal({});
    });

    it('stays fenced until it has reported, and is unfenced together with its verdict', () => {
      const scene = withData(3, YEAR);
      scene.register(4, '');
      scene.heartbeat(4);
      expect(scene.image.broker(4)!.fenced).to.equal(true);
      expect(scene.create('meanwhile', 12, 3)).to.equal('ok');
      expect(scene.replicaCounts).to.deep.equal([24, 24, 24, 0]);
      scene.report(4);
      scene.heartbeat(4);
      expect(scene.image.broker(4)!.fenced).to.equal(false);
      expect(scene.unfitIds).to.deep.equal([4]);
    });

    it('cannot outvote the one broker with the data together with another, even while that is away', () => {
      const scene = withData(1, YEAR);
      scene.start(2, '');
      scene.start(3, '');
      scene.stop(1);
      scene.pass(2 * DELAY_MS);
      scene.failOver();
      expect(scene.unfitIds).to.deep.equal([2, 3]);
      scene.start(1);
      scene.pass(DELAY_MS);
      expect(scene.create('default', 1, 0)).to.equal('ok');
      expect(scene.replicaCounts).to.deep.equal([13, 0, 0]);
      expect(scene.create('three', 1, 3)).to.contain(
        'broker 2 is unfit (it differs from broker 1 in log.retention.ms)',
      );
      const assignments = [{ partition: 0, replicas: [1, 3] }];
      expect(scene.cluster.createErrors({ name: 'placed', assignments })).to.deep.equal([
        'INVALID_REPLICA_ASSIGNMENT',
      ]);
    });

    it('replaces no lost replica, and does not keep a correct one from being filled', () => {
      const scene = withData(3, YEAR);
      scene.start(4, '');
      scene.stop(3);
      scene.pass(2 * DELAY_MS);
      expect(scene.cluster.repairStatus!.stuck[0]!.obstacle).to.contain('broker 4 is unfit');
      scene.start(3);
      scene.start(5, YEAR);
      scene.pass(DELAY_MS);
      expect(scene.replicaCounts).to.deep.equal([9, 9, 9, 0, 9]);
    });

    it('is compared with the majority while no broker has replicas, and blocks no topic', () => {
      const scene = new DifferingBrokers(['', ACLS, ACLS], level);
      expect(scene.unfitIds).to.deep.equal([1]);
      expect(scene.create('orders', 6, 3)).to.equal('ok');
      expect(scene.leaderCounts[0]).to.equal(0);
    });
  });

  describe(`a broker with replicas, at metadata.version ${level}`, () => {
    for (const file of [YEAR, ACLS, WITH_KAFKA]) {
      it(`leads only as the last resort after a restart without "${file}"`, () => {
        const scene = withData(3, file);
        scene.restart(1, '');
        scene.failOver();
        scene.restart(2);
        scene.restart(3);
        scene.pass(400_000);
        expect(scene.unfitIds).to.deep.equal([1]);
        expect(scene.leaderCounts[0]).to.equal(0);
        scene.stop(2);
        expect(scene.leaderCounts).to.deep.equal([0, 0, 12]);
        scene.stop(3);
        expect(scene.leaderCounts).to.deep.equal([12, 0, 0]);
        scene.start(2);
        expect(scene.leaderCounts).to.deep.equal([0, 12, 0]);
      });
    }

    it('is unfit after a restart with the address of another broker, which is not blamed for that', () => {
      const scene = withData(3, '');
      scene.restart(1, advertising('broker-2'));
      scene.restart(2);
      expect(scene.unfitIds).to.deep.equal([1]);
    });

    it('comes last in an unclean election', () => {
      const scene = withData(3, YEAR);
      scene.configure('', 'min.insync.replicas', '1');
      for (const id of [1, 2, 3]) scene.stop(id);
      scene.start(1, '');
      scene.start(2);
      const elected: unknown[] = [];
      scene.cluster.onRecords = (records) =>
        elected.push(...records.flatMap((each) => ('leader' in each ? (each.leader ?? []) : [])));
      scene.configure('', 'unclean.leader.election.enable', 'true');
      expect(new Set(elected)).to.deep.equal(new Set([2]));
    });

    it('is elected if an operator asks for an unclean election, and it is the first replica', () => {
      const scene = withData(3, YEAR);
      scene.configure('', 'min.insync.replicas', '1');
      for (const id of [1, 2, 3]) scene.stop(id);
      scene.start(1, '');
      scene.start(2);
      const { partition } = scene.image
        .topicByName('orders')!
        .partitions.find(({ replicas }) => replicas[0] === 1)!;
      scene.cluster.must({
        type: 'electLeaders',
        election: 'unclean',
        partitions: [{ topic: 'orders', partition }],
      });
      expect(scene.cluster.partition('orders', partition).leader).to.equal(1);
    });

    const changes = [
      [YEAR, HOUR],
      [HOUR, YEAR],
      ['', ACLS],
      ['', WITH_KAFKA],
      [WITH_KAFKA, ''],
      ['', advertising('load-balancer')],
    ] as const;
    for (const [before, after] of changes) {
      it(`moves nothing and blocks nothing in a rolling change from "${before}" to "${after}"`, () => {
        const scene = withData(4, before);
        const counts = scene.replicaCounts;
        for (const id of [1, 2, 3, 4]) {
          scene.stop(id);
          const leaders = scene.leaderCounts;
          scene.start(id, after);
          scene.failOver();
          scene.pass(4_000);
          expect(scene.unfitIds.filter((each) => each > id)).to.deep.equal([]);
          if (id === 4 || scene.unfitIds.length === 0) expect(scene.leaderCounts).to.deep.equal(leaders);
          expect(scene.create(`after-${id}`, 1, 4)).to.equal('ok');
          expect(scene.isMoving).to.equal(false);
        }
        expect(scene.unfit).to.deep.equal({});
        expect(scene.replicaCounts).to.deep.equal(counts.map((count) => count + 4));
      });
    }

    it('leads no new partition while one fit broker is left', () => {
      const scene = withData(6, ACLS);
      for (const id of [1, 2, 3, 4, 5]) scene.restart(id, '');
      expect(scene.create('later', 12, 3)).to.equal('ok');
      const { partitions } = scene.image.topicByName('later')!;
      expect(partitions.map(({ leader }) => leader)).to.deep.equal(Array(12).fill(6));
      expect(new Set(partitions.flatMap(({ replicas }) => replicas)).size).to.equal(6);
    });

    it('does not hold up its own replacement if it was lost before a rolling change', () => {
      const scene = withData(4, YEAR);
      scene.stop(4);
      for (const id of [1, 2, 3]) scene.restart(id, HOUR);
      expect(scene.unfitIds).to.deep.equal([1, 2, 3]);
      scene.pass(2 * DELAY_MS);
      expect(scene.unfitIds).to.deep.equal([4]);
      expect(scene.replicaCounts).to.deep.equal([12, 12, 12, 0]);
    });

    it('is the one found wrong after a restart of all nodes, although it starts first', () => {
      const scene = withData(3, ACLS);
      for (const id of [1, 2, 3]) scene.stop(id);
      scene.failOver();
      scene.start(1, '');
      scene.start(2);
      scene.start(3);
      expect(scene.unfitIds).to.deep.equal([1]);
    });

    it('stays unfit while the next broker without its listener has registered, but not reported', () => {
      const scene = withData(3, WITH_KAFKA);
      scene.restart(1, '');
      scene.stop(2);
      scene.failOver();
      scene.cluster.sessions.settings.requested(scene.image.broker(2)!);
      scene.register(2, '');
      scene.cluster.runDueTasks();
      expect(scene.unfitIds).to.deep.equal([1]);
      scene.report(2);
      scene.heartbeat(2);
      expect(scene.unfitIds).to.deep.equal([1, 2]);
    });

    it('is not blamed for the extra listener of the only other broker', () => {
      const scene = withData(2, '');
      scene.restart(1, WITH_KAFKA);
      scene.stop(2);
      scene.failOver();
      scene.start(2);
      expect(scene.unfit).to.deep.equal({});
    });
  });

  describe(`a broker that crashes, at metadata.version ${level}`, () => {
    const loop = (scene: DifferingBrokers, ids: readonly number[], times: number, upMs = 2_000): void => {
      for (let round = 0; round < times; round++) {
        for (const id of ids) scene.crash(id);
        for (const id of ids) scene.start(id);
        scene.pass(upMs);
      }
    };

    it('is unfit from its third crash until it has run for the repair delay, also under a new controller', () => {
      const scene = withData(3, '');
      loop(scene, [3], 2);
      expect(scene.unfit).to.deep.equal({});
      loop(scene, [3], 1);
      scene.failOver();
      scene.pass(DELAY_MS - 4_000);
      expect(scene.unfit).to.deep.equal({ 3: 'it keeps crashing' });
      scene.pass(6_000);
      expect(scene.unfit).to.deep.equal({});
    });

    it('stays fit if its crashes are rare, or if it restarts cleanly', () => {
      const scene = withData(3, '');
      loop(scene, [3], 4, DELAY_MS + 2_000);
      for (let round = 0; round < 5; round++) scene.restart(2);
      expect(scene.unfit).to.deep.equal({});
    });

    it('is unfit although it becomes the active controller after each start', () => {
      const scene = withData(3, '');
      for (let round = 0; round < 3; round++) {
        scene.failOver();
        loop(scene, [3], 1);
      }
      expect(scene.unfit).to.deep.equal({ 3: 'it keeps crashing' });
    });

    it('is fit again after a clean restart', () => {
      const scene = withData(3, '');
      loop(scene, [3], 3);
      scene.restart(3);
      expect(scene.unfit).to.deep.equal({});
    });

    it('is replaced although it catches up at once each time, and is filled when it is stable', () => {
      const scene = withData(4, '');
      const counts = scene.replicaCounts;
      loop(scene, [4], 5, 10_000);
      expect(scene.replicaCounts).to.deep.equal(counts);
      loop(scene, [4], 6, 10_000);
      expect(scene.replicaCounts).to.deep.equal([12, 12, 12, 0]);
      scene.pass(2 * DELAY_MS);
      expect(scene.replicaCounts).to.deep.equal([9, 9, 9, 9]);
    });

    it('does not keep a new broker from being filled', () => {
      const scene = withData(3, '');
      scene.start(4, '');
      loop(scene, [4], 3);
      scene.start(5, '');
      loop(scene, [4], 10, 6_000);
      expect(scene.replicaCounts).to.deep.equal([9, 9, 9, 0, 9]);
    });

    it('moves nothing and blocks nothing if all brokers do', () => {
      const scene = withData(4, '');
      const counts = scene.replicaCounts;
      for (let round = 0; round < 12; round++) for (const id of [1, 2, 3, 4]) loop(scene, [id], 1);
      expect(scene.unfitIds).to.deep.equal([1, 2, 3, 4]);
      const leaders = scene.leaderCounts;
      scene.pass(2 * DELAY_MS);
      expect(scene.unfit).to.deep.equal({});
      expect(scene.leaderCounts).to.deep.equal(leaders);
      expect(scene.replicaCounts).to.deep.equal(counts);
      loop(scene, [1, 2, 3, 4], 3);
      expect(scene.create('later', 4, 3)).to.equal('ok');
    });
  });
}

describe('verdicts below metadata.version 5', () => {
  it('use only kinds and fields that 0.1.0 can decode, and keep their meaning when the level is raised', () => {
    const scene = new DifferingBrokers([YEAR, YEAR], FIRST_METADATA_VERSION_LEVEL);
    const records: MetadataRecord[] = [];
    scene.cluster.onRecords = (some) => records.push(...some);
    scene.start(3, '');
    scene.restart(3);
    const kinds = records.flatMap((each) =>
      each.type === 'brokerChange' || each.type === 'registerBroker' ? (each.impairments ?? []) : [],
    );
    expect(new Set(kinds.map(({ kind }) => kind))).to.deep.equal(new Set(['clock']));
    expect(records.filter((each) => 'settings' in each)).to.deep.equal([]);

    const brokers = scene.image.brokers().map(({ id, epoch }) => ({ brokerId: id, brokerEpoch: epoch }));
    scene.cluster.must({ type: 'raiseMetadataVersion', level: 5, brokers, validateOnly: false });
    scene.pass(2_000);
    expect(scene.image.impairments(brokers[2]!.brokerId).map(({ kind }) => kind)).to.deep.equal(['settings']);
    expect(scene.image.broker(1)!.settings!.get('log.retention.ms')).to.equal('31536000000');
  });
});
