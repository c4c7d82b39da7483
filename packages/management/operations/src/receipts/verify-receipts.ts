// Verifies a stream of receipt lines against a cluster, with bounded memory.
import type { OperationContext } from '../operation-context.ts';
import { ClusterLogReader } from './cluster-log-reader.ts';
import { ReceiptVerifier, type VerifyResult, type VerifierOptions } from './receipt-verifier.ts';
import { ReceiptWindows } from './receipt-windows.ts';

export interface VerifySummary extends VerifyResult {
  /** True if no record is lost, moved or changed. */
  readonly ok: boolean;
  /** The last line of the file is incomplete and was ignored. */
  readonly tornLastLine: boolean;
}

export async function verifyReceipts(
  context: OperationContext,
  input: AsyncIterable<Buffer>,
  { idleTimeoutMs, ...options }: Omit<VerifierOptions, 'reader'> & { readonly idleTimeoutMs: number },
): Promise<VerifySummary> {
  const windows = new ReceiptWindows();
  const reader = new ClusterLogReader(context, idleTimeoutMs);
  const verifier = new ReceiptVerifier({ ...options, reader });
  try {
    for await (const window of windows.read(input)) await verifier.verify(window);
  } finally {
    await reader.close();
  }
  const { receipts, records } = verifier.result;
  const ok = records.lost === 0 && records.moved === 0 && records.changed === 0;
  return { ok, tornLastLine: windows.isTorn, receipts, records };
}
