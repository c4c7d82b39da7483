// The attempts of a partition's records, which a group keeps as a note in the metadata of its committed
// offset. `Topic.process` and the brokers' ConsumeRecords both use it, so all members share the counts.
//
// A note for every record would double the commits, so crashes are found in steps:
// 1. An owner stores a guard: a note that covers the first records that it is about to process.
// 2. Progress beyond these records and a clean handover remove the guard. If another owner finds it, one of
//    the records may have crashed the process.
// 3. That owner processes these suspects one by one, and notes each attempt before it begins.

/** The stored form. Version 0.1.0 reads and writes the first three fields. */
interface Note {
  /** The last offset that another owner treats as a suspect, or -1. */
  readonly suspectsTo: number;
  /** How many attempts have begun for the record at the committed offset. */
  readonly attempts?: number | undefined;
  /** When the next attempt is due, in ms since the Unix epoch. It is absent while an attempt is running. */
  readonly retryAtMs?: number | undefined;
  /** The length of that delay, which limits the wait if the writer's clock is ahead. */
  readonly delayMs?: number | undefined;
  /** The writer of the note, which knows that it has not crashed when it finds the note again. */
  readonly owner?: string | undefined;
  /** The last offset that is a suspect for `owner` too. */
  readonly inheritedTo?: number | undefined;
}

/** The attempts of the oldest unprocessed record. */
interface Attempts {
  readonly offset: number;
  /** The attempts that have failed or crashed. */
  readonly used: number;
  /** One more attempt is running, which a crash would use. */
  readonly hasBegun: boolean;
  readonly retryAtMs: number;
  readonly delayMs: number;
}

/** A guard covers this many records, unless the consumer processes more at once. */
export const GUARDED_RECORDS = 100;
export const MAX_RETRY_DELAY_MS = 7 * 86_400_000;

const PREFIX = 'tidemark:';
const MAX_STORED_ATTEMPTS = 2 ** 31 - 2;
const NO_ATTEMPTS: Attempts = { offset: -1, used: 0, hasBegun: false, retryAtMs: 0, delayMs: 0 };

/** The metadata is validated, because other clients of the group can store any text in it. */
function parseNote(metadata: string): Note | undefined {
  if (!metadata.startsWith(PREFIX)) return undefined;
  try {
    const note = JSON.parse(metadata.slice(PREFIX.length)) as Note;
    const { suspectsTo, attempts = 0, retryAtMs = 0, delayMs = 0, inheritedTo = -1 } = note;
    const areIntegers = [suspectsTo, attempts, retryAtMs, delayMs, inheritedTo].every(Number.isSafeInteger);
    return areIntegers && attempts >= 0 && attempts <= MAX_STORED_ATTEMPTS ? note : undefined;
  } catch {
    return undefined;
  }
}

/** The retry state of one partition, for as long as one owner has it. */
export class RetryState {
  readonly #owner: string;
  readonly #guardedRecords: number;
  #suspectsTo = -1;
  #guardedTo = -1;
  #attempts = NO_ATTEMPTS;
  /** How many more records the suspects and the guard may include. Offsets have gaps, so they are counted. */
  #suspectsLeft: number;
  #guardedLeft = 0;

  /** `owner` must change when the process restarts, and only then. */
  constructor(
    owner: string,
    committed: { readonly offset: number; readonly metadata: string } | undefined,
    guardedRecords = GUARDED_RECORDS,
  ) {
    this.#owner = owner;
    this.#guardedRecords = this.#suspectsLeft = guardedRecords;
    const note = committed && parseNote(committed.metadata);
    if (note === undefined) return;
    const { suspectsTo, attempts = 0, retryAtMs, inheritedTo = -1 } = note;
    const isOwn = note.owner === owner;
    const hasBegun = isOwn && attempts > 0 && retryAtMs === undefined;
    this.#suspectsTo = isOwn ? inheritedTo : suspectsTo;
    this.#guardedTo = isOwn ? suspectsTo : -1;
    const used = attempts - Number(hasBegun);
    const delayMs = Math.min(note.delayMs ?? Infinity, MAX_RETRY_DELAY_MS);
    this.#attempts = { offset: committed!.offset, used, hasBegun, retryAtMs: retryAtMs ?? 0, delayMs };
  }

