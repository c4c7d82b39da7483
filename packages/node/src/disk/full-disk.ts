// Handles a full disk: the broker asks the controller to fence it, so that other brokers take over its leaderships and acks=all does not
// wait for it. It returns automatically once there is room. Contract: the broker stays unfenced if a partition would lose its only possible
// leader, because its data is still readable. The disk is checked once a second while it is full, and not otherwise.

import type { MetadataImage } from '@tidemark/controller';
import type { BrokerId, Clock, Timer } from '@tidemark/core';

export interface FullDiskOptions {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  /** Whether 1 MB can be written. */
  readonly hasRoom: () => Promise<boolean>;
  /** Called when `wantsFence` may have changed. */
  readonly onChange: () => void;
  /** Called when the disk has room again. */
  readonly onRoom: () => void;
  /** Called when the disk becomes full or has room again, for the process log. */
  readonly onTold: (isFull: boolean) => void;
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

const LOOK_EVERY_MS = 1_000;

export class FullDisk {
  readonly #options: FullDiskOptions;
  #isFull = false;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: FullDiskOptions) {
    this.#options = options;
  }

  /** The disk is full and other brokers can take over all partitions that this broker leads. */
  get wantsFence(): boolean {
    const { self, image } = this.#options;
    return this.#isFull && !isNeeded(self, image());
  }

  /** Called when a write failed because the disk is full. */
  met(): void {
    if (this.#isFull || this.#isClosed) return;
    this.#isFull = true;
    const { onTold, onChange } = this.#options;
    onTold(true);
    onChange();
    this.#look();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #look(): void {
    const { clock, hasRoom, onChange, onRoom, onTold, onFatal } = this.#options;
    const look = async (): Promise<void> => {
      const isRoomy = await hasRoom();
      if (this.#isClosed) return;
      this.#isFull = !isRoomy;
      if (isRoomy) {
        onTold(false);
        onRoom();
      } else this.#look();
      onChange();
    };
    this.#timer = clock.setTimer(LOOK_EVERY_MS, () => {
      look().catch(onFatal);
    });
  }
}

/** Whether this broker leads a partition that no other active broker can lead. */
function isNeeded(self: BrokerId, image: MetadataImage): boolean {
  if (image.holdings(self).leads === 0) return false;
  const mayLead = (id: BrokerId): boolean => id !== self && image.isActive(id);
  for (const { partitions } of image.topics()) {
    if (partitions.some(({ leader, isr }) => leader === self && !isr.some(mayLead))) return true;
  }
  return false;
}
