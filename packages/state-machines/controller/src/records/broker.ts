// Records about brokers and their dynamic configs.

import { constant, flag, listOf, nullable, text, uuid } from '@tidemark/codec';
import type { BrokerEpoch, BrokerId } from '@tidemark/core';
import { endpoint, int64, sortedInt32, textMap } from '../field-codecs.ts';
import type { ImageDraft } from '../image/image-draft.ts';
import { impairmentList } from '../image/impairment.ts';
import { changedValues, defineRecord } from './record.ts';

const key = { brokerId: sortedInt32<BrokerId>() };

/** Registers a new incarnation of a broker, which replaces the previous one. */
export const registerBroker = defineRecord({
  type: 'registerBroker',
  code: 4,
  key,
  fields: {
    /** The offset of this record. Unique for each incarnation and always increasing. */
    brokerEpoch: int64<BrokerEpoch>(),
    /** A UUID that the process generates at startup, in the text form of a topic id. */
    incarnationId: uuid<string>(),
    endpoints: listOf(endpoint),
    /** Empty if the broker has no rack. */
    rack: text,
    fenced: flag,
    /** A UUID of the broker's log directory. */
    directoryId: text,
  },
  optional: {
    /** Only in stored images of a broker in controlled shutdown; see `BrokerImage`. */
    controlledShutdownOffset: int64(),
    hostId: text,
    stateCapacityBytes: int64(),
    impairments: impairmentList,
    awaitsReplicas: flag,
    settings: textMap,
  },
  fieldFormats: { settings: 'brokerFitness' },
  apply: (draft: ImageDraft, { type: _, brokerId, brokerEpoch, controlledShutdownOffset, ...rest }) => {
    const inControlledShutdown = controlledShutdownOffset !== undefined;
    const shutdown = { inControlledShutdown, controlledShutdownOffset: controlledShutdownOffset ?? -1 };
    draft.putBroker({ id: brokerId, epoch: brokerEpoch, ...rest, ...shutdown });
  },
  stored: (now, before) =>
    changedValues(now.brokers, before.brokers).map(([brokerId, broker]) => {
      if (broker === undefined) return [{ brokerId }, undefined];
      const { epoch, inControlledShutdown, controlledShutdownOffset, ...rest } = broker;
      const shutdown = inControlledShutdown ? { controlledShutdownOffset } : {};
      return [{ brokerId }, { brokerEpoch: epoch, ...rest, ...shutdown }];
    }),
});

/** Undefined fields stay unchanged. A controlled shutdown lasts until the next incarnation registers. */
export const brokerChange = defineRecord({
  type: 'brokerChange',
  code: 16,
  key,
  fields: { brokerEpoch: int64<BrokerEpoch>() },
  optional: {
    fenced: flag,
    inControlledShutdown: constant(true),
    impairments: impairmentList,
    awaitsReplicas: flag,
    settings: textMap,
  },
  fieldFormats: { settings: 'brokerFitness' },
  apply: (
    draft: ImageDraft,
    { brokerId, brokerEpoch, fenced, inControlledShutdown, impairments, awaitsReplicas, settings },
    offset,
  ) => {
    const broker = draft.parts.brokers.get(brokerId);
    draft.check(broker?.epoch === brokerEpoch, 'a change to an unknown broker', { brokerId, brokerEpoch });
    const shutdown = inControlledShutdown && { inControlledShutdown, controlledShutdownOffset: offset };
    draft.putBroker({
      ...broker,
      fenced: fenced ?? broker.fenced,
      ...shutdown,
      ...(impairments && { impairments }),
      ...(awaitsReplicas !== undefined && { awaitsReplicas }),
      ...(settings && { settings }),
    });
  },
});

/** Removes the broker. No partition may have a replica on it. */
export const unregisterBroker = defineRecord({
  type: 'unregisterBroker',
  code: 17,
  key,
  fields: { brokerEpoch: int64<BrokerEpoch>() },
  apply: (draft: ImageDraft, { brokerId, brokerEpoch }) => {
    const { brokers } = draft.parts;
    draft.check(brokers.get(brokerId)?.epoch === brokerEpoch, 'the removal of an unknown broker', {
      brokerId,
    });
    draft.parts.brokers = new Map([...brokers].filter(([id]) => id !== brokerId));
  },
});

/** A null `brokerId` stands for all brokers. A null `value` removes the override. */
export const brokerConfig = defineRecord({
  type: 'brokerConfig',
  code: 5,
  key: { brokerId: nullable(sortedInt32<BrokerId>()), name: text },
  fields: { value: nullable(text) },
  apply: ({ parts }, { brokerId, name, value }) => {
    const configs = new Map(parts.brokerConfigs.get(brokerId));
    if (value === null) configs.delete(name);
    else configs.set(name, value);
    const all = new Map(parts.brokerConfigs);
    if (configs.size === 0) all.delete(brokerId);
    else all.set(brokerId, configs);
    parts.brokerConfigs = all;
  },
  stored: (now, before) =>
    changedValues(now.brokerConfigs, before.brokerConfigs).flatMap(([brokerId, configs]) =>
      changedValues(configs, before.brokerConfigs.get(brokerId)).map(
        ([name, value]) => [{ brokerId, name }, value === undefined ? undefined : { value }] as const,
      ),
    ),
});
