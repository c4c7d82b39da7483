export { StateLimiter } from './state-limiter.ts';
export { type HeldState, StateMemory } from './state-memory.ts';