  /** Returns true if the record may have crashed an earlier owner. */
  isSuspect(offset: number): boolean {
    return offset <= this.#suspectsTo;
  }

  /** Returns how many attempts of the record have failed or crashed. */
  usedAttempts(offset: number): number {
    return this.#attemptsOf(offset).used;
  }

  /** Returns when the record is due, in ms since the Unix epoch, or 0 unless its last attempt has ended. */
  retryAtMs(offset: number): number {
    return this.#attemptsOf(offset).retryAtMs;
  }

  /** Returns how long the record must still wait at the time `wallMs`. It is due if that is not positive. */
  remainingDelayMs(offset: number, wallMs: number): number {
    const { retryAtMs, delayMs } = this.#attemptsOf(offset);
    return Math.min(delayMs, Math.ceil(retryAtMs - wallMs));
  }

  /** Covers the records that the owner is about to get, which end at `lastOffset` or earlier. */
  guard(firstOffset: number, lastOffset: number): void {
    this.release(firstOffset);
    this.#guardedTo = lastOffset;
    this.#guardedLeft = this.#guardedRecords;
  }

  /**
   * Call this for each record that the owner gets or finishes, in order. The guard continues after the
   * suspects.
   */
  onDelivered(offset: number): void {
    if (this.isSuspect(offset)) {
      if (--this.#suspectsLeft === 0) this.#suspectsTo = offset;
    } else if (--this.#guardedLeft === 0) this.#guardedTo = Math.min(this.#guardedTo, offset);
  }

  /** Notes that the attempt with this number is about to begin. */
  begin(offset: number, attempt: number): void {
    this.#attempts = { ...NO_ATTEMPTS, offset, used: attempt - 1, hasBegun: true };
  }

  /**
   * Notes that an attempt has ended without success at `wallMs`, and that the record has now used `used`
   * attempts.
   */
  end(offset: number, used: number, wallMs: number, delayMs: number): void {
    const retryAtMs = Math.ceil(wallMs + delayMs);
    this.#attempts = { offset, used, hasBegun: false, retryAtMs, delayMs: Math.ceil(delayMs) };
  }

  /**
   * Notes that the owner has given up the records from `offset` on without a crash. Returns true if that has
   * changed the note. Inherited suspects stay, because a handover does not show that they are harmless.
   */
  release(offset = 0): boolean {
    const wasGuarded = this.#guardedTo >= offset;
    const hadBegun = this.#attempts.hasBegun && this.#attempts.offset >= offset;
    if (wasGuarded) this.#guardedTo = offset - 1;
    if (hadBegun) this.#attempts = { ...this.#attempts, hasBegun: false };
    return wasGuarded || hadBegun;
  }

  /** Forgets the records from `offset` on, whose offsets will belong to other records. */
  truncate(offset: number): void {
    this.release(offset);
    this.#suspectsTo = Math.min(this.#suspectsTo, offset - 1);
    if (this.#attempts.offset >= offset) this.#attempts = NO_ATTEMPTS;
  }

  /** Returns the metadata for a commit of `offset`. It is empty if there is nothing to note. */
  metadataAt(offset: number): string {
    const { used, hasBegun, retryAtMs, delayMs } = this.#attemptsOf(offset);
    const lastOffset = Math.max(this.#suspectsTo, this.#guardedTo, hasBegun ? offset : -1);
    const hasEnded = !hasBegun && (used > 0 || retryAtMs > 0);
    if (lastOffset < offset && !hasEnded) return '';
    const note: Note = {
      suspectsTo: lastOffset < offset ? -1 : lastOffset,
      attempts: used + Number(hasBegun) || undefined,
      retryAtMs: hasEnded ? retryAtMs : undefined,
      delayMs: retryAtMs > 0 ? delayMs : undefined,
      owner: this.#owner,
      inheritedTo: this.isSuspect(offset) ? this.#suspectsTo : undefined,
    };
    return PREFIX + JSON.stringify(note);
  }

  #attemptsOf(offset: number): Attempts {
    return this.#attempts.offset === offset ? this.#attempts : NO_ATTEMPTS;
  }
}
