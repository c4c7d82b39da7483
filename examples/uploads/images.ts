// Stands in for an image library and a file store. It takes some time, and touches no file.
import { setTimeout as sleep } from 'node:timers/promises';

/** Resolves with the name of the new file. */
export async function resize(
  { file, width }: { file: string; width: number },
  onProgress: (percent: number) => void,
  signal: AbortSignal,
): Promise<string> {
  for (const percent of [25, 50, 75, 100]) {
    await sleep(50, undefined, { signal });
    onProgress(percent);
  }
  return `${width}/${file}`;
}

export function deleteOldFiles(days: number): void {
  console.log(`deleting originals that are older than ${days} days`);
}
