// The dependencies that a broker provides to backups and restores.

import type { Sleeper } from '@tidemark/async';
import type { BrokerConfig } from '@tidemark/config';
import type { ScheduleForwarder, TransactionCoordinator } from '@tidemark/coordinators';
import type { Cipher, Failure, ProducerId, TopicId } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import type { CallContext, ReplicaManager } from '@tidemark/replica';
import type { RemoteLogManager, RestoreContext, TieredStorageSettings } from '@tidemark/tiering';

export interface BackupOptions extends RestoreContext {
  readonly calls: CallContext;
  readonly codecs: Codecs;
  /** The settings with which the broker was started, excluding changes made at run time. */
  readonly config: BrokerConfig;
  readonly settings: TieredStorageSettings;
  /** Encrypts the credentials in a backup. The field is undefined if `remote.backup.secret` is not set. */
  readonly cipher: Cipher | undefined;
  /** Returns the interval between two backups, which can change at run time. */
  readonly intervalMs: () => number;
  readonly replicas: Pick<ReplicaManager, 'findPartition' | 'floors' | 'followLeaderships' | 'useRestorer'>;
  readonly remoteLogs: Pick<
    RemoteLogManager,
    'downloadQuota' | 'isUploadFailing' | 'uploadBelow' | 'uploadQuota'
  >;
  readonly transactions: Pick<TransactionCoordinator, 'list'>;
  readonly scheduleForwarder: Pick<ScheduleForwarder, 'neededFrom'>;
  /**
   * Takes the topic ID of a queue's event log that this broker leads. Returns the event logs of the queues in
   * which this queue's parent jobs have unfinished children, or undefined if that is unknown. `hasUnread` is
   * true if the newest flows have not been read yet, so the list may be incomplete.
   */
  readonly awaitedLogs: (
    logId: TopicId,
  ) => { readonly logIds: readonly TopicId[]; readonly hasUnread: boolean } | undefined;
  readonly newProducerId: () => Promise<ProducerId | Failure>;
  readonly onError: (cause: unknown, doing: string) => void;
  readonly onFatal: (cause: unknown) => void;
}

export interface BackupContext extends BackupOptions {
  /**
   * Provides delays for retries and polling. The sleeper is closed when the broker stops, which tells running
   * work to end.
   */
  readonly sleeper: Sleeper;
}
