// A queue in the metadata image. Contract: as long as it exists, so do its three topics, with the settings of
// `queueTopicSettings`.

import { listOf, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import { int64, textMap } from '../field-codecs.ts';
import { ImageTable } from '../image/image-table.ts';

/**
 * Who has changed an option and when, in ms since the Unix epoch by the clock of the controller; 0 for never.
 * See `queue-changes.ts`.
 */
const optionHistory = struct({
  option: text,
  /**
   * The value that the newest application code has declared for the option. The text is only compared, never
   * parsed.
   */
  declared: text,
  /** The start time of the first process that declared the value in `declared`. */
  declaredAtMs: int64<number>(),
  /** When an operator or a call has last changed the option. */
  alteredAtMs: int64<number>(),
});
export type OptionHistory = CodecValue<typeof optionHistory>;

export const queueFields = {
  /** The ID that distinguishes the queue from earlier queues with the same name. */
  id: uuid<string>(),
  /** The config overrides of the queue's share group, which store the queue's options. */
  settings: textMap,
  history: listOf(optionHistory),
};

export interface QueueImage {
  readonly name: string;
  readonly id: string;
  readonly settings: ReadonlyMap<string, string>;
  readonly history: readonly OptionHistory[];
}

export const queueTable = new ImageTable<QueueImage>('queues', ({ name }) => name);
