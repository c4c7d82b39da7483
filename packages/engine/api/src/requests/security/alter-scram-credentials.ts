// SecurityService.AlterScramCredentials.

import { type ScramCredential, type ScramRotation, scramKey } from '@tidemark/controller';
import { failure, type Failure, isFailure, isScramMechanism, type ScramMechanism } from '@tidemark/core';
import {
  failureDetail,
  type AlterScramCredentialsRequestOutput,
  type AlterScramCredentialsResponse,
  type ScramCredentialOutput,
  type ScramRotationOutput,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { submitDivided } from '../divided-command.ts';

type Named = { readonly user: string; readonly mechanism: string };
const known = <T extends Named>(each: T): (T & { readonly mechanism: ScramMechanism }) | Failure =>
  isScramMechanism(each.mechanism)
    ? { ...each, mechanism: each.mechanism }
    : failure('UNSUPPORTED_SASL_MECHANISM', `${JSON.stringify(each.mechanism)} is not a supported mechanism`);

/**
 * Converts a credential. A negative iteration count becomes 0, because commands between nodes cannot encode
 * negative counts and the controller rejects 0 too.
 */
const credentialOf = (each: ScramCredentialOutput): ScramCredential | Failure =>
  known({ ...each, iterations: Math.max(0, each.iterations) });

/**
 * `overlap_ms` is clamped to this value so that it can be encoded in a command to the controller. The value
 * is above the controller's own limit, so a clamped overlap is still rejected.
 */
const MAX_OVERLAP_MS = 2 ** 50;

function rotationOf({ credential, overlapMs }: ScramRotationOutput): ScramRotation | Failure {
  if (credential === null) return failure('INVALID_REQUEST', 'a rotation needs a credential');
  const wanted = credentialOf(credential);
  if (isFailure(wanted)) return wanted;
  return { ...wanted, overlapMs: Math.min(MAX_OVERLAP_MS, Math.max(-1, overlapMs)) };
}

export const alterScramCredentials = defineRequest({
  name: 'AlterScramCredentials',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    request: AlterScramCredentialsRequestOutput,
    call: ApiCall,
  ): Promise<AlterScramCredentialsResponse> {
    const work = longWork(context, call.caller);
    const upsertions = await work.map(request.upsertions, credentialOf);
    const deletions = await work.map(request.deletions, known);
    const rotations = await work.map(request.rotations, rotationOf);
    const discards = await work.map(request.discardPrevious, known);
    const altered = await submitDivided(context, call, [...upsertions, ...deletions], {
      key: scramKey,
      command: (part) => ({
        type: 'alterScramCredentials',
        upsertions: part.filter((each): each is ScramCredential => 'salt' in each),
        deletions: part.filter((each) => !('salt' in each)),
      }),
      results: (response) => response.results,
    });
    const wallMs = context.clock.wallMs();
    const rotated = await submitDivided(context, call, [...rotations, ...discards], {
      key: scramKey,
      weight: () => 2,
      command: (part) => ({
        type: 'rotateScramCredentials',
        rotations: part.filter((each): each is ScramRotation => 'salt' in each),
        discards: part.filter((each) => !('salt' in each)),
        wallMs,
      }),
      results: (response) => response.results,
    });
    const results = [...altered, ...rotated];
    const names = [
      ...request.upsertions,
      ...request.deletions,
      ...request.rotations.map(({ credential }) => credential ?? { user: '', mechanism: '' }),
      ...request.discardPrevious,
    ];
    return {
      results: names.map(({ user, mechanism }, at) => {
        const result = results[at]!;
        return isFailure(result) ? { user, mechanism, error: failureDetail(result) } : { user, mechanism };
      }),
    };
  },
});
