// Jobs, on top of share groups and schedules: job IDs, counts and lists by state, the resending of dead
// letters, cancellations, and flows.

import type { BrokerConfig } from '@tidemark/config';
import type { TopicId } from '@tidemark/core';
import {
  CancellationChecks,
  Cancellations,
  DeadLetterIndexes,
  DeadLetterRetention,
  DerivedJobIds,
  FlowCalls,
  FlowJobRetention,
  JobIdMemory,
  JobIdRetention,
  JobIds,
  JobMetrics,
  JobQueries,
  type JobResults,
  LedEventLogs,
  WaitingJobs,
} from '@tidemark/delivery';
import type { Feature, FeatureContext } from './feature.ts';
import type { ScheduleServices } from './schedules.ts';
import type { ShareFeatureSettings, ShareServices } from './share-groups.ts';

export interface JobServices {
  readonly jobIds: JobIds;
  readonly jobs: {
    readonly cancellations: Cancellations;
    readonly flows: FlowCalls;
    readonly ledLogs: LedEventLogs;
    readonly queries: JobQueries;
    readonly derivedIds: DerivedJobIds;
    readonly results: JobResults;
    readonly deadLetters: DeadLetterIndexes;
    readonly metrics: JobMetrics;
    readonly waiting: WaitingJobs;
  };
}

export interface JobFeatureSettings {
  /** The memory for the job IDs of the partitions that this broker leads. */
  readonly maxIdBytes: number;
}

/** Job IDs get half of the memory for stored state, so that a backlog leaves room for topics and groups. */
export function jobFeatureSettings(config: BrokerConfig): JobFeatureSettings {
  return { maxIdBytes: Math.floor(config.get('state.max.bytes') / 2) };
}

export function openJobs(
  context: FeatureContext,
  settings: JobFeatureSettings,
  shares: ShareFeatureSettings,
  { eventLogs, jobResults: results, sharePartitions, shareStates, subscribeShareGroup }: ShareServices,
  { schedules, scheduleForwarder }: ScheduleServices,
): Feature<JobServices> {
  const { calls, clock, codecs, internalProducer, metadata, onError, producerIds, readBarrier, replicas } =
    context;
  const ledLog = (logId: TopicId) => ledLogs.find(logId);
  const cancellations = new Cancellations({ ...calls, eventLogs, ledLog });
  const sources = { ...calls, codecs, replicas, sharePartitions, schedules, cancellations };
  const windowMs = (topic: string): number => shares.settings(metadata.image, topic).deduplicationWindowMs;
  const jobIds = new JobIds({
    ...sources,
    forwarder: scheduleForwarder,
    states: shareStates,
    memory: new JobIdMemory(settings.maxIdBytes),
    stateMemory: context.stateMemory,
    windowMs,
    readBarrier,
    onFatal: context.fatalIn('the job IDs of a queue'),
  });
  sharePartitions.cancelledJobs = (partition) => jobIds.cancelled(partition);
  // A new leader finds the superseded jobs when it loads the IDs, which must not wait for the next producer.
  sharePartitions.onDebouncedJob = (partition) => jobIds.load(partition);
  replicas.followLeaderships(jobIds);
  replicas.floors.add(new JobIdRetention({ clock, states: shareStates, jobIds, windowMs }));

  const options = { ...sources, jobIds, onError, onFatal: context.fatalIn('counting or resending jobs') };
  const queries = new JobQueries(options);
  const derivedIds = new DerivedJobIds({ ...sources, queries, forwarder: scheduleForwarder });
  const flows = new FlowCalls({ ...calls, eventLogs, ledLog, readBarrier });
  const deadLetters = new DeadLetterIndexes({
    ...options,
    flows,
    readBarrier,
    producer: internalProducer,
    newProducerId: () => producerIds.nextInternal(),
  });
  replicas.followLeaderships(deadLetters);
  replicas.floors.add(new DeadLetterRetention({ image: () => replicas.image, deadLetters }));
  const checks = new CancellationChecks({
    ...calls,
    replicas,
    sharePartitions,
    schedules,
    states: shareStates,
    deadLetters,
    results,
  });
  const ledLogs: LedEventLogs = new LedEventLogs({
    ...options,
    states: shareStates,
    check: (log, announcement, offset) => checks.check(log, announcement, offset),
    subscribe: subscribeShareGroup,
    sendChildren: (ended) => flows.sendChildren(ended),
    readBarrier,
    onFatal: context.fatalIn('the event log of a queue'),
  });
  replicas.followLeaderships(ledLogs);
  replicas.floors.add(ledLogs);
  replicas.floors.add(new FlowJobRetention({ ...calls, codecs, schedules, queries, deadLetters }));
  const metrics = new JobMetrics({ ...options, queries, deadLetters });
  const waiting = new WaitingJobs({ clock, replicas, metrics, queries });
  return {
    services: {
      jobIds,
      jobs: { cancellations, flows, ledLogs, queries, derivedIds, results, deadLetters, metrics, waiting },
    },
    close: () => {
      cancellations.close();
      ledLogs.close();
      deadLetters.close();
      jobIds.close();
    },
  };
}
