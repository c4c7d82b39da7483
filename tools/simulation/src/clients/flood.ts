// A client that writes at a fixed rate, however slowly the broker responds, and never repeats a call.

import { TidemarkError } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import type { ClientProcess } from './client-process.ts';

const TICK_MS = 10;

export interface FloodOptions {
  readonly address: string;
  readonly topic: string;
  readonly callsPerSecond: number;
  readonly valueBytes: number;
  readonly timeoutMs: number;
  readonly forMs: number;
}

/** The numbers of the calls, by their outcome. The value of each record is its number, padded with spaces. */
export interface FloodResult {
  readonly stored: number[];
  readonly refused: number[];
  readonly failed: number[];
}

/** Resolves when all calls have ended, and the connection is closed. */
export async function flood(process: ClientProcess, options: FloodOptions): Promise<FloodResult> {
  const { address, topic, callsPerSecond, valueBytes, timeoutMs, forMs } = options;
  const connection = process.options.transport!(address);
  const result: FloodResult = { stored: [], refused: [], failed: [] };
  const write = async (number: number): Promise<void> => {
    const records = [{ value: Buffer.from(`${number}`.padEnd(valueBytes)) }];
    try {
      await connection.unary(recordService.ProduceRecords, { topic, records }, { timeoutMs });
      result.stored.push(number);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      (error.error === 'THROTTLING_QUOTA_EXCEEDED' ? result.refused : result.failed).push(number);
    }
  };
  const calls: Promise<void>[] = [];
  for (let ms = TICK_MS; ms <= forMs; ms += TICK_MS) {
    while (calls.length < (ms * callsPerSecond) / 1_000) calls.push(write(calls.length));
    await process.pause(TICK_MS);
  }
  await Promise.all(calls);
  connection.close();
  return result;
}
