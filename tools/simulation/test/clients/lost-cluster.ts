// A cluster with a bucket that loses all its disks, and its successors.
import { expect } from 'chai';
import { backupManifestCodec, type BackupManifest } from '@tidemark/backup';
import { connect } from '@tidemark/client';
import type { ClusterRestoreOptions } from '@tidemark/client/admin';
import type { PartitionIndex } from '@tidemark/core';
import { decodeObject } from '@tidemark/tiering';
import { ClientFixture, type FixtureOptions } from './client-fixture.ts';

/** Records are uploaded at once, and backups are taken only by `backUp`. */
export const TIERED = { 'remote.storage.enable': 'true', 'remote.upload.interval.ms': '1' };

export class BackedUpCluster {
  readonly fixture: ClientFixture;
  readonly admin: ClientFixture['admin'];
  readonly tidemark: ReturnType<typeof connect>;

  private constructor(fixture: ClientFixture) {
    const { brokers, clock, random, transport } = fixture.process('application').options;
    this.fixture = fixture;
    this.admin = fixture.admin;
    this.tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
  }

  /** The cluster is lost when the scenario ends, with all its clients. */
  static async run(
    scenario: (cluster: BackedUpCluster) => Promise<void>,
    options: FixtureOptions = {},
  ): Promise<BackedUpCluster> {
    let cluster: BackedUpCluster | undefined;
    await ClientFixture.run((fixture) => scenario((cluster = new BackedUpCluster(fixture))), {
      hasStore: true,
      ...options,
    });
    return cluster!;
  }

  /** Runs an empty cluster with the same bucket. */
  successor(
    scenario: (cluster: BackedUpCluster) => Promise<void>,
    options: FixtureOptions = {},
  ): Promise<BackedUpCluster> {
    return BackedUpCluster.run(scenario, { ...options, predecessor: this.fixture });
  }

  /** Like `successor`, after a restore. */
  restored(scenario: (cluster: BackedUpCluster) => Promise<void>, backup?: string): Promise<BackedUpCluster> {
    return this.successor(async (cluster) => {
      expect((await cluster.restore({ backup })).result).to.equal('restored');
      await scenario(cluster);
    });
  }

  /** The keys of the manifests of all complete backups in the bucket. */
  get backups(): readonly string[] {
    return this.fixture.store.bucket.keys().filter((key) => key.endsWith('/manifest'));
  }

  manifest(backup: string): BackupManifest {
    const key = this.backups.find((each) => each.includes(backup))!;
    return decodeObject(backupManifestCodec, this.fixture.store.bucket.get(key)!);
  }

  async setInterval(ms: number): Promise<void> {
    await this.admin.configs.alter({
      resource: { type: 'broker', name: '' },
      changes: { 'log.remote.upload.interval.ms': String(ms) },
    });
  }

  /** Resolves when the bucket has a backup from after the call, and no other one is running. */
  async backUp(): Promise<void> {
    const known = new Set(this.backups);
    await this.setInterval(1);
    await this.fixture.until(() => this.backups.filter((key) => !known.has(key)).length > 1);
    await this.setInterval(3_600_000);
    await this.fixture.pause(1_000);
  }

  /** The topic commits nothing until the cut of the next backup. */
  freeze(topic: string): void {
    for (const { node } of this.fixture.hosts)
      for (const index of [0, 1])
        node!.replicas!.partition(topic, index as PartitionIndex)?.leading?.setFrozen(true);
  }

  /** Resolves with the ID of the first backup of the cluster. */
  async firstBackup(): Promise<string> {
    await this.setInterval(1);
    await this.fixture.until(() => this.backups.length > 0);
    await this.setInterval(3_600_000);
    return this.backups[0]!.split('/').at(-2)!;
  }

  /** Waits until the topics with `TIERED` are uploaded. */
  upload(): Promise<void> {
    return this.fixture.pause(1_000);
  }

  async createTopics(
    names: readonly string[],
    configs: Readonly<Record<string, string>> = TIERED,
  ): Promise<void> {
    for (const name of names) await this.admin.topics.create({ name, partitions: 1, configs });
  }

  async createQueue(
    name: string,
    options: Parameters<ClientFixture['admin']['queues']['create']>[1] = {},
  ): Promise<void> {
    await this.admin.queues.create(name, { partitions: 1, ...options });
    await this.fixture.configureTopic(name, TIERED);
    for (const topic of [`${name}-dead`, `${name}-job-events`])
      await this.fixture.configureTopic(topic, { 'remote.upload.interval.ms': '1' });
  }

  async restore(options: Partial<ClusterRestoreOptions> = {}) {
    const { sourceCluster } = await this.admin.topics.listStored();
    return this.admin.cluster.restore({ sourceCluster, ...options });
  }

  async health(): Promise<string> {
    return (await this.admin.cluster.health()).reasons
      .map(({ what, detail }) => `${what}: ${detail}`)
      .join('\n');
  }
}
