// Namespaces with their users, limits and contents.

import type { Admin, NamespaceDescription } from '@tidemark/client/admin';
import { qualifiedName } from '@tidemark/core';
import { generatePasswords, namespaceContents, type GeneratedPassword } from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { attempt } from '../errors.ts';
import { countLimitInput, sizeLimitInput } from '../limit-input.ts';
import { errorOutput, nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';

const MAX_NAMES = 20;

const named = z.object({ name: nameInput });
const users = z.array(nameInput).max(50).default([]);
const defaults = z.record(z.string(), z.string());
const defaultChanges = z
  .record(z.string(), z.string().nullable())
  .optional()
  .describe('Null removes a default.');
const names = z.object({ count: z.int(), first: z.array(z.string()) });

const settings = named.extend({
  limits: z
    .strictObject({
      maxPartitions: countLimitInput,
      maxStorageBytes: sizeLimitInput,
      maxGroups: countLimitInput,
      maxTransactionalIds: countLimitInput,
      producerByteRate: sizeLimitInput,
      consumerByteRate: sizeLimitInput,
      maxConnections: countLimitInput,
    })
    .optional(),
  topicDefaults: defaultChanges,
  groupDefaults: defaultChanges,
  withPasswords: z.boolean().default(true).describe('Added users without a password get a random one.'),
});

const summary = named.extend({
  limits: z.record(z.string(), z.number().optional()),
  deleting: z.boolean(),
  userCount: z.int(),
  topicCount: z.int(),
  partitionCount: z.int(),
  storageBytes: z.number(),
  anonymousListeners: z.array(z.string()),
});

const generated = z.object({
  passwords: z
    .array(z.object({ user: z.string(), password: z.string() }))
    .describe('They cannot be read again.'),
  passwordError: errorOutput
    .optional()
    .describe('Why the other users have none. The change has taken effect.'),
});

const summaryOf = (namespace: NamespaceDescription) => ({
  ...namespace,
  limits: { ...namespace.limits },
  userCount: namespace.users.length,
});

async function passwordsFor(admin: Admin, added: readonly string[]) {
  const passwords: GeneratedPassword[] = [];
  const { error } = await attempt(generatePasswords(admin, added, (each) => passwords.push(each)));
  return { passwords, passwordError: error };
}

export const namespaceEndpoints = {
  namespaces: query({
    summary: 'Lists the namespaces with their usage and limits.',
    input: z.object(pagingInput),
    output: z.object(pageOutput(summary)),
    handle: async (paging, { admin }) =>
      pageOf((await admin.namespaces.list()).map(summaryOf), paging, ({ name }) => name),
  }),
  'namespaces/describe': query({
    summary: 'Describes a namespace, with one page of its users.',
    input: named.extend(pagingInput),
    output: summary.extend({
      users: z.object(pageOutput(z.string())),
      topicDefaults: defaults,
      groupDefaults: defaults,
    }),
    async handle({ name, ...paging }, { admin }) {
      const namespace = await admin.namespaces.describe(name);
      return { ...summaryOf(namespace), users: pageOf(namespace.users, paging, String) };
    },
  }),
  'namespaces/contents': query({
    summary: 'Lists the first topics, groups and transactional IDs of a namespace.',
    input: named,
    output: z.object({ topics: names, groups: names, transactionalIds: names, isComplete: z.boolean() }),
    async handle({ name }, { admin, brokerTimeoutMs: timeoutMs }) {
      const { topics, groups, transactionalIds, complete } = await namespaceContents(admin, name, {
        timeoutMs,
      });
      const cut = (all: readonly string[]) => ({
        count: all.length,
        first: all.slice(0, MAX_NAMES).map((each) => qualifiedName(name, each)),
      });
      return {
        topics: cut(topics),
        groups: cut(groups),
        transactionalIds: cut(transactionalIds),
        isComplete: complete,
      };
    },
  }),
  'namespaces/create': action({
    summary: 'Creates a namespace.',
    input: settings.extend({ users, adopt: z.boolean().optional(), allowAnonymous: z.boolean().optional() }),
    output: generated,
    audit: (input) => input,
    async handle({ name, withPasswords, ...options }, { admin }) {
      await admin.namespaces.create(name, options);
      return passwordsFor(admin, withPasswords ? options.users : []);
    },
  }),
  'namespaces/change': action({
    summary: 'Changes the given users, limits and defaults of a namespace.',
    input: settings.extend({ addUsers: users, removeUsers: users }),
    output: generated,
    audit: (input) => input,
    async handle({ name, withPasswords, ...changes }, { admin }) {
      await admin.namespaces.alter(name, changes);
      return passwordsFor(admin, withPasswords ? changes.addUsers : []);
    },
  }),
  'namespaces/delete': action({
    summary: 'Deletes a namespace with everything in it, and locks its users.',
    input: named,
    output: z.object({}),
    audit: (input) => input,
    handle: ({ name }, { admin }) => admin.namespaces.delete(name).then(() => ({})),
  }),
};
