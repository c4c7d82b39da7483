// SecurityService.DescribeScramCredentials. Keys are never returned.

import { CLUSTER_RESOURCE, previousScramCredential, type ScramCredential } from '@tidemark/controller';
import {
  errorDetail,
  type DescribeScramCredentialsRequestOutput,
  type DescribeScramCredentialsResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { accessListCost } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';

export const describeScramCredentials = defineRequest({
  name: 'DescribeScramCredentials',
  cost: accessListCost('scram'),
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
    const work = longWork(context, caller);
    const wanted = new Set(users);
    const found: { readonly credential: ScramCredential; readonly key: string }[] = [];
    await work.forEach(access.scram.values(), (credential) => {
      const { user, mechanism } = credential;
      // The decoy credential has an empty user name.
      if (user !== '' && (wanted.size === 0 || wanted.has(user)))
        found.push({ credential, key: user + mechanism });
    });
    return {
      credentials: await work.map(
        await work.sort(found),
        ({ credential: { user, mechanism, iterations, salt } }) => ({
          user,
          mechanism,
          iterations,
          ...(includeSalts ? { salt: salt } : {}),
          previousExpiresAtMs: previousScramCredential(access, user, mechanism, wallMs)?.expiresAtMs ?? 0,
        }),
      ),
    };
  },
});
