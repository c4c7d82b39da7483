// Which topics each member gets: the topics that it names or that match its pattern, as far as it may
// describe them.
//
// Contract: permissions are only kept in memory, and are checked again when topics, ACLs or the member
// change. A new coordinator learns them from a member's first heartbeat, before it responds. The record of a
// pattern has the topics that at least one of its members may describe.

import { isFailure, type Failure } from '@tidemark/core';
import type { MemberId } from '../group-ids.ts';
import type { ConsumerContext, LiveGroup } from './live-group.ts';
import { PatternMatches } from './pattern-matches.ts';

/**
 * Validates a pattern that is new to the group, and evaluates it for as many topic names as one step allows.
 * `matchTopics` evaluates the remaining names. Errors: INVALID_REGULAR_EXPRESSION.
 */
export function addPattern(
  live: LiveGroup,
  pattern: string,
  { topics }: ConsumerContext,
): Failure | undefined {
  if (live.state.patterns.has(pattern)) return undefined;
  const matches = new PatternMatches(live.state.groupId, pattern, topics);
  const matched = matches.step(topics);
  if (isFailure(matched)) return matched;
  live.matches.set(pattern, matches);
  return undefined;
}

/** Evaluates the patterns for new topics. Returns false if it has to be called again. */
export function matchTopics(live: LiveGroup, { topics }: ConsumerContext): boolean {
  let isComplete = true;
  for (const [pattern, memberIds] of membersByPattern(live)) {
    const matches = live.matches.get(pattern) ?? new PatternMatches(live.state.groupId, pattern, topics);
    live.matches.set(pattern, matches);
    const found = matches.unchecked.size === 0 ? [] : matches.step(topics);
    isComplete &&= matches.unchecked.size === 0;
    if (isFailure(found) || found.length === 0) continue;
    for (const memberId of memberIds) {
      const access = live.sessions.get(memberId)?.access;
      if (access?.denied === undefined) continue;
      for (const name of access.denied)
        if (topics.byName(name) === undefined && !names(live, memberId, name)) access.denied.delete(name);
      for (const name of found) if (!access.mayDescribe(name)) access.denied.add(name);
    }
  }
  return isComplete;
}

const names = (live: LiveGroup, memberId: MemberId, topic: string): boolean =>
  live.state.members.get(memberId)!.topics.includes(topic);

/**
 * Checks the permissions that are not up to date, and stores the topics of the patterns. The caller renews
 * the epoch.
 */
export function updateSubscriptions(live: LiveGroup, context: ConsumerContext): void {
  const { groupId, members, patterns } = live.state;
  for (const [memberId, { access }] of live.sessions) {
    const member = members.get(memberId);
    if (access === undefined || access.denied !== undefined || member === undefined) continue;
    const matched = member.pattern === undefined ? [] : (live.matches.get(member.pattern)?.matched ?? []);
    const subscribed = new Set([...live.state.topicsOf(member), ...matched]);
    access.denied = new Set([...subscribed].filter((name) => !access.mayDescribe(name)));
  }
  const used = membersByPattern(live);
  for (const pattern of live.matches.keys()) if (!used.has(pattern)) live.matches.delete(pattern);
  for (const pattern of patterns.keys()) {
    if (!used.has(pattern)) live.write({ type: 'topicPattern', groupId, pattern, value: undefined }, context);
  }
  for (const [pattern, memberIds] of used) {
    const topics = patternTopics(live, pattern, memberIds);
    if (topics === undefined || patterns.get(pattern)?.join() === topics.join()) continue;
    const value = { topics, timestampMs: context.time.timestampMs };
    live.write({ type: 'topicPattern', groupId, pattern, value }, context);
  }
}

/**
 * Returns the topics to store for a pattern: the matches that at least one of its members may describe. A
 * topic that is already stored stays as long as its name or the permissions of a member have not been
 * checked.
 */
function patternTopics(
  live: LiveGroup,
  pattern: string,
  memberIds: readonly MemberId[],
): string[] | undefined {
  const matches = live.matches.get(pattern);
  if (matches === undefined) return undefined;
  const stored = new Set(live.state.patterns.get(pattern));
  const denials = memberIds.map((memberId) => live.sessions.get(memberId)?.access?.denied);
  const isAllowed = (name: string): boolean =>
    denials.some((denied) => (denied === undefined ? stored.has(name) : !denied.has(name)));
  const unchecked = [...stored].filter((name) => matches.unchecked.has(name));
  return [...matches.matched, ...unchecked].filter(isAllowed).sort();
}

function membersByPattern({ state }: LiveGroup): ReadonlyMap<string, readonly MemberId[]> {
  const byPattern = new Map<string, MemberId[]>();
  for (const [memberId, { pattern }] of state.members) {
    if (pattern === undefined) continue;
    const memberIds = byPattern.get(pattern) ?? [];
    memberIds.push(memberId);
    byPattern.set(pattern, memberIds);
  }
  return byPattern;
}

/** The topics whose partitions the member can get. */
export function allowedTopics(live: LiveGroup, memberId: MemberId): ReadonlySet<string> {
  const subscribed = live.state.topicsOf(live.state.members.get(memberId)!);
  const denied = live.sessions.get(memberId)?.access?.denied;
  if (denied === undefined || denied.size === 0) return subscribed;
  return new Set([...subscribed].filter((name) => !denied.has(name)));
}

/**
 * Returns a "MEMBER TOPIC" string for each subscribed topic that a member may not describe. The strings go
 * into the group's topics hash. Usually there are none.
 */
export function deniedSubscriptions(live: LiveGroup): readonly string[] {
  return [...live.state.members].flatMap(([memberId, member]) => {
    const denied = live.sessions.get(memberId)?.access?.denied;
    if (denied === undefined || denied.size === 0) return [];
    const subscribed = [...live.state.topicsOf(member)];
    return subscribed
      .filter((name) => denied.has(name))
      .map((name) => `${member.instanceId ?? memberId} ${name}`);
  });
}
