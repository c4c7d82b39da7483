// Checks the memory accounts of the brokers: no limit is exceeded, and the accounts add up to the total.

import type { MemoryAccount, MemoryShare } from '@tidemark/async';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimListener } from './sim-listener.ts';

/** How long an account may outlive its client, in ms. */
const RELEASE_MS = 6_000;

/** A broker has no accounts before its first client. */
const accountsOf = ({ hosts }: SimWorld) =>
  hosts.flatMap(({ id, node }) => {
    const listener = node?.serving?.clients as SimListener | undefined;
    return listener === undefined ? [] : [{ id, memory: listener.context.memory }];
  });

export function checkMemoryLimits(world: SimWorld): void {
  for (const { id, memory } of accountsOf(world)) {
    const sums = new Map<MemoryShare, { heap: number; buffers: number }>([
      [memory.total, { heap: 0, buffers: 0 }],
    ]);
    const add = ({ shares, heapBytes, bufferBytes, children }: MemoryAccount): void => {
      for (const share of shares) {
        const { heap = 0, buffers = 0 } = sums.get(share) ?? {};
        sums.set(share, { heap: heap + heapBytes, buffers: buffers + bufferBytes });
      }
      for (const child of children) add(child);
    };
    for (const owner of memory.owners.values()) add(owner);
    for (const [share, sum] of sums)
      for (const { kind, usedBytes, maxBytes } of [share.heap, share.buffers]) {
        if (usedBytes <= maxBytes && usedBytes === sum[kind]) continue;
        const what = `node ${id} counts ${usedBytes} bytes of ${kind} for ${share.name}; the accounts hold ${sum[kind]}, and the limit is ${maxBytes}`;
        world.violations.report('memory-exceeded', what);
      }
  }
}

/** Waits until the accounts of these clients, which have logged in and then left, are gone. */
export async function checkAccountsEnd(
  world: SimWorld,
  operator: { pause(ms: number): Promise<void> },
  clients: readonly string[],
): Promise<void> {
  const owners = clients.map((name) => `User:${name}`);
  for (let ms = 0; ms < RELEASE_MS && findAccount(world, owners) !== undefined; ms += 100)
    await operator.pause(100);
  const left = findAccount(world, owners);
  if (left !== undefined) world.violations.report('memory-leak', `${left} has outlived its client`);
}

/** Describes an account that one of `owners` still has on a broker, or returns undefined. */
function findAccount(world: SimWorld, owners: readonly string[]): string | undefined {
  for (const { id, memory } of accountsOf(world))
    for (const owner of owners) {
      const account = memory.owners.get(owner);
      if (account !== undefined)
        return `an account of ${owner} on node ${id} with ${JSON.stringify(account.sum())}`;
    }
  return undefined;
}
