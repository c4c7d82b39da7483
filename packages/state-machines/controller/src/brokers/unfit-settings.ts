// The rule for the impairment `settings`: a broker is unfit if it differs from the brokers that already hold
// the data, in a way that can lose records, open access or cut off clients.
//
// Majorities do not count, or two wrong newcomers would outvote the one broker that has the data. Instead,
// the broker that has changed is the suspect. So a rolling change never turns against a running leader: each
// changed broker is unfit from its restart, when it leads nothing, until the last one has followed.

import { brokerConfigWith, type BrokerConfig } from '@tidemark/config';
import type { BrokerId } from '@tidemark/core';
import type { BrokerImage, MetadataImage } from '../image/metadata-image.ts';
import { COMPARED_SETTINGS, isCompatible, settingOf, type BrokerSettings } from './broker-settings.ts';
import type { FormerBroker, SettingsView } from './settings-reports.ts';
import {
  endpointNamed,
  isSameAddress,
  unusableListeners,
  type UnusableListener,
} from './unusable-listeners.ts';

const MAX_NAMED_BROKERS = 3;

interface SettingsEvidence {
  readonly image: MetadataImage;
  readonly sessions: { readonly settings: SettingsView; silentMs(id: BrokerId, nowMs: number): number };
  readonly nowMs: number;
  readonly config: BrokerConfig;
}

interface Judged extends Pick<BrokerImage, 'endpoints' | 'epoch' | 'fenced' | 'id'> {
  readonly hasReplicas: boolean;
  /** The broker has been away for so long that the controller replaces its replicas. */
  readonly isAbsent: boolean;
  readonly settings: BrokerSettings | undefined;
  /** Defined if the broker has just started, and has reported its settings. */
  readonly former: FormerBroker | undefined;
}

interface Differences {
  readonly settings: readonly string[];
  readonly listeners: readonly UnusableListener[];
}

export function brokersWithUnfitSettings(
  evidence: SettingsEvidence,
  stored: ReadonlyMap<BrokerId, string>,
): ReadonlyMap<BrokerId, string> {
  const { image } = evidence;
  const brokers = judgedBrokers(evidence);
  const holders = firstNonEmpty(
    brokers.filter(({ hasReplicas, isAbsent }) => hasReplicas && !isAbsent),
    brokers.filter(({ hasReplicas }) => hasReplicas),
  );
  let references: readonly Judged[] = holders.filter(({ id }) => !stored.has(id));
  const causes = new Map<BrokerId, string>();
  const judge = (broker: Judged, others: readonly Judged[], found: Differences): void => {
    if (!isEmpty(found)) causes.set(broker.id, describe(found, others));
  };

  for (const broker of references.filter(({ former }) => former !== undefined).sort(newestFirst)) {
    const others = references.filter((other) => other !== broker);
    // After a restart of all nodes below `metadata.version` 5, the first to report is not right for that
    // alone.
    if (others.some(isUnknown) && others.every((other) => isUnknown(other) || other.former)) continue;
    judge(broker, others, changesAmong(image, broker, differences(image, broker, others)));
    if (causes.has(broker.id)) references = others;
  }

  if (references.length === 0) references = mostUsual(image, firstNonEmpty(holders, brokers));
  for (const broker of brokers.filter((each) => !references.includes(each) && !causes.has(each.id))) {
    const cause = stored.get(broker.id);
    if (cause !== undefined && (isUnknown(broker) || references.every(isUnknown)))
      causes.set(broker.id, cause);
    else judge(broker, references, differences(image, broker, references));
  }
  return causes;
}

/**
 * Whether the broker has reported its settings, and could be compared with all brokers that have replicas.
 */
export const canBeAccepted = (image: MetadataImage, reports: SettingsView, broker: BrokerImage): boolean =>
  reports.current(broker) !== undefined &&
  image.brokers().every((other) => !image.hasReplicas(other.id) || reports.of(other) !== undefined);

function judgedBrokers({ image, sessions, nowMs, config }: SettingsEvidence): readonly Judged[] {
  const settings = brokerConfigWith(config, image.brokerConfigs(''), new Map());
  const delayMs = settings.get('auto.replica.repair.delay.ms');
  return image.brokers().map((broker) => ({
    id: broker.id,
    epoch: broker.epoch,
    hasReplicas: image.hasReplicas(broker.id),
    isAbsent: broker.fenced && sessions.silentMs(broker.id, nowMs) >= delayMs,
    settings: sessions.settings.of(broker),
    fenced: broker.fenced,
    endpoints: sessions.settings.endpointsOf(broker),
    former: sessions.settings.current(broker) && sessions.settings.former(broker.id),
  }));
}

/** A value is wrong if it suits none of the references. */
function differences(image: MetadataImage, broker: Judged, references: readonly Judged[]): Differences {
  const isWrong = (name: string): boolean => {
    const value = settingOf(image, broker.id, broker.settings, name);
    if (value === undefined) return false;
    let isCompared = false;
    for (const { id, settings } of references) {
      const reference = settingOf(image, id, settings, name);
      if (reference === undefined) continue;
      if (isCompatible(name, value, reference, broker.hasReplicas)) return false;
      isCompared = true;
    }
    return isCompared;
  };
  return {
    settings: [...new Set([...COMPARED_SETTINGS, ...(broker.settings?.keys() ?? [])])].filter(isWrong),
    listeners: unusableListeners(
      broker,
      references,
      image.impairments(broker.id).find(({ kind }) => kind === 'settings')?.cause ?? '',
    ),
  };
}

/** Leaves out the differences that the broker already had before its start. */
function changesAmong(
  image: MetadataImage,
  { id, settings, endpoints, former }: Judged,
  found: Differences,
): Differences {
  const hasChanged = (name: string): boolean =>
    settingOf(image, id, former!.settings, name) !== settingOf(image, id, settings, name);
  const hasMoved = ({ name }: UnusableListener): boolean =>
    former!.endpoints === undefined ||
    !isSameAddress(endpointNamed(former!.endpoints, name), endpointNamed(endpoints, name));
  return { settings: found.settings.filter(hasChanged), listeners: found.listeners.filter(hasMoved) };
}

/** If no fit broker has replicas, the reference is the oldest of the brokers that most others agree with. */
function mostUsual(image: MetadataImage, brokers: readonly Judged[]): readonly Judged[] {
  const known = brokers.filter((broker) => !isUnknown(broker)).sort((one, other) => newestFirst(other, one));
  let best: { readonly broker: Judged; readonly count: number } | undefined;
  for (const broker of known) {
    const count = known.filter((other) => isEmpty(differences(image, other, [broker]))).length;
    if (count > (best?.count ?? 0)) best = { broker, count };
    if (count === known.length) break;
  }
  return best === undefined ? [] : [best.broker];
}

/** The values are left out, because reading settings needs another permission than reading the health. */
function describe({ settings, listeners }: Differences, references: readonly Judged[]): string {
  const ids = references.slice(0, MAX_NAMED_BROKERS).map(({ id }) => id);
  const parts = [...settings, ...listeners.map(({ text }) => text)];
  return `it differs from ${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')} in ${parts.join(', ')}`;
}

const isEmpty = ({ settings, listeners }: Differences): boolean => settings.length + listeners.length === 0;
const isUnknown = ({ settings }: Judged): boolean => settings === undefined;
const newestFirst = (one: Judged, other: Judged): number => other.epoch - one.epoch;
const firstNonEmpty = <T>(first: readonly T[], second: readonly T[]): readonly T[] =>
  first.length > 0 ? first : second;
