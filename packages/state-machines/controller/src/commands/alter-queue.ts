// AlterQueue: an operator, a manifest or a call changes options of a queue. `alterConfigs` for its group has
// the same effect, but would not notice that the queue does not exist.

import { flag, listOf, text } from '@tidemark/codec';
import { isFailure } from '@tidemark/core';
import { alteredQueue, configChange } from '../queues/queue-changes.ts';
import { queueNotFound, queueRecords } from '../queues/queue-parts.ts';
import { commandResult, defineCommand } from './command.ts';

/** Errors: RESOURCE_NOT_FOUND, INVALID_CONFIG. */
export const alterQueue = defineCommand({
  type: 'alterQueue',
  code: 92,
  fields: { name: text, changes: listOf(configChange), validateOnly: flag },
  response: {},
  growth: () => 'existing',
  handle: ({ name, changes, validateOnly }, { image, wallMs }) => {
    const before = image.queue(name);
    const queue = before === undefined ? queueNotFound(name) : alteredQueue(before, changes, wallMs);
    if (isFailure(queue)) return queue;
    return commandResult({}, queue === before || validateOnly ? [] : queueRecords(image, queue));
  },
});
