// The bindings of groups and queues to topics.

import { bindingsIn, listBindings, type BindingSet } from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';

const KINDS = ['pattern', 'key', 'selector', 'fanout'] as const;

const binding = z.object({
  groupId: nameInput,
  topic: nameInput,
  kind: z.enum(KINDS),
  expression: z.string().max(32_767).describe('Empty for fanout.'),
});

const bindingRow = binding.extend({
  kind: z
    .enum([...KINDS, 'none'])
    .describe('none: the last binding was removed, so the group gets no new records of the topic.'),
  isLast: z.boolean().describe('The group has no other binding to the topic.'),
});

function rowsOf({
  group: groupId,
  topic,
  patterns = [],
  keys = [],
  selectors = [],
  fanout,
}: BindingSet): z.input<typeof bindingRow>[] {
  const expressions = {
    pattern: patterns,
    key: keys,
    selector: selectors,
    fanout: fanout === true ? [''] : [],
  };
  const all = KINDS.flatMap((kind) => expressions[kind].map((expression) => ({ kind, expression })));
  if (all.length === 0) return [{ groupId, topic, kind: 'none', expression: '', isLast: true }];
  return all.map((each) => ({ groupId, topic, ...each, isLast: all.length === 1 }));
}

const setOf = ({ groupId, topic, kind, expression }: z.output<typeof binding>): BindingSet => ({
  group: groupId,
  topic,
  patterns: kind === 'pattern' ? [expression] : [],
  keys: kind === 'key' ? [expression] : [],
  selectors: kind === 'selector' ? [expression] : [],
  fanout: kind === 'fanout',
});

export const bindingEndpoints = {
  bindings: query({
    summary: 'Lists all bindings, or those of a group or topic.',
    input: z.object({ groupId: nameInput.optional(), topic: nameInput.optional(), ...pagingInput }),
    output: z.object(pageOutput(bindingRow)),
    async handle({ groupId = '', topic = '', ...paging }, { admin }) {
      const sets = await listBindings(admin, { groupId, topic });
      return pageOf(sets.flatMap(rowsOf), paging, (row) => `${row.groupId} ${row.topic} ${row.expression}`);
    },
  }),
  'bindings/add': action({
    summary: 'Routes the matching records of a topic to a group or queue, from now on.',
    input: binding,
    output: z.object({
      isChanged: z.boolean(),
    }),
    audit: (input) => input,
    handle: async (input, { admin }) => ({
      isChanged: await admin.groups.bind(input.groupId, input.topic, bindingsIn(setOf(input))),
    }),
  }),
  'bindings/remove': action({
    summary: 'Removes a binding. Records that have matched before are still delivered.',
    input: binding,
    output: z.object({ isChanged: z.boolean() }),
    audit: (input) => input,
    handle: async (input, { admin }) => ({
      isChanged: await admin.groups.unbind(input.groupId, input.topic, bindingsIn(setOf(input))),
    }),
  }),
};
