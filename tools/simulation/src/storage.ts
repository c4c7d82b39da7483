// The ports that a test of storage needs. This entry loads much faster than the index, which includes every
// part of a node. That matters for tests that run in a process of their own for each mutant.

export { crashPointOperations } from './ports/disk-step.ts';
export { fileDamages } from './ports/file-damage.ts';
export { SimClock } from './ports/sim-clock.ts';
export { SimDisk } from './ports/sim-disk.ts';
export { SimPrng } from './ports/sim-prng.ts';
export { crashModes } from './ports/state-after-crash.ts';
