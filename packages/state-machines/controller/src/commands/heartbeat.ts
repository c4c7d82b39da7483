// Heartbeat: a broker reports its applied metadata offset and its requested state, and receives its actual
// state. The states match Kafka's BrokerHeartbeatManager (KIP-631): fenced, unfenced, in controlled shutdown,
// and free to stop.

import { flag, type FieldsOf } from '@tidemark/codec';
import type { BrokerId, Offset } from '@tidemark/core';
import { areSameSettings } from '../brokers/broker-settings.ts';
import { fitnessChanges } from '../brokers/impairments.ts';
import { brokerIncarnation, diskSpace, int64 } from '../field-codecs.ts';
import type { OptionalFields } from '../frame.ts';
import type { BrokerImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { needsReconciliation, reconcilePartitions } from '../partitions/partition-reconciliation.ts';
import { impairmentRecord } from './alter-impairments.ts';
import { defineCommand, commandResult, type CommandContext } from './command.ts';
import { checkBrokerEpoch, fencingRecords } from './fence-broker.ts';

const fields = {
  ...brokerIncarnation,
  /** The broker is not ready and wants to become or stay fenced. */
  wantFence: flag,
  /** The broker wants to shut down. Move its leaderships to other brokers. */
  wantShutDown: flag,
  /** The broker has applied all metadata below this offset. */
  appliedOffset: int64<Offset>(),
};
const optional = {
  /** See `SessionsView.partitionStateBytes`. */
  partitionStateBytes: int64(),
  diskSpace,
};
const response = {
  fenced: flag,
  /** The broker has applied its own registration. */
  caughtUp: flag,
  inControlledShutdown: flag,
  /** The broker leads no partitions and all live brokers know it, so the process may end. */
  shouldShutDown: flag,
};
export type HeartbeatCommand = FieldsOf<typeof fields> &
  OptionalFields<typeof optional> & { readonly type: 'heartbeat' };
export type HeartbeatResponse = FieldsOf<typeof response>;

/**
 * Sent by each broker every broker.heartbeat.interval.ms. Errors: STALE_BROKER_EPOCH,
 * BROKER_ID_NOT_REGISTERED.
 */
export const heartbeat = defineCommand({
  type: 'heartbeat',
  code: 5,
  fields,
  optional,
  response,
  handle: (requested, context) => {
    const broker = checkBrokerEpoch(context.image, requested.brokerId, requested.brokerEpoch);
    if ('error' in broker) return broker;
    const caughtUp = requested.appliedOffset > broker.epoch;
    const state = nextState(broker, requested, context);
    const fitness = state.fenced ? [] : fitnessRecords(broker, context);
    return commandResult({ ...state, caughtUp }, [...fitness, ...stateRecords(broker, state, context)]);
  },
});

type State = Omit<HeartbeatResponse, 'caughtUp'>;

const FENCED: State = { fenced: true, inControlledShutdown: false, shouldShutDown: false };
const UNFENCED: State = { fenced: false, inControlledShutdown: false, shouldShutDown: false };
const LEAVING: State = { fenced: false, inControlledShutdown: true, shouldShutDown: false };
const MAY_STOP: State = { fenced: true, inControlledShutdown: false, shouldShutDown: true };

function nextState(
  broker: BrokerImage,
  { wantFence, wantShutDown, appliedOffset }: FieldsOf<typeof fields>,
  context: CommandContext,
): State {
  const { image, sessions, nowMs } = context;
  if (broker.fenced) {
    if (wantShutDown || broker.inControlledShutdown) return MAY_STOP;
    // The broker must know its own registration, so that it does not act on an outdated state. Its previous
    // partitions must be settled, and its settings must be known.
    const isReady =
      appliedOffset > broker.epoch &&
      !needsReconciliation(image, broker.id) &&
      sessions.settings.responseOf(broker) !== 'awaited' &&
      // The broker's heartbeats arrive, but others may be unable to reach it.
      sessions.isReachable(broker.id, broker.epoch, nowMs);
    return wantFence || !isReady ? FENCED : UNFENCED;
  }
  if (wantFence) return wantShutDown ? MAY_STOP : FENCED;
  if (broker.inControlledShutdown) return isReleased(broker, context) ? MAY_STOP : LEAVING;
  return wantShutDown ? LEAVING : UNFENCED;
}

/** Whether the broker has no more responsibilities, and all brokers that might still contact it know this. */
function isReleased({ id, controlledShutdownOffset }: BrokerImage, context: CommandContext): boolean {
  const { image, sessions, nowMs } = context;
  if (needsReconciliation(image, id)) return false;
  const isPresent = (other: BrokerId) => image.isActive(other) && (sessions.deadlineMs(other) ?? 0) > nowMs;
  return image
    .brokers()
    .filter((other) => other.id !== id && isPresent(other.id))
    .every((other) => (sessions.appliedOffset(other.id) ?? 0) > controlledShutdownOffset);
}

/**
 * Stores the settings that the broker has reported. The verdict on a starting broker is committed together
 * with its unfencing, so that there is no moment at which an unfit broker could be taken for a fit one.
 */
function fitnessRecords(broker: BrokerImage, context: CommandContext): readonly MetadataRecord[] {
  const { image, sessions } = context;
  const records: MetadataRecord[] = [];
  const verdict = broker.fenced
    ? fitnessChanges(context).find(({ brokerId }) => brokerId === broker.id)
    : undefined;
  if (verdict !== undefined) records.push(impairmentRecord(image, broker, verdict.impairments));
  const settings = image.allows('brokerFitness') ? sessions.settings.current(broker) : undefined;
  if (settings !== undefined && !areSameSettings(settings, broker.settings))
    records.push({ type: 'brokerChange', brokerId: broker.id, brokerEpoch: broker.epoch, settings });
  return records;
}

function stateRecords(
  broker: BrokerImage,
  { fenced, inControlledShutdown }: State,
  context: CommandContext,
): readonly MetadataRecord[] {
  if (broker.fenced !== fenced) return fencingRecords(broker, fenced, context);
  if (!inControlledShutdown || broker.inControlledShutdown) return [];
  const { id: brokerId, epoch: brokerEpoch } = broker;
  return [
    { type: 'brokerChange', brokerId, brokerEpoch, inControlledShutdown },
    ...reconcilePartitions(context.image, context.config, { brokerId, isActive: false }),
  ];
}
