// What a share consumer needs if its jobs run in a worker of another process, which can outlive the consumer.
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { ResumedRecord } from './lock-takeover.ts';
import type { JobDemand } from './share-fetcher.ts';
import type { ShareRecord } from './share-record.ts';

export interface RemoteMember<K, V> {
  /**
   * The member ID, as built by `formatStreamMember`. The consumer rejoins with the same ID if the group
   * removes it.
   */
  readonly memberId: string;
  /**
   * How many jobs the remote worker can take. Call `ShareConsumer.demandChanged` when that number may have
   * risen.
   */
  readonly demand: JobDemand;
  /**
   * Called when the worker has reconnected and a newer member has taken over its locks. The call comes before
   * any job fails for that reason.
   */
  readonly onFenced: () => void;
  /** Called when a job's result cannot be stored yet because the cluster is at a limit. */
  readonly onBlocked: (record: ConsumerRecord<K, V>) => void;
  /** Whether the worker relies on `HOLD_PART`. */
  readonly holdsJobs: boolean;
  readonly resume: MemberResume<K, V> | undefined;
}

export interface MemberResume<K, V> {
  readonly formerMemberId: string;
  /** Called at least once when the earlier members hold no more locks in any partition. */
  readonly onTakenOver: () => void;
  readonly records: readonly ResumedRecord[];
  /** Builds a placeholder record for a resumed job, because the real record is not fetched again. */
  readonly toRecord: (record: ResumedRecord) => ConsumerRecord<K, V>;
  /**
   * Called for each resumed record whose lock was transferred. `onEnded` is called for each of the remaining
   * records. Neither is called if the consumer closes first.
   */
  readonly onKept: (record: ResumedRecord, job: ShareRecord<K, V>) => void;
  readonly onEnded: (record: ResumedRecord) => void;
}
