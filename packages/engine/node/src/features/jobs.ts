// Jobs, on top of share groups and schedules: job IDs, counts and lists by state, the resending of dead letters, and flows.

import {
  DeadLetterIndexes,
  DeadLetterRetention,
  DerivedJobIds,
  Flows,
  JobIdMemory,
  JobIdRetention,
  JobIds,
  JobMetrics,
  JobQueries,
  JobResults,
  WaitingJobs,
} from '@tidemark/delivery';
import type { Feature, FeatureContext } from './feature.ts';
import type { ScheduleServices } from './schedules.ts';
import type { ShareFeatureSettings, ShareServices } from './share-groups.ts';

export interface JobServices {
  readonly jobIds: JobIds;
  readonly jobs: {
    readonly queries: JobQueries;
    readonly derivedIds: DerivedJobIds;
    readonly results: JobResults;
    readonly deadLetters: DeadLetterIndexes;
    readonly metrics: JobMetrics;
    readonly waiting: WaitingJobs;
  };
}

export function openJobs(
  context: FeatureContext,
  shares: ShareFeatureSettings,
  { eventLogs, sharePartitions, shareStates }: ShareServices,
  { schedules, scheduleForwarder }: ScheduleServices,
): Feature<JobServices> {
  const {
    calls,
    clock,
    codecs,
    config,
    internalProducer,
    metadata,
    onError,
    producerIds,
    readBarrier,
    replicas,
  } = context;
  const sources = { ...calls, codecs, replicas, sharePartitions, schedules, eventLogs };
  const jobIds = new JobIds({
    ...sources,
    forwarder: scheduleForwarder,
    states: shareStates,
    memory: new JobIdMemory(config.get('job.ids.max.bytes')),
    windowMs: (topic) => shares.settings(metadata.image, topic).deduplicationWindowMs,
    readBarrier,
    onFatal: context.fatalIn('the job IDs of a queue'),
  });
  sharePartitions.cancelledJobs = (partition) => jobIds.cancelled(partition);
  replicas.followLeaderships(jobIds);
  replicas.floors.add(new JobIdRetention({ clock, states: shareStates, jobIds }));

  const options = { ...sources, jobIds, onError, onFatal: context.fatalIn('counting or resending jobs') };
  const queries = new JobQueries(options);
  const derivedIds = new DerivedJobIds({ ...sources, queries, forwarder: scheduleForwarder });
  const results = new JobResults({ clock, codecs });
  const deadLetters = new DeadLetterIndexes({
    ...options,
    readBarrier,
    producer: internalProducer,
    newProducerId: () => producerIds.nextInternal(),
  });
  replicas.followLeaderships(deadLetters);
  replicas.floors.add(new DeadLetterRetention({ image: () => replicas.image, deadLetters }));
  const flows = new Flows({
    ...options,
    states: shareStates,
    readBarrier,
    onFatal: context.fatalIn('the flows of a queue'),
  });
  replicas.followLeaderships(flows);
  replicas.floors.add(flows);
  const metrics = new JobMetrics({ ...options, queries, deadLetters });
  const waiting = new WaitingJobs({ clock, replicas, metrics, queries });
  return {
    services: { jobIds, jobs: { queries, derivedIds, results, deadLetters, metrics, waiting } },
    close: () => {
      flows.close();
      deadLetters.close();
      jobIds.close();
    },
  };
}
