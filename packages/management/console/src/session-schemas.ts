// The messages of `api/session`, the only path of the API that needs no login.

import * as z from 'zod';

export const credentialsSchema = z.discriminatedUnion('method', [
  z.object({ method: z.literal('password'), user: z.string().max(1_024), password: z.string().max(1_024) }),
  z.object({ method: z.literal('token'), token: z.string().max(16_384) }),
]);
export type Credentials = z.output<typeof credentialsSchema>;

export const sessionSchema = z.object({
  loginMethods: z.array(z.enum(['password', 'token'])).describe('Empty if the listener has no login.'),
  user: z
    .object({
      principal: z.string(),
      namespace: z.string().optional(),
      isReadOnly: z.boolean(),
      clusterId: z.string(),
      nodeId: z.int(),
      version: z.string(),
    })
    .optional()
    .describe('Missing before the login.'),
});
export type SessionInfo = z.output<typeof sessionSchema>;
