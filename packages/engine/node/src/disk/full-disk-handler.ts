// Handles a full disk: the broker asks the controller to fence it, so that other brokers take over its
// leaderships and acks=all does not wait for it. It returns automatically once there is free space. Contract:
// the broker stays unfenced if a partition would lose its only possible leader, because its data is still
// readable. The disk is checked once a second while it is full, and not otherwise.

import type { MetadataImage } from '@tidemark/controller';
import type { BrokerId, Clock, Timer } from '@tidemark/core';

export interface FullDiskHandlerOptions {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  /** Whether 1 MB can be written. */
  readonly hasSpace: () => Promise<boolean>;
  /** Called when `wantsFence` may have changed. */
  readonly onChange: () => void;
  /** Called when the disk has free space again. */
  readonly onSpaceAvailable: () => void;
  /** Called when the disk becomes full or has free space again, for the process log. */
  readonly onFullChanged: (isFull: boolean) => void;
  /** Called for an unexpected error, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

const POLL_INTERVAL_MS = 1_000;

export class FullDiskHandler {
  readonly #options: FullDiskHandlerOptions;
  #isFull = false;
  /**
   * Cached result of `isNeeded` for one metadata image. The cache avoids scanning all partitions each time
   * `wantsFence` is read.
   */
  #checked: { readonly image: MetadataImage; readonly isNeeded: boolean } | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: FullDiskHandlerOptions) {
    this.#options = options;
  }

  /** The disk is full and other brokers can take over all partitions that this broker leads. */
  get wantsFence(): boolean {
    if (!this.#isFull) return false;
    const image = this.#options.image();
    if (this.#checked?.image !== image)
      this.#checked = { image, isNeeded: isNeeded(this.#options.self, image) };
    return !this.#checked.isNeeded;
  }

  /** Called when a write failed because the disk is full. */
  onDiskFull(): void {
    if (this.#isFull || this.#isClosed) return;
    this.#isFull = true;
    const { onFullChanged, onChange } = this.#options;
    onFullChanged(true);
    onChange();
    this.#check();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #check(): void {
    const { clock, hasSpace, onChange, onSpaceAvailable, onFullChanged, onFatal } = this.#options;
    const check = async (): Promise<void> => {
      const hasFreeSpace = await hasSpace();
      if (this.#isClosed) return;
      this.#isFull = !hasFreeSpace;
      if (hasFreeSpace) {
        onFullChanged(false);
        onSpaceAvailable();
      } else this.#check();
      onChange();
    };
    this.#timer = clock.setTimer(POLL_INTERVAL_MS, () => {
      check().catch(onFatal);
    });
  }
}

/** Whether this broker leads a partition that no other active broker can lead. */
function isNeeded(self: BrokerId, image: MetadataImage): boolean {
  if (image.replicaCounts(self).leads === 0) return false;
  const mayLead = (id: BrokerId): boolean => id !== self && image.isActive(id);
  for (const { partitions } of image.topics()) {
    if (partitions.some(({ leader, isr }) => leader === self && !isr.some(mayLead))) return true;
  }
  return false;
}
