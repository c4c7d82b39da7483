// Users and their passwords. Passwords appear only in the bodies of requests.

import type { Admin, UserCredential } from '@tidemark/client/admin';
import { scramMechanisms } from '@tidemark/core';
import * as z from 'zod';
import { withinBrokerTimeout } from '@tidemark/operations';
import { action, query } from '../endpoint.ts';
import { attempt, HttpError } from '../errors.ts';
import { errorOutput, nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';

const named = z.object({ user: nameInput });
const withPassword = named.extend({ password: z.string().min(1).max(1_024) });

const userRow = z.object({
  user: z.string(),
  mechanisms: z.array(z.string()).describe('Empty without a password.'),
  previousExpiresAtMs: z.number().optional().describe('Until when the old password works.'),
  namespace: z.string().optional(),
  isLocked: z.boolean(),
});

async function requireCredentials({ security }: Admin, user: string): Promise<readonly UserCredential[]> {
  const credentials = await security.describeCredentials([user]);
  if (credentials.length === 0)
    throw new HttpError(404, 'RESOURCE_NOT_FOUND', `User ${user} has no password.`);
  return credentials;
}

export const userEndpoints = {
  users: query({
    summary: 'Lists the users that have a password, belong to a namespace or are locked.',
    input: z.object(pagingInput),
    output: z.object({ ...pageOutput(userRow), namespaceError: errorOutput.optional() }),
    async handle(paging, context) {
      const { security, namespaces } = context.admin;
      const [credentials, confined] = await Promise.all([
        security.describeCredentials(),
        attempt(
          withinBrokerTimeout(
            context,
            'a broker',
            Promise.all([namespaces.list(), namespaces.lockedUsers()]),
          ),
        ),
      ]);
      const [all = [], locked = []] = confined.value ?? [];
      const namespaceOf = new Map(
        all.flatMap(({ name, users }) => users.map((user) => [user, name] as const)),
      );
      const names = new Set([...credentials.map(({ user }) => user), ...namespaceOf.keys(), ...locked]);
      const page = pageOf([...names].sort(), paging, (user) => `${user} ${namespaceOf.get(user) ?? ''}`);
      const rows = page.rows.map((user) => {
        const own = credentials.filter((each) => each.user === user);
        return {
          user,
          mechanisms: own.map(({ mechanism }) => mechanism),
          previousExpiresAtMs: Math.max(0, ...own.map((each) => each.previousExpiresAtMs ?? 0)) || undefined,
          namespace: namespaceOf.get(user),
          isLocked: locked.includes(user),
        };
      });
      return { ...page, rows, namespaceError: confined.error };
    },
  }),
  'users/create': action({
    summary: 'Gives a password to a user that has none.',
    input: withPassword.extend({ mechanism: z.enum(scramMechanisms) }),
    output: z.object({}),
    audit: ({ user, mechanism }) => ({ user, mechanism }),
    async handle(credential, { admin: { security } }) {
      // Replacing a password by mistake would disconnect the clients of that user.
      if ((await security.describeCredentials([credential.user])).length > 0)
        throw new HttpError(
          409,
          'DUPLICATE_RESOURCE',
          `User ${credential.user} already exists. Choose another name, or change its password.`,
        );
      await security.upsertCredential(credential);
      return {};
    },
  }),
  'users/rotate': action({
    summary: 'Replaces a password, and keeps the old one valid for overlapMs.',
    input: withPassword.extend({ overlapMs: z.int().min(0) }),
    output: z.object({}),
    audit: ({ user, overlapMs }) => ({ user, overlapMs }),
    handle: (rotation, { admin }) => admin.security.rotatePassword(rotation).then(() => ({})),
  }),
  'users/discard-old': action({
    summary: 'Revokes the old password of a rotation.',
    input: named,
    output: z.object({}),
    audit: (input) => input,
    async handle({ user }, { admin }) {
      for (const { mechanism } of await requireCredentials(admin, user))
        await admin.security.discardPreviousPassword(user, mechanism);
      return {};
    },
  }),
  'users/impact': query({
    summary: 'Counts the open connections and the ACLs of a user.',
    input: named,
    output: z.object({
      connections: z.int(),
      isComplete: z.boolean().describe('All brokers have responded.'),
      acls: z.int(),
    }),
    async handle({ user }, { admin, brokerTimeoutMs: timeoutMs }) {
      const principal = `User:${user}`;
      const [{ connections, unreachable }, acls] = await Promise.all([
        admin.cluster.listConnections({ timeoutMs }),
        admin.security.describeAcls({ principal }),
      ]);
      return {
        connections: connections.filter((each) => each.principal === principal).length,
        isComplete: unreachable.length === 0,
        acls: acls.length,
      };
    },
  }),
  'users/delete': action({
    summary: 'Deletes the passwords of a user, and closes the connections that have used them.',
    input: named,
    output: z.object({}),
    audit: (input) => input,
    async handle({ user }, { admin }) {
      for (const { mechanism } of await requireCredentials(admin, user))
        await admin.security.deleteCredential(user, mechanism);
      return {};
    },
  }),
  'users/unlock': action({
    summary: 'Makes a former user of a namespace an ordinary user.',
    input: named,
    output: z.object({}),
    audit: (input) => input,
    handle: ({ user }, { admin }) => admin.namespaces.unlockUser(user).then(() => ({})),
  }),
};
