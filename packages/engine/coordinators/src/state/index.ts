export { StateLimiter } from './state-limiter.ts';
export { type HeldState, StateMemory, type StateUsage } from './state-memory.ts';
