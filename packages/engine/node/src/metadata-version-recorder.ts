// Keeps the level of `metadata.version` in `meta.properties` up to date. A version that does not support the
// level then rejects the directory before it reads or repairs anything, instead of taking newer files for
// damaged ones.

import { DiskError, METADATA_VERSION, METADATA_VERSION_LEVEL } from '@tidemark/core';
import type { MetadataNode } from '@tidemark/quorum';
import { writeMetaProperties, type MetaProperties } from './meta-properties.ts';
import type { NodePorts } from './node-ports.ts';

export class MetadataVersionRecorder {
  readonly #ports: NodePorts;
  readonly #unsubscribe: () => void;
  readonly #onStored: (level: number) => void;
  #stored: MetaProperties;
  #level = 0;
  #writing: Promise<void> | undefined;

  /** `onStored` is called with each level that is durable in the file, first with the present one. */
  constructor(
    ports: NodePorts,
    identity: MetaProperties,
    metadata: Pick<MetadataNode, 'image' | 'onImage'>,
    onStored: (level: number) => void,
  ) {
    this.#ports = ports;
    this.#stored = identity;
    this.#onStored = onStored;
    onStored(identity.metadataVersion);
    this.#unsubscribe = metadata.onImage((image) => this.#follow(image.metadataVersion));
    this.#follow(metadata.image.metadataVersion);
  }

  /** Resolves when no write is in progress. */
  async close(): Promise<void> {
    this.#unsubscribe();
    await this.#writing;
  }

  #follow(level: number): void {
    if (level > this.#level) {
      this.#level = level;
      this.#ports.log.info(
        { metadataVersion: level, highestLevel: METADATA_VERSION_LEVEL },
        level < METADATA_VERSION_LEVEL
          ? `${METADATA_VERSION} is below the highest level of this node: when all nodes are upgraded, run \`tidemark cluster upgrade\``
          : `${METADATA_VERSION} is at the highest level of this node`,
      );
    }
    if (level <= this.#stored.metadataVersion) return;
    this.#writing ??= this.#store().finally(() => (this.#writing = undefined));
  }

  async #store(): Promise<void> {
    const { disk, failure } = this.#ports;
    try {
      while (this.#stored.metadataVersion < this.#level) {
        const raised = { ...this.#stored, metadataVersion: this.#level };
        await writeMetaProperties(disk, raised);
        this.#stored = raised;
        this.#onStored(raised.metadataVersion);
      }
    } catch (cause) {
      // A full disk is not fatal here, because the write is retried at the next metadata change.
      if (cause instanceof DiskError && cause.code === 'ENOSPC') return;
      this.#unsubscribe();
      failure.raise(cause, 'the log directory has failed and cannot be written; the process exits');
    }
  }
}
