// SecurityService.DescribeScramCredentials. Keys are never returned.

import { CLUSTER_RESOURCE, previousScramCredential } from '@tidemark/controller';
import {
  errorDetail,
  type DescribeScramCredentialsRequestOutput,
  type DescribeScramCredentialsResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';

export const describeScramCredentials = defineRequest({
  name: 'DescribeScramCredentials',
  cost: perEntry,
  allow: onCluster('describe'),
  async handle(
    context: NodeContext,
    { users, includeSalts }: DescribeScramCredentialsRequestOutput,
    { caller }: Pick<ApiCall, 'caller'>,
  ): Promise<DescribeScramCredentialsResponse> {
    if (includeSalts && !context.authorizer.allows(caller, 'alter', 'cluster', CLUSTER_RESOURCE)) {
      const message = 'salts are only returned to principals with permission to alter the cluster';
      return { error: errorDetail('CLUSTER_AUTHORIZATION_FAILED', message) };
    }
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    if (error !== undefined) return { error };
    const { access } = context.metadata.image;
    const wallMs = context.clock.wallMs();
    const all = [...access.scram.values()]
      // Omits the decoy credential, which has an empty user name.
      .filter(({ user }) => user !== '' && (users.length === 0 || users.includes(user)))
      .sort((a, b) => (a.user + a.mechanism < b.user + b.mechanism ? -1 : 1));
    return {
      credentials: all.map(({ user, mechanism, iterations, salt }) => ({
        user,
        mechanism,
        iterations,
        ...(includeSalts ? { salt: salt } : {}),
        previousExpiresAtMs: previousScramCredential(access, user, mechanism, wallMs)?.expiresAtMs ?? 0,
      })),
    };
  },
});
