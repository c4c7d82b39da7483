// RegisterBroker. Each broker incarnation gets its own epoch and loses the leaderships of its predecessor.
// The leader epoch, and with it all followers and clients, has then advanced before the new incarnation leads
// again (KIP-841, KIP-903). After an unclean shutdown, unsynced records may be lost, so the broker leaves the
// ISR and ELR of partitions where they counted as stored (KIP-966). With flush.policy=ack, no acknowledged
// records are lost, and a broker with its previous disk keeps its place. Otherwise, a power failure of the
// whole cluster would leave no replica that may lead.

import { flag, listOf, text, uuid, type FieldsOf } from '@tidemark/codec';
import { failure, isTopicId, type BrokerEpoch, type BrokerId, type Failure } from '@tidemark/core';
import { settingOf } from '../brokers/broker-settings.ts';
import { endpoint, int32, int64, enumOf } from '../field-codecs.ts';
import type { OptionalFields } from '../frame.ts';
import type { BrokerImage, MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { reconcilePartitions, type BrokerDataLoss } from '../partitions/partition-reconciliation.ts';
import { originalReplicas, targetReplicas } from '../image/partition-image.ts';
import { brokerFlushPolicy } from '../partitions/topic-rules.ts';
import { defineCommand, commandResult, type CommandContext } from './command.ts';

const fields = {
  clusterId: text,
  brokerId: int32<BrokerId>(),
  /** A UUID that the process generates at startup. Repeating the command with the same id has no effect. */
  incarnationId: uuid<string>(),
  endpoints: listOf(endpoint),
  /** Empty if no rack is configured. */
  rack: text,
  /** A UUID of the broker's log directory. */
  directoryId: text,
  /**
   * The broker epoch from the clean shutdown marker; -1 without one. If it differs from the registered epoch,
   * the broker may have lost unsynced records. It then leaves the ISR and ELR of partitions where such
   * records counted as stored.
   */
  previousBrokerEpoch: int64<BrokerEpoch | -1>(-1),
  /** `flush.policy` from the broker's config file. Applies if no dynamic value is set. */
  flushPolicy: enumOf('ack', 'os'),
};
const optional = {
  /** `host.id`, if it is set. */
  hostId: text,
  /** See `BrokerImage`. */
  stateCapacityBytes: int64(),
  /**
   * The journal was missing or damaged, so the broker may lack acknowledged records with any flush.policy.
   */
  hasLostJournal: flag,
};
type Registration = FieldsOf<typeof fields> & OptionalFields<typeof optional>;
export type RegisterBrokerCommand = Registration & { readonly type: 'registerBroker' };

/**
 * Registers a broker after its start. It stays fenced until a heartbeat shows that it has applied its own
 * registration. Fails with DUPLICATE_BROKER_REGISTRATION while another incarnation is alive, and with
 * INVALID_REQUEST if a new `host.id` would put two replicas of a partition on one host.
 */
export const registerBroker = defineCommand({
  type: 'registerBroker',
  code: 2,
  fields,
  optional,
  fieldFormats: { hasLostJournal: 'journal' },
  response: { brokerEpoch: int64<BrokerEpoch>() },
  handle: (registration, context) => {
    const { brokerId, incarnationId, directoryId, endpoints, rack, hostId, previousBrokerEpoch } =
      registration;
    const { stateCapacityBytes } = registration;
    const { image, nextOffset, config } = context;
    const before = image.broker(brokerId);
    const error = rejectRegistration(registration, before, context) ?? checkHost(registration, image);
    if (error !== undefined) return error;
    if (before?.incarnationId === incarnationId) return commandResult({ brokerEpoch: before.epoch });
    const brokerEpoch = nextOffset as number as BrokerEpoch;
    const awaitsReplicas = before === undefined ? image.partitionCount > 0 : before.awaitsReplicas === true;
    const record: MetadataRecord = {
      type: 'registerBroker',
      brokerId,
      brokerEpoch,
      incarnationId,
      endpoints,
      rack,
      fenced: true,
      directoryId,
      ...(hostId === undefined ? {} : { hostId }),
      ...(stateCapacityBytes === undefined ? {} : { stateCapacityBytes }),
      ...(before?.impairments && { impairments: before.impairments }),
      ...(awaitsReplicas && { awaitsReplicas }),
      ...(before?.settings && { settings: before.settings }),
    };
    const isUnclean =
      before !== undefined && (previousBrokerEpoch !== before.epoch || registration.hasLostJournal === true);
    const changes = reconcilePartitions(image, config, {
      brokerId,
      isActive: false,
      ...(isUnclean ? { lost: lostBy(before, registration, context) } : {}),
    });
    return commandResult({ brokerEpoch }, [record, ...changes]);
  },
});

function checkHost({ brokerId, hostId }: Registration, image: MetadataImage): Failure | undefined {
  if (hostId === undefined || hostId === image.broker(brokerId)?.hostId) return undefined;
  for (const { name, partitions } of image.topics()) {
    for (const partition of partitions) {
      // A reassignment may move a replica within a host, and may still be canceled.
      const other = [originalReplicas(partition), targetReplicas(partition)]
        .flatMap((replicas) => (replicas.includes(brokerId) ? replicas : []))
        .find((id) => image.broker(id)?.hostId === hostId);
      if (other === undefined) continue;
      return failure(
        'INVALID_REQUEST',
        `Broker ${brokerId} cannot have host.id ${hostId}, because broker ${other} has it and both have a replica of ${name}-${partition.partition}. Start it with its previous host.id, and move such replicas first.`,
      );
    }
  }
  return undefined;
}

function lostBy(
  before: BrokerImage,
  { brokerId, directoryId, flushPolicy, hasLostJournal }: Registration,
  { image, sessions }: CommandContext,
): BrokerDataLoss {
  if (before.directoryId !== directoryId) return { brokerId, from: before.directoryId, to: directoryId };
  if (hasLostJournal === true) return { hasLostJournal };
  // The records were written by the previous incarnation, which may have had another policy.
  const hasNotSynced = settingOf(image, brokerId, sessions.settings.of(before), 'flush.policy') === 'os';
  return { flushPolicy: brokerFlushPolicy(image, brokerId) ?? (hasNotSynced ? 'os' : flushPolicy) };
}

function rejectRegistration(
  registration: Registration,
  before: BrokerImage | undefined,
  context: CommandContext,
): Failure | undefined {
  const { clusterId, brokerId, incarnationId, directoryId } = registration;
  const { image, nowMs, sessions } = context;
  if (clusterId !== image.clusterId) {
    return failure(
      'INCONSISTENT_CLUSTER_ID',
      `Broker ${brokerId} belongs to cluster ${clusterId}, but this is ${image.clusterId || 'a cluster without an ID'}.`,
    );
  }
  const noUuid = [incarnationId, directoryId].find((id) => !isTopicId(id));
  if (noUuid !== undefined) return failure('INVALID_REQUEST', `${JSON.stringify(noUuid)} is not a UUID.`);
  if (before === undefined || before.incarnationId === incarnationId) return undefined;
  // A fenced broker serves no clients, and a broker in controlled shutdown is about to stop.
  if (!image.isActive(brokerId) || !sessions.isAlive(brokerId, nowMs)) return undefined;
  if (hasTakenOver(registration, before, context)) return undefined;
  return failure(
    'DUPLICATE_BROKER_REGISTRATION',
    `Another process with node.id ${brokerId} is active. Use a different node.id, or stop the other process and wait until its session expires.`,
  );
}

/** A broker has missed a heartbeat after this many intervals. */
const SILENT_INTERVALS = 2;

/**
 * A process that restarts quickly accepts connections and responds to probes at the addresses of its
 * predecessor, so nothing else shows that the predecessor has ended. The addresses alone do not prove it,
 * because a copy of the configuration on another machine has the same ones.
 */
function hasTakenOver(
  { endpoints }: Registration,
  before: BrokerImage,
  { sessions, nowMs, config }: CommandContext,
): boolean {
  const hasSameAddresses =
    before.endpoints.length > 0 &&
    before.endpoints.every((old) =>
      endpoints.some(({ host, port }) => host === old.host && port === old.port),
    );
  const limitMs = SILENT_INTERVALS * config.get('broker.heartbeat.interval.ms');
  return hasSameAddresses && sessions.silentMs(before.id, nowMs) >= limitMs;
}
