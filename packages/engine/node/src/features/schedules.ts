// Scheduled and recurring records: they wait in `__schedules` until they are due.

import type { BrokerConfig } from '@tidemark/config';
import {
  InternalTopic,
  ScheduleCoordinator,
  ScheduleForwarder,
  ScheduleClient,
  schedulesTopicSettings,
  type CoordinatorLimits,
  type ScheduleCoordinatorOptions,
} from '@tidemark/coordinators';
import { coordinatorContext, type Feature, type FeatureContext } from './feature.ts';

export interface ScheduleServices {
  /** The scheduled records of the cluster. */
  readonly schedules: ScheduleClient;
  /** The scheduled records that this broker coordinates. */
  readonly scheduleCoordinator: ScheduleCoordinator;
  readonly scheduleForwarder: ScheduleForwarder;
}

export type ScheduleFeatureSettings = Pick<
  ScheduleCoordinatorOptions,
  'commitTimeout' | 'limits' | 'settings'
> & {
  /** How many scheduled records can wait for one partition. */
  readonly maxWaitingRecords: number;
};

/** At this limit, the records take up to 720 MB, half of the largest default of `state.max.bytes`. */
const MAX_WAITING_RECORDS = 10_000_000;
/** One authenticated user leaves half of a partition's limit to the others. */
const MAX_OWNED_RECORDS = MAX_WAITING_RECORDS / 2;
/** In each partition of `__schedules`, one user can own as many recurring records as ten partitions allow. */
const MAX_RECURRING_PER_USER = 10_000;

export function scheduleFeatureSettings(
  config: BrokerConfig,
  limits: CoordinatorLimits,
): ScheduleFeatureSettings {
  const commitTimeout = 'offsets.commit.timeout.ms';
  return {
    settings: {
      aheadMs: 20,
      maxDeliveryBytes: 256 * 1024,
      maxDeliveryRecords: 1_000,
      maxRecurringPerUser: MAX_RECURRING_PER_USER,
    },
    maxWaitingRecords: MAX_WAITING_RECORDS,
    limits,
    commitTimeout: { ms: config.get(commitTimeout), setting: commitTimeout },
  };
}

export function openSchedules(
  context: FeatureContext,
  { maxWaitingRecords, ...settings }: ScheduleFeatureSettings,
): Feature<ScheduleServices> {
  const { calls, clock, codecs, config, internalProducer, log, onError, producerIds, replicas } = context;
  const onFatal = context.fatalIn('the delivery of scheduled records');
  const scheduleCoordinator = new ScheduleCoordinator({
    ...settings,
    ...coordinatorContext(context),
    producer: internalProducer,
    onFatal,
    newProducerId: () => producerIds.nextInternal(),
    onPaused: ({ error, message: reason }, message) => log.warn({ error, reason }, message),
  });
  scheduleCoordinator.follow(replicas);
  const topic = new InternalTopic(context, schedulesTopicSettings(config));
  const schedules = new ScheduleClient({
    ...calls,
    coordinator: scheduleCoordinator,
    ensureTopic: async (timeoutMs) => {
      const created = await topic.ensure(timeoutMs);
      return 'error' in created && topic.isRejected ? { ...created, error: 'POLICY_VIOLATION' } : created;
    },
  });
  const scheduleForwarder = new ScheduleForwarder({
    clock,
    codecs,
    maxWaitingRecords,
    maxOwnedRecords: MAX_OWNED_RECORDS,
    schedules,
    checkRoom: (destination, count) => scheduleCoordinator.checkRoom(destination, count),
    onForwarded: ({ topicId }, count) => replicas.unroutable.count(topicId, 'forwarded', count),
    onError,
    onFatal,
  });
  replicas.followLeaderships(scheduleForwarder);
  replicas.floors.add(scheduleForwarder);
  return {
    services: { schedules, scheduleCoordinator, scheduleForwarder },
    close: async () => {
      schedules.close();
      scheduleForwarder.close();
      await scheduleCoordinator.close();
    },
  };
}
