// SecurityService.AlterScramCredentials.

import type { ScramCredential, ScramResult, ScramRotation } from '@tidemark/controller';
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
import { submitToController, resultsInRequestOrder } from '../controller-submit.ts';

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

const accepted = <T extends object>(wanted: readonly (T | Failure)[]): T[] =>
  wanted.filter((each): each is T => !isFailure(each));

export const alterScramCredentials = defineRequest({
  name: 'AlterScramCredentials',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    request: AlterScramCredentialsRequestOutput,
    call: ApiCall,
  ): Promise<AlterScramCredentialsResponse> {
    const upsertions = request.upsertions.map(credentialOf);
    const deletions = request.deletions.map(known);
    const rotations = request.rotations.map(rotationOf);
    const discards = request.discardPrevious.map(known);
    const results: (ScramResult | Failure)[] = [];
    if (upsertions.length + deletions.length > 0) {
      const wanted = { upsertions: accepted(upsertions), deletions: accepted(deletions) };
      const response = await submitToController(
        context,
        call,
        { type: 'alterScramCredentials', ...wanted },
        0,
      );
      results.push(...resultsInRequestOrder([...upsertions, ...deletions], response));
    }
    if (rotations.length + discards.length > 0) {
      const wanted = { rotations: accepted(rotations), discards: accepted(discards) };
      const wallMs = context.clock.wallMs();
      const response = await submitToController(
        context,
        call,
        { type: 'rotateScramCredentials', ...wanted, wallMs },
        0,
      );
      results.push(...resultsInRequestOrder([...rotations, ...discards], response));
    }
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
