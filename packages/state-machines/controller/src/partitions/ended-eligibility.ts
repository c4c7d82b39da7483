// Eligible replicas have all committed records only because nothing is committed below min.insync.replicas.
// If that is lowered to the current ISR size, the guarantee ends with the same records that lower it
// (KIP-966).

import { safestDefaults } from '../brokers/safest-defaults.ts';
import type { CommandContext } from '../commands/command.ts';
import { applyRecords } from '../image/image-builder.ts';
import { establishedReplicaCount } from '../image/partition-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { changePartition } from './partition-change.ts';
import { topicsOf } from './partition-reconciliation.ts';
import { TopicRules } from './topic-rules.ts';

const MIN_IN_SYNC = 'min.insync.replicas';

/** Returns the records that must follow `records`, which are those of one command. */
export function endedEligibility(
  records: readonly MetadataRecord[],
  { image, config, nextOffset }: CommandContext,
): readonly MetadataRecord[] {
  if (image.index.withElr.size === 0 || records.length === 0) return [];
  const changesSettings = records.some(
    (record) =>
      ('name' in record && record.name === MIN_IN_SYNC) ||
      (record.type === 'brokerChange' && record.settings !== undefined),
  );
  // While brokers disagree, the minimum also falls when the strictest one loses its last replica.
  const isDisputed = () =>
    safestDefaults(image).some(({ name, overruled }) => name === MIN_IN_SYNC && overruled.length > 0);
  if (!changesSettings && !isDisputed()) return [];
  const after = applyRecords(image, records, nextOffset);
  const rules = new TopicRules(config, after, (id) => after.isActive(id));
  return [...topicsOf(after, after.index.withElr)].flatMap((topic) =>
    topic.partitions
      .filter(({ elr, isr, replicas, addingReplicas }) => {
        const required = rules.of(topic).minInSync(establishedReplicaCount({ replicas, addingReplicas }));
        return elr.length > 0 && isr.length >= required;
      })
      .flatMap((partition) => changePartition(topic.id, partition, {}, rules.of(topic)) ?? []),
  );
}
