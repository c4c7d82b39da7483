// The text under which a dynamic setting is stored. A node ignores a stored value that it cannot parse and uses the default instead, which
// could delete records or weaken durability. So values are stored in a form that every node of the cluster can read.

import { plainConfigText, specOf, type ConfigKeys } from '@tidemark/config';
import type { MetadataImage } from './metadata-image.ts';

/** Invalid text is returned as it is, for the validation to reject. */
export function storedConfigText(
  image: MetadataImage,
  table: ConfigKeys,
  name: string,
  value: string,
): string {
  const text = plainConfigText(specOf(table, name), value);
  if (image.allows('kafkaConfigRanges')) return text;
  if (['retention.bytes', 'log.retention.bytes'].includes(name) && /^-0*[1-9]\d{0,18}$/.test(text))
    return '-1';
  if (['flush.ms', 'log.flush.interval.ms'].includes(name) && /^[+-]?0+$/.test(text)) return '1';
  return text;
}
