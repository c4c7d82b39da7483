// What backups and restores use of their broker.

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
  /** Without the settings that were changed at run time. */
  readonly config: BrokerConfig;
  readonly settings: TieredStorageSettings;
  /** Undefined without `remote.backup.secret`. */
  readonly cipher: Cipher | undefined;
  /** The current time between two backups. */
  readonly intervalMs: () => number;
  readonly replicas: Pick<ReplicaManager, 'findPartition' | 'floors' | 'followLeaderships' | 'useRestorer'>;
  readonly remoteLogs: Pick<
    RemoteLogManager,
    'downloadQuota' | 'isUploadFailing' | 'uploadBelow' | 'uploadQuota'
  >;
  readonly transactions: Pick<TransactionCoordinator, 'list'>;
  readonly scheduleForwarder: Pick<ScheduleForwarder, 'neededFrom'>;
  /** Returns `awaitedLogs` of a cut for an event log that this broker leads. `hasUnread`: its latest flows are missing. */
  readonly awaitedLogs: (
    logId: TopicId,
  ) => { readonly logIds: readonly TopicId[]; readonly hasUnread: boolean } | undefined;
  readonly newProducerId: () => Promise<ProducerId | Failure>;
  readonly onError: (cause: unknown, doing: string) => void;
  readonly onFatal: (cause: unknown) => void;
}

export interface BackupContext extends BackupOptions {
  /** Closed when the broker stops. */
  readonly sleeper: Sleeper;
}
