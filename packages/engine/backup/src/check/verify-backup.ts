// Verifies that a backup can be restored. The verifier runs the checks with which a restore begins, and also
// downloads all records, which those checks do not read.
//
// A verification changes nothing in the bucket, downloads one object with records at a time, and never
// reports an outage of the store as damage.

import { imageFromEntries, type MetadataImage, type TopicImage } from '@tidemark/controller';
import { isInternalTopic, partitionName, TidemarkError, type ObjectStore } from '@tidemark/core';
import { BucketScanner, findDamagedObjects, orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { MANIFEST_NAME } from '../backup-format.ts';
import type { DamagedCopies, DamagedCopy } from '../copy/damaged-copies.ts';
import { findCopyDamage } from '../copy/stored-copies.ts';
import { decryptCredentials } from '../restore/cluster-restore.ts';
import type { ClusterRestoreRequest } from '../restore/restore-types.ts';
import { RestoredStates } from '../restore/restored-states.ts';
import { TopicPlanner } from '../restore/restored-topics.ts';
import { backupId, chooseBackup, readBackup, type StoredBackup } from '../restore/stored-backups.ts';
import { describeParts, partText } from './backup-status.ts';
import { summarizeBackup } from './backup-summary.ts';
import { retryingReader } from './retrying-reader.ts';

export type VerifyRequest = Pick<ClusterRestoreRequest, 'backup' | 'sourceCluster'>;

/** The result of a verification. `backup.proto` documents the fields. */
export interface BackupVerification {
  backup: string;
  sizeBytes: number;
  problemCount: number;
  readonly problems: string[];
  readonly warnings: string[];
}

const MAX_LISTED = 100;

export class BackupVerifier {
  readonly #context: BackupContext;
  readonly #damagedCopies: DamagedCopy[] = [];
  readonly #request: ClusterRestoreRequest;
  /**
   * A read-only view of the object store that counts the downloaded bytes and respects the download quota.
   */
  readonly #store: ObjectStore;
  readonly #result: BackupVerification = {
    backup: '',
    sizeBytes: 0,
    problemCount: 0,
    problems: [],
    warnings: [],
  };

  constructor(context: BackupContext, { backup, sourceCluster }: VerifyRequest) {
    this.#context = context;
    const defaults = { replicationFactor: 0, configs: {}, allowIncomplete: false, finishUploads: false };
    this.#request = { ...defaults, backup, sourceCluster, validateOnly: true };
    this.#store = retryingReader(context, (bytes) => (this.#result.sizeBytes += bytes));
  }

  /**
   * Runs the verification. If the verified backup is the latest one, its damaged objects are recorded in
   * `damaged` so that the next backup replaces them. Rejects with ObjectStoreError, or with TidemarkError if
   * the backup does not exist.
   */
  async verify(damaged: DamagedCopies): Promise<BackupVerification> {
    const prefix = await this.#choose();
    const isLatest = prefix === this.#context.metadata.image.latestBackup?.prefix;
    this.#result.backup = backupId(prefix);
    await this.#check(async () => {
      const backup = await readBackup(this.#store, prefix);
      if (backup === undefined) this.#report(`${prefix}${MANIFEST_NAME} is missing.`);
      else await this.#verifyContents(backup, orThrow(imageFromEntries(backup.manifest.entries)));
    });
    if (isLatest) damaged.set(this.#damagedCopies);
    return this.#result;
  }

  async #choose(): Promise<string> {
    const { image } = this.#context.metadata;
    const { backup: id, sourceCluster } = this.#request;
    const own = image
      .backups()
      .findLast(({ prefix, isComplete }) => isComplete && ['', backupId(prefix)].includes(id));
    if (own !== undefined && ['', own.prefix.split('/')[0]].includes(sourceCluster)) return own.prefix;
    const other =
      sourceCluster === '' ? undefined : await chooseBackup(this.#store, image, sourceCluster, id);
    if (other !== undefined) return other.prefix;
    const message = `${sourceCluster === '' ? 'This cluster' : `Cluster ${sourceCluster}`} has no complete backup${id && ` ${id.slice(0, 64)}`}. Take one with "tidemark backup create", or name the cluster that has it with --from-cluster.`;
    throw new TidemarkError('RESOURCE_NOT_FOUND', message);
  }

  async #verifyContents(backup: StoredBackup, source: MetadataImage): Promise<void> {
    const context = this.#context;
    const { manifest } = backup;
    await this.#check(() => new RestoredStates(backup, source, manifest.takenMs).verify(this.#store));
    await this.#check(() => decryptCredentials(context, manifest, this.#request));
    if (manifest.users.length > 0 && manifest.credentials === undefined)
      this.#report('The backup lacks the passwords of the users. Set remote.backup.secret on all brokers.');
    const scanner = new BucketScanner(retryingReader(context, () => undefined));
    const planner = new TopicPlanner({ ...context, scanner }, this.#request, manifest, source);
    for (const topic of source.topics())
      if (!isInternalTopic(topic.name)) await this.#check(() => this.#verifyTopic(planner, source, topic));
    for (const { topicId, partition, copy } of manifest.partitions) {
      if (copy === undefined) continue;
      const keys: string[] = [];
      for await (const { key, damage } of findCopyDamage(this.#store, copy, { readsRecords: true })) {
        keys.push(key);
        this.#report(`${partitionName(source.topicById(topicId)!.name, partition)}: ${damage}`);
      }
      if (keys.length > 0) this.#damagedCopies.push({ topicId, partition, keys });
    }
    const summary = summarizeBackup(backup, source);
    const inputs = { config: context.config, image: source, summary, nowMs: manifest.takenMs };
    for (const part of describeParts({ ...inputs, hasSecret: true, overdueCause: undefined })) {
      if (part.state === 'current') continue;
      if (part.ageMs < 0 && part.state !== 'excluded') this.#report(`The backup lacks ${partText(part)}.`);
      else
        this.#result.warnings.push(
          `The backup ${part.ageMs < 0 ? 'lacks' : 'has an earlier state of'} ${partText(part)}.`,
        );
    }
  }

  async #verifyTopic(planner: TopicPlanner, source: MetadataImage, topic: TopicImage): Promise<void> {
    const { report } = await planner.plan(topic);
    const prefix = source.remoteTopic(topic.id)?.prefix;
    for (const { partition, damage } of report.partitions) {
      const name = partitionName(topic.name, partition);
      if (damage !== '') this.#report(`${name}: ${damage}`);
      if (prefix === undefined) continue;
      for await (const found of findDamagedObjects(this.#store, prefix, partition))
        this.#report(`${name}: ${found}`);
    }
  }

  /**
   * Runs one check, and records a TidemarkError as a problem of the backup, because that error would also
   * fail a restore. Other errors, such as an outage of the store, end the verification.
   */
  async #check(step: () => Promise<unknown>): Promise<void> {
    try {
      await step();
    } catch (cause) {
      if (!(cause instanceof TidemarkError)) throw cause;
      this.#report(cause.detail);
    }
  }

  #report(problem: string): void {
    // Skip duplicates: a missing object is found both when planning the restore and when downloading the
    // records.
    if (this.#result.problems.includes(problem)) return;
    if (this.#result.problemCount++ < MAX_LISTED) this.#result.problems.push(problem);
  }
}
