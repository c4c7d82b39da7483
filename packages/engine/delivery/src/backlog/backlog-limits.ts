// Enforces the backlog limits of share groups in the partitions that this broker leads.
//
// Contract: a limit covers the topics that the group is bound to, and topics that name it in
// `share.retention.groups`. Only the latter reject records, so a user who may only read a topic cannot stop
// its producers. Create it after `SharePartitions.follow`, before the partitions are opened.

import type { MetadataImage } from '@tidemark/controller';
import { DeadlineTimer, failure, type TopicId } from '@tidemark/core';
import { isExhausted } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import {
  brokerCalls,
  type BacklogAdmission,
  type BacklogRejection,
  type BrokerCalls,
  type CallContext,
  type LeadershipListener,
  type LeadingReplica,
  type Partition,
  type PartitionBatches,
  type ReplicaManager,
} from '@tidemark/replica';
import type { ShareGroupSettings } from '../share-partition/share-settings.ts';
import { backlogReportCodec, type BacklogReport } from './backlog-report.ts';
import { certainlyFits, findExcess } from './excess-records.ts';
import { GroupBacklog } from './group-backlog.ts';
import { findLimitedGroups, mayAffectLimits, type LimitedGroup } from './limited-groups.ts';
import { countingRules, PartitionBacklog, type PartitionBacklogOptions } from './partition-backlog.ts';
import { QueueDeadlocks } from './queue-deadlocks.ts';

export interface BacklogLimitsOptions
  extends
    CallContext,
    Pick<
      PartitionBacklogOptions,
      'codecs' | 'onError' | 'onFatal' | 'sharePartitions' | 'states' | 'subscribe'
    > {
  readonly replicas: Pick<ReplicaManager, 'followLeaderships' | 'routes'>;
  readonly settings: (groupId: string) => ShareGroupSettings;
}

const EXCHANGE_TIMEOUT_MS = 500;
/**
 * Delay before a configuration problem is logged. A new binding is created shortly before its entry in
 * `share.retention.groups`, and that temporary mismatch should not be logged.
 */
const LOG_DELAY_MS = 5_000;

export class BacklogLimits implements BacklogAdmission, LeadershipListener {
  readonly #options: BacklogLimitsOptions;
  readonly #calls: BrokerCalls<BacklogReport, BacklogReport>;
  readonly #deadlocks: QueueDeadlocks;
  readonly #unfollow: () => void;
  readonly #led = new Map<Partition, LeadingReplica>();
  /**
   * All groups with a backlog limit, keyed by group ID. `#groupsOfTopics` indexes the same groups by topic.
   */
  #limited: ReadonlyMap<string, LimitedGroup> = new Map();
  readonly #groupsOfTopics = new Map<TopicId, string[]>();
  /** Map from group ID to its backlog, for the limited groups that consume a partition led by this broker. */
  readonly #backlogs = new Map<string, GroupBacklog>();
  /** The IDs of groups with a configuration problem that has not been logged yet. */
  readonly #unlogged = new Set<string>();
  readonly #logTimer: DeadlineTimer;
  #sequence = 0;

