// What a share consumer needs if its jobs run in a worker of another process, which can outlive the consumer.
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { ResumedRecord } from './lock-takeover.ts';
import type { JobDemand } from './share-fetcher.ts';
import type { ShareRecord } from './share-record.ts';

export interface RemoteMember<K, V> {
  /** The consumer keeps this ID from `formatStreamMember`, even if the group removes it. */
  readonly memberId: string;
  /** Call `demandChanged` when it may have risen. */
  readonly demand: JobDemand;
  /** A later member of the worker has taken over. This is called before any job fails for that reason. */
  readonly onFenced: () => void;
  /** The result of this job waits for a limit of the cluster. */
  readonly onBlocked: (record: ConsumerRecord<K, V>) => void;
  readonly resume: MemberResume<K, V> | undefined;
}

export interface MemberResume<K, V> {
  readonly formerMemberId: string;
  readonly records: readonly ResumedRecord[];
  /** Returns a substitute for the record, which is not read again. */
  readonly toRecord: (record: ResumedRecord) => ConsumerRecord<K, V>;
  /** One of these two is called for each record, unless the consumer is closed first. */
  readonly onKept: (record: ResumedRecord, job: ShareRecord<K, V>) => void;
  readonly onEnded: (record: ResumedRecord) => void;
}
