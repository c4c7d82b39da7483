// Records about queues. The commands that write them also create and delete their topics.

import { text } from '@tidemark/codec';
import { queueFields, queueTable } from '../queues/queue-table.ts';
import { defineRecord } from './record.ts';

export const queue = defineRecord({
  type: 'queue',
  code: 91,
  key: { name: text },
  fields: queueFields,
  apply: ({ parts }, { name, id, settings, history }) =>
    queueTable.put(parts, { name, id, settings, history }),
  stored: (now, before) => queueTable.changes(now, before).map(([{ name }, after]) => [{ name }, after]),
});

export const removeQueue = defineRecord({
  type: 'removeQueue',
  code: 92,
  key: { name: text },
  fields: {},
  apply: ({ parts }, { name }) => queueTable.delete(parts, name),
});
