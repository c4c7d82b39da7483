// Static members (KIP-345) with the cooperative protocol (KIP-429). A member confirms revocations by
// rejoining, but a static member may restart before that.

import { expect } from 'chai';
import type { PartitionIndex, TopicPartition } from '@tidemark/core';
import {
  assignorMembers,
  cooperativeStickyAssignor,
  decodeAssignment,
  encodeAssignment,
  encodeSubscription,
  NO_MEMBER_ID,
  type Generation,
  type GroupId,
  type GroupReply,
  type InstanceId,
  type JoinResponse,
  type MemberId,
  type RequestId,
} from '@tidemark/group';
import { Coordinator } from './coordinator.ts';

const groupId = 'g' as GroupId;
const COUNTS = new Map([['t', 4]]);

/**
 * A static member as implemented by clients: it reports its owned partitions when it joins, and then syncs.
 */
class Instance {
  memberId: MemberId = NO_MEMBER_ID;
  generation = -1 as Generation;
  owned: readonly TopicPartition[] = [];
  joined: (JoinResponse & { ok: true }) | undefined;
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }
}

class Scenario {
  readonly #waiting = new Map<RequestId, Instance>();
  coordinator = this.#coordinator();
  #lastId = 0;

  /** Another broker becomes coordinator and loads the log. */
  move(): void {
    this.coordinator = this.#coordinator(this.coordinator);
  }

  #coordinator(before?: Coordinator): Coordinator {
    const events = { reply: (reply: GroupReply): void => this.#take(reply) };
    return new Coordinator(events, 0, { initialRebalanceDelayMs: 0 }, before?.log);
  }

  join(member: Instance): void {
    const { name, generation, owned } = member;
    member.joined = undefined;
    const reported = {
      topics: ['t'],
      userData: undefined,
      ownedPartitions: owned,
      generation,
      rack: undefined,
    };
    this.coordinator.handle(
      {
        ...this.#sendRequest(member),
        type: 'join',
        newMemberId: `${name}-${this.#lastId}` as MemberId,
        clientId: 'c',
        clientHost: '/h',
        sessionTimeoutMs: 30_000,
        rebalanceTimeoutMs: 60_000,
        protocolType: 'consumer',
        protocols: [{ name: cooperativeStickyAssignor.name, metadata: encodeSubscription(reported) }],
        reason: undefined,
      },
      0,
    );
  }

  /** The leader must come first, because it computes the assignment. */
  sync(...members: readonly Instance[]): void {
    for (const member of members) {
      const { memberId, generation, leader, members: all, skipAssignment } = member.joined!;
      member.memberId = memberId;
      member.generation = generation;
      const read = assignorMembers(all);
      if (!read.ok) throw new Error(read.message);
      const computed =
        leader === memberId && !skipAssignment ? cooperativeStickyAssignor.assign(COUNTS, read.members) : [];
      const assignments = new Map(
        [...computed].map(([id, partitions]) => [id, encodeAssignment({ partitions, userData: undefined })]),
      );
      const requested = { type: 'sync' as const, generation, protocolType: undefined, protocol: undefined };
      this.coordinator.handle({ ...this.#sendRequest(member), ...requested, assignments }, 0);
    }
  }

  #sendRequest(member: Instance) {
    const requestId = ++this.#lastId as RequestId;
    this.#waiting.set(requestId, member);
    return { requestId, groupId, memberId: member.memberId, instanceId: member.name as InstanceId };
  }

  #take({ type, requestId, response }: GroupReply): void {
    const member = this.#waiting.get(requestId)!;
    if (!response.ok) throw new Error(`${type} of ${member.name}: ${response.error}`);
    if (type === 'join') member.joined = response;
    else if (type === 'sync') {
      const decoded = decodeAssignment((response as { readonly assignment: Uint8Array }).assignment);
      if (!decoded.ok) throw new Error(decoded.message);
      member.owned = decoded.assignment.partitions;
    }
  }
}

const indexes = (members: readonly Instance[]): readonly PartitionIndex[] =>
  members.flatMap(({ owned }) => owned.map(({ partition }) => partition)).sort();

describe('a static member with the cooperative protocol', () => {
  for (const moves of [false, true]) {
    it(`leaves no partition unassigned if it restarts before it has confirmed a revocation${moves ? ' and the coordinator moves' : ''}`, () => {
      const scenario = new Scenario();
      const [a, b] = [new Instance('A'), new Instance('B')];
      scenario.join(a);
      scenario.sync(a);
      expect(a.owned).length(4);
      scenario.join(b);
      scenario.join(a);
      scenario.sync(a, b);
      expect(
        indexes([a]),
        'the two revoked partitions have no owner until the revocation is confirmed',
      ).deep.equals([0, 1]);
      expect(b.owned).deep.equals([]);
      // At this point, the member would rejoin without the revoked partitions. Instead, its process ends and
      // is replaced.
      if (moves) scenario.move();
      const again = new Instance('A');
      scenario.join(again);
      // A rebalance is required. Otherwise, the two partitions that A was about to revoke would stay
      // unassigned.
      scenario.join(b);
      for (const { joined } of [again, b]) expect(joined?.generation).equals(3);
      scenario.sync(...[again, b].sort((one) => (one.joined!.leader === one.joined!.memberId ? -1 : 1)));
      expect(indexes([again, b])).deep.equals([0, 1, 2, 3]);
    });
  }

  it('restarts without a rebalance after it has confirmed a revocation', () => {
    const scenario = new Scenario();
    const [a, b] = [new Instance('A'), new Instance('B')];
    scenario.join(a);
    scenario.sync(a);
    scenario.join(b);
    scenario.join(a);
    scenario.sync(a, b);
    scenario.join(a);
    scenario.join(b);
    scenario.sync(a, b);
    expect(indexes([a, b])).deep.equals([0, 1, 2, 3]);
    const again = new Instance('A');
    scenario.join(again);
    expect(again.joined).includes({ generation: 3, skipAssignment: true });
    scenario.sync(again);
    expect(indexes([again, b])).deep.equals([0, 1, 2, 3]);
  });
});
