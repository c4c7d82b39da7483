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
>;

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
      maxRecurringPerUser: config.get('schedules.max.recurring.per.user'),
    },
    limits,
    commitTimeout: { ms: config.get(commitTimeout), setting: commitTimeout },
  };
}

export function openSchedules(
  context: FeatureContext,
  settings: ScheduleFeatureSettings,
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
  const maxWaitingRecords = config.get('schedules.max.records.per.partition');
  const scheduleForwarder = new ScheduleForwarder({
    clock,
    codecs,
    maxWaitingRecords,
    maxOwnedRecords: config.get('schedules.max.records.per.user'),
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
