// Runs attacks in a separate process with its own event loop. A message selects the attack, the target and
// the duration. The process responds when the attack is over.
import { attacks } from './attacks.ts';
import type { Target } from './target.ts';

export interface AttackOrder {
  readonly name: string;
  readonly target: Target;
  readonly forMs: number;
}

// The broker may reject or disconnect the attacker, so errors are expected.
process.on('uncaughtException', (error) => process.stderr.write(`${String(error)}\n`));
process.on('disconnect', () => process.exit(0));
process.on('message', ({ name, target, forMs }: AttackOrder) => {
  const attack = attacks[name];
  if (attack === undefined) throw new RangeError(`unknown attack ${name}`);
  attack(target, forMs).then(
    () => process.send!('over'),
    // The exit fails the run, which would otherwise wait for the response forever.
    (error: unknown) => process.stderr.write(`${name} failed: ${String(error)}\n`, () => process.exit(1)),
  );
});
process.send!('ready');
