// Limits of a log folder's cleaner, with Kafka's defaults (CleanerConfig). The owner of the folder decides
// whether (`log.cleaner.enable`) and when (`log.cleaner.backoff.ms`) the cleaner runs.

export interface CleanerSettings {
  /**
   * The part of `log.cleaner.dedupe.buffer.size` with which one cleaning finds the replaced records, in
   * bytes. Keys that do not fit go through a temporary file.
   */
  readonly dedupeBufferBytes: number;
  /** `log.cleaner.io.max.bytes.per.second`: limit for reads and writes together. */
  readonly ioBytesPerSecond: number;
}

export const defaultCleanerSettings: CleanerSettings = {
  dedupeBufferBytes: 128 * 1024 * 1024,
  ioBytesPerSecond: Infinity,
};
