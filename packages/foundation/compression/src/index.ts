export { nodeCodecs } from './node-codecs.ts';
export { loadZstdWasm } from './zstd-wasm.ts';
