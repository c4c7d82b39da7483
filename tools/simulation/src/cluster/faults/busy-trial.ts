// Part of the `ReachabilityTrial`: work takes time. First the turns of the event loops are long, as under
// overload. Then all nodes stop together for longer than any timeout, as on a crowded host. Neither may fence
// a broker or change the controller.

import { hasCutLink } from '@tidemark/controller';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { type SimHost } from '../nodes/sim-host.ts';
import { simulatedTiming, type SimWorld } from '../nodes/sim-world.ts';

/** The longest turn. With the election timeout of a server, it would be 400 ms. */
const MAX_TURN_MS = 0.4 * simulatedTiming.electionTimeoutMs;
const BUSY_MS = 1_500;
/** Longer than a broker's session. */
const STOP_MS = 1_500;
/** The nodes continue within this time of each other. */
const MAX_STAGGER_MS = 10;
/** Time in which a wrong suspicion would take effect. */
const AFTERMATH_MS = 500;

/** Returns a function that lets time pass, in which no broker may be fenced and the controller must stay. */
export function watchAccusations(world: SimWorld): (load: string, forMs: number) => Promise<void> {
  const { clock, hosts, violations } = world;
  const controller = world.leader();
  const term = controller?.node?.status.term;
  const withCutLinks = (): readonly number[] => {
    const image = controller?.node?.serving?.node.metadata.image;
    return hosts.map(({ id }) => id).filter((id) => image !== undefined && hasCutLink(image, id));
  };
  const cutBefore = withCutLinks();
  const check = (load: string): void => {
    const fenced = hosts.find(({ id }) => world.furthest()?.isFenced(id) === true);
    const cut = withCutLinks().find((id) => !cutBefore.includes(id));
    if (fenced !== undefined) violations.report('busy-node-accused', `${load} fenced broker ${fenced.id}`);
    else if (cut !== undefined) violations.report('busy-node-accused', `${load} impaired broker ${cut}`);
    else if (world.leader() !== controller || controller?.node?.status.term !== term)
      violations.report('busy-node-accused', `${load} ended the term of controller ${controller?.id}`);
  };
  return async (load, forMs) => {
    for (let ms = 0; ms < forMs && violations.first === undefined; ms += MAX_STAGGER_MS) {
      await clock.advance(MAX_STAGGER_MS);
      check(load);
    }
  };
}

export async function runBusyTrial(world: SimWorld, prng: SimPrng): Promise<void> {
  const { clock, hosts } = world;
  const controller = world.leader();
  const watch = watchAccusations(world);
  const busy = hosts.filter((host) => host === controller || prng.chance(2));
  for (const host of busy) keepBusy(world, host, prng, clock.monotonicMs() + BUSY_MS);
  await watch('long turns of the event loop', BUSY_MS + AFTERMATH_MS);

  for (const host of hosts) {
    host.pause();
    clock.after(STOP_MS + prng.below(MAX_STAGGER_MS), () => host.resume());
  }
  await watch('a pause of all nodes', STOP_MS + AFTERMATH_MS);
}

/** The node handles its timers and messages only in the millisecond between two turns. */
function keepBusy(world: SimWorld, host: SimHost, prng: SimPrng, untilMs: number): void {
  const { clock } = world;
  if (clock.monotonicMs() >= untilMs) return;
  host.pause();
  clock.after(prng.below(MAX_TURN_MS), () => {
    host.resume();
    clock.after(1, () => keepBusy(world, host, prng, untilMs));
  });
}
