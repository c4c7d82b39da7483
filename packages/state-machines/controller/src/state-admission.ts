// Applies the rule for stored state (`stored-state.ts` in core) to the metadata. A command is rejected as a
// whole if its records would take a node beyond its limit. Records that add nothing to a node always pass.

import { stateCapacityBytes } from '@tidemark/config';
import { type Failure, stateFullFailure, type StateGrowth, stateLimitBytes } from '@tidemark/core';
import type { CommandContext } from './commands/command.ts';
import { applyRecords } from './image/image-builder.ts';
import { ImageSize, metadataGrowthBytes, replicaBytes } from './image/image-size.ts';
import type { MetadataRecord } from './metadata-record.ts';

export class StateAdmission {
  readonly size = new ImageSize();

  /** Returns POLICY_VIOLATION if the records do not fit. */
  check(
    records: readonly MetadataRecord[],
    growth: StateGrowth,
    { image, nextOffset, sessions, config }: CommandContext,
  ): Failure | undefined {
    if (records.length === 0) return undefined;
    const after = applyRecords(image, records, nextOffset);
    const metadataBytes = this.size.metadataBytes(image);
    const addedMetadataBytes = metadataGrowthBytes(after, image);
    const nodes = image.brokers().map(({ id, stateCapacityBytes: capacityBytes = Infinity }) => ({
      id: id as number,
      capacityBytes,
      usedBytes: metadataBytes + replicaBytes(image, id) + sessions.partitionStateBytes(id),
      addedBytes: addedMetadataBytes + replicaBytes(after, id) - replicaBytes(image, id),
    }));
    // This node may be no broker. It then keeps only the metadata, like the other controllers.
    nodes.push({
      id: config.get('node.id'),
      capacityBytes: stateCapacityBytes(config),
      usedBytes: metadataBytes,
      addedBytes: addedMetadataBytes,
    });
    const full = nodes.find(
      ({ capacityBytes, usedBytes, addedBytes }) =>
        addedBytes > 0 &&
        // A broker that has lost memory must not block the changes that repair it, such as moving its
        // replicas.
        (growth === 'new' || usedBytes <= capacityBytes || addedBytes > addedMetadataBytes) &&
        usedBytes + addedBytes > stateLimitBytes(capacityBytes, growth),
    );
    return (
      full && {
        ...stateFullFailure(full.id, full.addedBytes, full.capacityBytes, growth),
        error: 'POLICY_VIOLATION',
      }
    );
  }
}
