// What a consumer with `isolation.level=read_committed` makes of a fetch response.

import { nodeCodecs } from '@tidemark/compression';
import { controlRecordType, RecordCursor } from '@tidemark/record';

interface Aborted {
  readonly producerId: number;
  readonly firstOffset: number;
}

/** The values of all records, without those of aborted transactions. */
export function committedValues(records: Uint8Array | null, aborted: readonly Aborted[]): readonly string[] {
  const cursor = new RecordCursor({ codecs: nodeCodecs(), showControlRecords: true });
  cursor.load(records ?? new Uint8Array(0));
  const pending = [...aborted].sort((one, other) => one.firstOffset - other.firstOffset);
  const dropped = new Set<number>();
  const values: string[] = [];
  while (cursor.next()) {
    while (pending[0] !== undefined && pending[0].firstOffset <= cursor.offset) {
      dropped.add(pending.shift()!.producerId);
    }
    const { isTransactional, producerId } = cursor.batch();
    if (cursor.isControl) {
      if (controlRecordType(cursor.key()) === 'abort') dropped.delete(producerId);
    } else if (!isTransactional || !dropped.has(producerId)) {
      values.push(Buffer.from(cursor.value()!).toString());
    }
  }
  if (cursor.failure !== undefined) throw new Error(cursor.failure.message);
  return values;
}
