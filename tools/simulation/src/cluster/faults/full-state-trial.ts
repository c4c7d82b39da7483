// Ends a run, after everything has healed: clients create groups at all coordinators at once, until these
// reject them. Then each broker is killed in turn. Whichever broker leads afterwards must be able to load the
// groups.

import { coordinatorPartitionFor, OFFSETS_TOPIC, type PartitionIndex } from '@tidemark/core';
import { type GroupId, NO_GENERATION, NO_MEMBER_ID } from '@tidemark/group';
import type { GroupCoordinator } from '@tidemark/coordinators';
import { RECORD_TOPIC } from '../checkers/replica-checks.ts';
import type { SimWorld } from '../nodes/sim-world.ts';

/** `state.max.bytes` in runs with this trial. The other workloads need a fraction of it. */
export const TRIAL_STATE_BYTES = 6 * 1024 * 1024;
/** A coordinator has two copies of a group ID, with up to two bytes for each character. */
const ID_LENGTH = 6_000;
const MAX_GROUPS = TRIAL_STATE_BYTES / (4 * ID_LENGTH);
const STEP_MS = 20;
const DOWN_MS = 2_000;
const LIVENESS_MS = 30_000;

export async function runFullStateTrial(world: SimWorld): Promise<void> {
  const { clock, violations } = world;
  const coordinators = world.furthest()?.partitionsOf(OFFSETS_TOPIC) ?? [];
  // With other placements, the cluster can hold more than one broker.
  const isShared = coordinators.some(({ replicas }) =>
    replicas.some((id) => coordinators.every((other) => other.replicas.includes(id))),
  );
  if (!isShared) return;
  const accepted = await fill(world, coordinators.length);
  for (const host of world.hosts.filter(({ isUp }) => isUp)) {
    if (violations.first !== undefined) return;
    host.end('kill');
    await clock.advance(DOWN_MS);
    checkLoaded(world);
    if (!host.isUp) host.start();
    await until(world, `all ${accepted.length} groups are served after broker ${host.id} was killed`, () => {
      checkLoaded(world);
      return host.node?.serving !== undefined && accepted.every((groupId) => hasOffset(world, groupId));
    });
  }
}

/** Returns the groups that were created. */
async function fill(world: SimWorld, coordinatorCount: number): Promise<readonly GroupId[]> {
  const accepted: GroupId[] = [];
  const full = new Set<number>();
  let count = 0;
  await until(world, 'all coordinators reject new groups', () => {
    for (let left = 2 * coordinatorCount; left > 0; left--) {
      const groupId = `${count++}`.padEnd(ID_LENGTH, '-') as GroupId;
      const offsets = [
        { topic: RECORD_TOPIC, partition: 0 as PartitionIndex, offset: 0, leaderEpoch: -1, metadata: '' },
      ];
      const request = {
        groupId,
        memberId: NO_MEMBER_ID,
        instanceId: undefined,
        generation: NO_GENERATION,
        offsets,
      };
      const groups = coordinatorsOf(world).find((each) => each.fetchOffsets(groupId, []).ok);
      void groups?.send<'commitOffsets'>({ type: 'commitOffsets', ...request }).response.then((response) => {
        if (response.ok) accepted.push(groupId);
        else if (response.error === 'POLICY_VIOLATION')
          full.add(coordinatorPartitionFor(groupId, coordinatorCount));
      });
    }
    if (accepted.length > MAX_GROUPS)
      world.violations.report(
        'state-unbounded',
        `${accepted.length} groups were accepted, but only ${Math.floor(MAX_GROUPS)} fit into a broker`,
      );
    return full.size === coordinatorCount;
  });
  return accepted;
}

const coordinatorsOf = ({ hosts }: SimWorld): readonly GroupCoordinator[] =>
  hosts.flatMap(({ node }) => node?.groups ?? []);

const hasOffset = (world: SimWorld, groupId: GroupId): boolean =>
  coordinatorsOf(world).some((groups) => {
    const fetched = groups.fetchOffsets(groupId, undefined);
    return fetched.ok && fetched.offsets.length === 1;
  });

function checkLoaded(world: SimWorld): void {
  if (coordinatorsOf(world).some(({ status }) => status.partitions.unloaded > 0))
    world.violations.report(
      'state-unbounded',
      'a broker cannot load the groups that the cluster has accepted',
    );
}

async function until({ clock, violations }: SimWorld, what: string, isDone: () => boolean): Promise<void> {
  for (const endMs = clock.monotonicMs() + LIVENESS_MS; violations.first === undefined && !isDone();) {
    if (clock.monotonicMs() > endMs) violations.report('liveness', `not within ${LIVENESS_MS} ms: ${what}`);
    await clock.advance(STEP_MS);
  }
}
