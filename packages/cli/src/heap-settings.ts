// Tunes V8's garbage collector for this process. It cannot be done with options of Node, because users start
// the command in many ways.

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { collectBuffersEarly } from './buffer-collection.ts';
import { restartWithSmallerHeap } from './heap-limit.ts';

/**
 * Target size of V8's young generation (both semi-spaces together). By default, it grows to 32 MiB in Node 20
 * and to 128 MiB in Node 24, mostly while modules are loaded.
 */
const YOUNG_GENERATION_BYTES = 16 * 1024 * 1024;
const SERVER_GROWTH_PERCENT = 50;

/** Call this before the code of the command is loaded. */
export function tuneHeap(isServer: boolean): void {
  if (isServer) restartWithSmallerHeap();
  // V8 counts buffers towards the heap size. The heap is small, so with the default settings every few MB of
  // batches trigger a full garbage collection. A server reuses its buffers, and needs less headroom.
  setFlagsFromString(`--heap-growing-percent=${isServer ? SERVER_GROWTH_PERCENT : 300}`);
  // By default, a background thread frees unused buffers. Without a free core it falls behind, and the
  // process grows past its memory limits.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  if (isServer && !/semi.space/.test(`${process.execArgv.join(' ')} ${process.env['NODE_OPTIONS']}`))
    limitYoungGeneration();
  if (isServer) collectBuffersEarly(SERVER_GROWTH_PERCENT);
  if (isServer) compileOnlyHotCode();
  if (isServer) allocateOnlyYoung();
}

/**
 * If most objects from one line of code survive a collection, as they do in a burst, V8 allocates all later
 * ones in the old generation. There they outlive their call, and keep all its other objects alive until the
 * next full collection. With unary gRPC calls, eight times as many bytes were promoted.
 */
function allocateOnlyYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}

/**
 * V8's baseline compiler, Sparkplug, compiles a function after a few calls. V8 then keeps that code and the
 * function's bytecode forever, so every rare path adds to the memory. Since Node 24, Maglev optimizes busy
 * functions early enough to do without Sparkplug.
 */
function compileOnlyHotCode(): void {
  if (Number(process.versions.node.split('.')[0]) >= 24) setFlagsFromString('--no-sparkplug');
}

/**
 * Stops the young generation from growing once it is near YOUNG_GENERATION_BYTES. Its maximum size cannot be
 * changed in a running process, so its growth factor is set to 1 instead. Node 24 loads all modules before
 * the observer first runs, so the generation keeps the size that it has by then, which is 64 MiB on a large
 * machine.
 */
function limitYoungGeneration(): void {
  let factor = 2;
  new PerformanceObserver(() => {
    const young = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
    const wanted = (young?.space_size ?? 0) > 0.75 * YOUNG_GENERATION_BYTES ? 1 : 2;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ type: 'gc' });
}
