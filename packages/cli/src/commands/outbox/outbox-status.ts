// Reads the state of an outbox from the database alone, so that it is also known while no relay runs.
import { formatAge } from '../../output/quantity.ts';
import type { Database } from './database.ts';
import { nameOf } from './destination-sender.ts';
import { OLDEST_ROWS, type Destination } from './outbox-tables.ts';

/** Rows are counted up to this number, so that a large backlog does not slow down each check. */
export const MAX_COUNT = 100_000;
const MAX_LISTED_ROWS = 20;
const MAX_WAIT_MS = 60_000;
const RECENT_REPEAT_MS = 3_600_000;

export interface DestinationStatus extends Destination {
  /** The number of waiting rows, up to `MAX_COUNT`. */
  readonly waiting: number;
  /** The time since the first of them was added, or 0. */
  readonly oldestAgeMs: number;
  /** Why the last attempt to send them has failed. */
  readonly error: string | null;
  readonly setAside: number;
  /** How often the relay could not rule out that it stored rows twice, with the last time and cause. */
  readonly repeats: number;
  readonly repeatAgeMs: number | null;
  readonly repeatCause: string | null;
}

export interface SetAsideRow extends Destination {
  readonly id: string;
  readonly ageMs: number;
  readonly error: string;
}

export interface OutboxStatus {
  readonly healthy: boolean;
  /** One sentence for each problem, with the next step. */
  readonly reasons: readonly string[];
  readonly destinations: readonly DestinationStatus[];
  /** The first rows that are set aside. */
  readonly setAside: readonly SetAsideRow[];
}

const ageMs = (time: string): string => `floor(1000 * extract(epoch FROM clock_timestamp() - ${time}))`;

export async function readOutboxStatus(database: Database): Promise<OutboxStatus> {
  const [row] = await database.run<{
    destinations: DestinationStatus[] | null;
    setAside: SetAsideRow[] | null;
  }>(`
    WITH waiting AS (
      SELECT *, (
        SELECT count(*) FROM (
          SELECT FROM tidemark.outbox WHERE kind = first.kind AND destination = first.destination LIMIT ${MAX_COUNT}
        ) counted
      ) AS rows FROM (${OLDEST_ROWS}) first
    ), refused AS (
      SELECT kind, destination, count(*) AS rows FROM tidemark.outbox_set_aside GROUP BY kind, destination
    ), destinations AS (
      SELECT kind, destination, coalesce(waiting.rows, 0) AS waiting,
        greatest(0, ${ageMs('added_at')}) AS "oldestAgeMs", CASE WHEN waiting.rows > 0 THEN error END AS error,
        coalesce(refused.rows, 0) AS "setAside", coalesce(repeat_count, 0) AS repeats,
        ${ageMs('repeated_at')} AS "repeatAgeMs", repeat_cause AS "repeatCause"
      FROM tidemark.outbox_destinations
        FULL JOIN waiting USING (kind, destination) FULL JOIN refused USING (kind, destination)
      ORDER BY destination, kind
    ), listed AS (
      SELECT id::text, kind, destination, ${ageMs('set_aside_at')} AS "ageMs", error
      FROM tidemark.outbox_set_aside each ORDER BY each.id LIMIT ${MAX_LISTED_ROWS}
    )
    SELECT (SELECT json_agg(destinations) FROM destinations) AS destinations,
      (SELECT json_agg(listed) FROM listed) AS "setAside"`);
  const destinations = row!.destinations ?? [];
  const reasons = destinations.flatMap(reasonsOf);
  return { healthy: reasons.length === 0, reasons, destinations, setAside: row!.setAside ?? [] };
}

function reasonsOf(status: DestinationStatus): string[] {
  const { oldestAgeMs, error, setAside, repeatAgeMs, repeatCause } = status;
  const reasons = [];
  if (oldestAgeMs > MAX_WAIT_MS)
    reasons.push(
      `a row has waited for ${formatAge(oldestAgeMs)}: ${error ?? 'check that `tidemark outbox relay` runs, and keeps up'}`,
    );
  if (setAside > 0)
    reasons.push(
      `${setAside === 1 ? '1 row is' : `${setAside} rows are`} set aside: remove the cause, and run \`tidemark outbox resend --set-aside\``,
    );
  if (repeatAgeMs !== null && repeatAgeMs < RECENT_REPEAT_MS)
    reasons.push(`rows may have been repeated ${formatAge(repeatAgeMs)} ago: ${repeatCause ?? ''}`);
  return reasons.map((reason) => `${nameOf(status)}: ${reason}`);
}
