// The sequences with Kafka's responses, as `make test-all` replays them: one JSON object in each line,
// compressed with Brotli.

import { readFileSync, writeFileSync } from 'node:fs';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import type { Exchange } from './sequence.ts';

const FILE = new URL('../../testdata/kafka-responses.jsonl.br', import.meta.url);

export const readRecording = (): Exchange[] =>
  brotliDecompressSync(readFileSync(FILE))
    .toString()
    .split('\n')
    .map((line) => JSON.parse(line) as Exchange);

export function writeRecording(exchanges: readonly Exchange[]): void {
  const text = exchanges.map((exchange) => JSON.stringify(exchange)).join('\n');
  writeFileSync(FILE, brotliCompressSync(text, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } }));
}