  constructor(options: BacklogLimitsOptions) {
    this.#options = options;
    this.#deadlocks = new QueueDeadlocks(options);
    this.#logTimer = new DeadlineTimer(options.clock, () => this.#logProblems());
    this.#calls = brokerCalls(options, {
      kind: requestKinds.backlogReports,
      timeoutMs: EXCHANGE_TIMEOUT_MS,
      request: backlogReportCodec,
      response: () => backlogReportCodec,
      handle: (report) => {
        const backlog = this.#backlogs.get(report.groupId);
        backlog?.receive(report);
        return Promise.resolve(backlog?.report() ?? { ...report, partitions: [] });
      },
    });
    this.#applyLimits();
    this.#unfollow = options.replicas.followLeaderships(this);
  }

  /** Map from group ID to its backlog figures, for metrics. */
  get backlogs(): ReadonlyMap<string, Pick<GroupBacklog, 'limit' | 'localSize' | 'overflowCount'>> {
    return this.#backlogs;
  }

  check(
    partition: Partition,
    sent: PartitionBatches,
    canSplit: boolean,
    dropped?: readonly number[],
    sourceQueue?: string,
  ): BacklogRejection | undefined {
    const groupIds = this.#groupsOfTopics.get(partition.topicId);
    if (groupIds === undefined) return undefined;
    // Never reject the retry of batches that are already in the log, because the producer would conclude that
    // they were not stored.
    if (sent.batches.every((batch) => partition.log.producers.isDuplicate(batch))) return undefined;
    const { isTransactional, producerId } = sent.batches[0]!;
    for (const groupId of groupIds) {
      const group = this.#backlogs.get(groupId);
      const backlog = group?.led.get(partition);
      if (group === undefined || backlog?.rejectsExcess !== true) continue;
      if (!partition.settings.retentionGroups.includes(groupId)) continue;
      const allowance = group.allowance(partition, isTransactional ? producerId : undefined);
      if (canSplit ? certainlyFits(sent, allowance) : !isExhausted(allowance)) continue;
      const excess = findExcess(sent, allowance, {
        codecs: this.#options.codecs,
        dropped,
        selection: backlog.selection(),
      });
      if (excess === undefined) continue;
      if (sourceQueue !== undefined && !this.#deadlocks.mayWait({ source: sourceQueue, target: groupId }))
        continue;
      if (canSplit && excess.firstIndex > 0)
        return { ...group.rejection(partition), fittingRecords: excess.firstIndex };
      group.overflowCount += excess.count;
      return group.rejection(partition);
    }
    return undefined;
  }

  began(partition: Partition, leading: LeadingReplica): void {
    const former = this.#led.get(partition);
    if (former !== undefined) this.ended(partition, former);
    this.#led.set(partition, leading);
    this.#startCounting(partition);
  }

  ended(partition: Partition, leading: LeadingReplica): void {
    if (this.#led.get(partition) !== leading) return;
    this.#led.delete(partition);
    for (const groupId of this.#groupsOfTopics.get(partition.topicId) ?? [])
      this.#stopCounting(groupId, partition);
  }

  imageChanged(previous: MetadataImage): void {
    const { image, settings } = this.#options;
    const isLimited = (groupId: string): boolean =>
      this.#limited.has(groupId) || settings(groupId).backlogLimit !== undefined;
    if (mayAffectLimits(image(), previous, isLimited)) this.#applyLimits();
  }

  #applyLimits(): void {
    const before = this.#limited;
    this.#updateLimitedGroups();
    for (const [groupId, backlog] of this.#backlogs) {
      const group = this.#limited.get(groupId);
      const isSame =
        group !== undefined && countingRules(group.settings) === countingRules(before.get(groupId)!.settings);
      if (isSame) backlog.configure(group.settings.backlogLimit!, group.topics);
      for (const partition of backlog.led.keys()) {
        const isCovered = this.#groupsOfTopics.get(partition.topicId)?.includes(groupId) === true;
        if (!isSame || !isCovered) this.#stopCounting(groupId, partition);
      }
    }
    if (this.#limited.size > 0) for (const partition of this.#led.keys()) this.#startCounting(partition);
  }

  close(): void {
    this.#unfollow();
    this.#logTimer.cancel();
    this.#led.clear();
    for (const backlog of this.#backlogs.values()) backlog.close();
    this.#backlogs.clear();
  }

  #updateLimitedGroups(): void {
    const { image, settings, clock } = this.#options;
    const limited = findLimitedGroups(image(), settings);
    this.#groupsOfTopics.clear();
    for (const [groupId, { topics, problem }] of limited) {
      for (const { id } of topics) {
        if (this.#groupsOfTopics.get(id)?.push(groupId) === undefined)
          this.#groupsOfTopics.set(id, [groupId]);
      }
      if (problem === undefined || problem === this.#limited.get(groupId)?.problem) continue;
      this.#unlogged.add(groupId);
      this.#logTimer.setAt(clock.monotonicMs() + LOG_DELAY_MS);
    }
    this.#limited = limited;
  }

  #logProblems(): void {
    for (const groupId of this.#unlogged) {
      const problem = this.#limited.get(groupId)?.problem;
      if (problem !== undefined)
        this.#options.onError(failure('INVALID_CONFIG', problem), `limiting the backlog of group ${groupId}`);
    }
    this.#unlogged.clear();
  }

  #startCounting(partition: Partition): void {
    for (const groupId of this.#groupsOfTopics.get(partition.topicId) ?? []) {
      const group = this.#backlogs.get(groupId) ?? this.#createBacklog(groupId);
      if (group.led.has(partition)) continue;
      const { settings } = this.#limited.get(groupId)!;
      group.add(
        partition,
        new PartitionBacklog({
          ...this.#options,
          groupId,
          partition,
          settings,
          limit: () => group.limit,
          onAppended: (added) => group.appended(added),
        }),
      );
    }
  }

  #stopCounting(groupId: string, partition: Partition): void {
    const group = this.#backlogs.get(groupId);
    group?.remove(partition);
    if (group?.led.size !== 0) return;
    group.close();
    this.#backlogs.delete(groupId);
  }

  #createBacklog(groupId: string): GroupBacklog {
    const { settings, topics } = this.#limited.get(groupId)!;
    const options = {
      ...this.#options,
      groupId,
      exchange: this.#calls.call,
      nextSequence: () => ++this.#sequence,
    };
    const group = new GroupBacklog(options, settings.backlogLimit!);
    group.configure(group.limit, topics);
    this.#backlogs.set(groupId, group);
    return group;
  }
}
