// The operator of one cluster, who sets it up or restores it. Backups get no setting but a short interval.

import type { RestoredCluster } from '@tidemark/client/admin';
import { ApplicationLoad } from '../clients/application-load.ts';
import {
  ACCOUNTS,
  EFFECTS,
  JOBS,
  JOURNAL,
  ORDERS,
  RETRIES,
  SCRATCH,
  queueTopics,
  type BackupScenario,
} from './backup-options.ts';
import type { StoredBackup } from './stored-backup.ts';

/** Values, tombstones and markers disappear between two backups. */
const COMPACTED = {
  'cleanup.policy': 'compact',
  'segment.ms': '100',
  'max.compaction.lag.ms': '100',
  'delete.retention.ms': '100',
};

export class Operator extends ApplicationLoad {
  readonly clients = ['operator'];
  /** Why the last attempt to restore the cluster has failed. */
  restoreError = 'it has not ended';
  readonly #process = this.process('operator');
  readonly #admin = this.admin(this.#process);

  /** For the first cluster, before its faults. */
  async setUp(scenario: BackupScenario): Promise<void> {
    const { partitions, backupIntervalMs, tiered, uploadIntervalsMs, unreplicated } = scenario;
    const { configs, queues, topics } = this.#admin;
    const alter = (type: 'broker' | 'group' | 'topic', name: string, changes: Record<string, string>) =>
      configs.alter({ resource: { type, name }, changes });
    for (const name of [ORDERS, EFFECTS, ACCOUNTS, JOURNAL, SCRATCH]) {
      const replicationFactor = name === unreplicated ? 1 : 3;
      await topics.create({
        name,
        partitions,
        replicationFactor,
        configs: name === ACCOUNTS ? COMPACTED : {},
      });
    }
    await queues.create(JOBS, { partitions, ...RETRIES });
    await alter('group', JOBS, { 'share.record.lock.duration.ms': '1000' });
    for (const name of tiered) await alter('topic', name, { 'remote.storage.enable': 'true' });
    for (const name of tiered.flatMap((each) => (each === JOBS ? queueTopics(JOBS) : each)))
      await alter('topic', name, { 'remote.upload.interval.ms': `${uploadIntervalsMs[name]}` });
    await alter('broker', '', { 'log.remote.upload.interval.ms': `${backupIntervalMs}` });
  }

  /** The operator acts only when the run asks for it. */
  start(): void {}

  /** Repeats the command until it succeeds. */
  restore(): Promise<RestoredCluster> {
    const attempt = async () => {
      const report = await this.#admin.cluster.restore(await this.#source());
      if (report.result.endsWith('restored')) return report;
      const damages = report.topics.flatMap(({ partitions }) => partitions.map(({ damage }) => damage));
      throw new Error(`${report.result} ${damages.join(' ')}`);
    };
    const remember = (error: unknown): never => {
      this.restoreError = String(error);
      throw error;
    };
    return this.until(this.#process, () => attempt().catch(remember));
  }

  /**
   * For an empty cluster without faults. The backup must pass its verification. While one of its objects is
   * missing, the verification and a dry run must both fail. A changed byte must fail the verification.
   */
  async verify({ key, objects, partitions }: StoredBackup): Promise<void> {
    const {
      objectStore: { bucket },
      violations,
    } = this.world;
    const source = { ...(await this.#source()), backup: key.split('/').at(-2) };
    // A partition that was offline during the first backup is in none, and the verification rightly says so.
    const lacksPartitions = partitions.some(({ takenMs }) => takenMs === -1);
    const isDamage = (problem: string): boolean =>
      !(lacksPartitions && problem.startsWith('The backup lacks'));
    const verify = async () => (await this.#admin.backups.verify(source)).problems.filter(isDamage);
    const [problem] = await verify();
    if (problem !== undefined) violations.report('verification-wrong', `${key} is intact, but: ${problem}`);
    if (objects.length === 0) return;

    const victim = this.prng.pick(objects);
    const bytes = bucket.get(victim)!;
    bucket.delete(victim);
    if (this.prng.chance(2)) {
      const at = this.prng.below(bytes.length);
      bucket.put(victim, bytes.with(at, bytes[at]! ^ 1));
    } else {
      const report = await this.#admin.cluster
        .restore({ ...source, validateOnly: true })
        .catch((error: unknown) => this.note(error));
      if (report?.result === 'restored')
        violations.report('verification-wrong', `a dry run does not miss ${victim}`);
    }
    if ((await verify()).length === 0)
      violations.report('verification-wrong', `the damage of ${victim} is not found`);
    bucket.delete(victim);
    bucket.put(victim, bytes);
  }

  async deleteTopic(name: string): Promise<void> {
    await this.#admin.topics.delete(name);
  }

  /** The topics and queues that the status shows as held back. */
  async heldBack(): Promise<readonly string[]> {
    const { parts } = await this.until(this.#process, () => this.#admin.backups.status());
    return parts.filter(({ state }) => state === 'held-back').map(({ name }) => name);
  }

  async #source(): Promise<{ readonly sourceCluster: string }> {
    const { sourceCluster } = await this.#admin.topics.listStored();
    return { sourceCluster };
  }
}
