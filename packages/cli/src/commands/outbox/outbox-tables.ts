// The relay's transactions on the outbox's tables. Any number of relays can run them at the same time.
//
// Contract: a batch keeps its rows and its number until it is confirmed or released, and the number rises
// only when it is confirmed. Each change names the random ID of its batch, so a stale relay changes nothing.
import { randomUUID } from 'node:crypto';
import { CommandFailure } from '../../exit.ts';
import { literal, type Database } from './database.ts';
import { ROW_COLUMNS } from './schema.ts';

export interface Destination {
  readonly kind: 'topic' | 'queue';
  readonly destination: string;
}

/**
 * What a statement could see. IDs do not commit in order, so they cannot tell which rows are new, but a
 * snapshot can. It is only meaningful to the run of the server that has made it.
 */
export interface Snapshot {
  readonly server: string;
  /** `XMIN:XMAX:RUNNING,RUNNING,...`, as `pg_current_snapshot` returns it. */
  readonly snapshot: string;
}

/**
 * Lets a query skip the index entries of sent rows, which an old snapshot keeps from being vacuumed. Of the
 * destination's rows that the snapshot has seen, none had a lower ID than `firstId`. Null means there were
 * none.
 */
export interface ScanStart extends Snapshot {
  readonly firstId: string | null;
}

export interface Batch extends Destination {
  readonly batch: string;
  readonly rowIds: readonly string[];
  readonly transactionalId: string;
  readonly number: number;
  /** The time since the batch got its transactional ID. */
  readonly ageMs: number;
}

export interface BatchLimits {
  readonly rows: number;
  /** A single row may exceed this. */
  readonly bytes: number;
}

export interface Taken {
  /** `leased` means that another relay is sending a batch. */
  readonly batch: Batch | 'leased' | undefined;
  /** False if the batch has all rows that were waiting. */
  readonly mayHaveMore: boolean;
  readonly scanStart: ScanStart;
}

export interface OutboxRow {
  readonly id: string;
  readonly uuid: string;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly deliverAtMs: number | null;
}

/**
 * Another relay leaves a batch alone for this long. That only saves work, because a second attempt is safe.
 */
const LEASE = `interval '5 seconds'`;
const DELETE_ROWS = 5_000;

/** The cluster must not get a batch or a writer that a crash of the database could take back. */
const DURABLY = `SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off';`;
const SERVER = 'extract(epoch FROM pg_postmaster_start_time())::text';
const SNAPSHOT = `${SERVER} AS server, pg_current_snapshot()::text AS snapshot`;
const NO_BATCH =
  'batch = NULL, row_ids = NULL, transactional_id = NULL, taken_at = NULL, relay = NULL, leased_until = NULL';

/**
 * Selects the oldest waiting row of each destination, and skips through the index to the next destination.
 */
export const OLDEST_ROWS = `
  WITH RECURSIVE oldest AS (
    (SELECT kind, destination, added_at FROM tidemark.outbox ORDER BY kind, destination, id LIMIT 1)
    UNION ALL
    SELECT next.* FROM oldest, LATERAL (
      SELECT kind, destination, added_at FROM tidemark.outbox
      WHERE (kind, destination) > (oldest.kind, oldest.destination) ORDER BY kind, destination, id LIMIT 1
    ) next
  ) SELECT * FROM oldest`;

/** Selects the rows that were committed after the snapshot. */
function rowsAfter({ snapshot }: Snapshot): string {
  const [, xmax = '', running = ''] = snapshot.split(':');
  const select = 'SELECT kind, destination, id FROM tidemark.outbox WHERE';
  // Rows from the dump of another server can have transaction IDs that lie in this server's future.
  return `${select} xid >= ${literal(xmax)} AND xid < pg_snapshot_xmax(pg_current_snapshot())
    UNION ALL ${select} xid = ANY (${literal(`{${running}}`)}::xid8[])`;
}

const isAt = ({ kind, destination }: Destination): string =>
  `kind = ${literal(kind)} AND destination = ${literal(destination)}`;

const isCurrent = (batch: Batch): string => `${isAt(batch)} AND batch = ${literal(batch.batch)}`;

/**
 * `ids` must be sorted. The range keeps the scan short, even if the planner uses the list only as a filter.
 */
const isAmong = (at: Destination, ids: readonly string[]): string =>
  `${isAt(at)} AND id BETWEEN ${ids[0]!} AND ${ids.at(-1)!} AND id = ANY ('{${ids.join()}}'::bigint[])`;

const insertDestination = ({ kind, destination }: Destination): string =>
  `INSERT INTO tidemark.outbox_destinations AS old (kind, destination)
   VALUES (${literal(kind)}, ${literal(destination)}) ON CONFLICT (kind, destination)`;

const reportRepeat = (cause: string): string =>
  `repeat_count = repeat_count + 1, repeated_at = now(), repeat_cause = ${literal(cause)}`;

export class OutboxTables {
  readonly #database: Database;
  readonly #relay = literal(randomUUID());
  readonly #idPrefix: string;

  /** `idPrefix` begins the transactional IDs of the batches that this relay takes. */
  constructor(database: Database, idPrefix: string) {
    this.#database = database;
    this.#idPrefix = idPrefix;
  }

  /** Lists the destinations that have got rows after `since`, or without it all that have waiting rows. */
  async poll(
    since: Snapshot | undefined,
  ): Promise<Snapshot & { readonly destinations: readonly Destination[] }> {
    const [row] = await this.#database.run<
      Snapshot & { destinations: Destination[] | null; isReplica: boolean }
    >(`
      WITH found AS MATERIALIZED (${since === undefined ? OLDEST_ROWS : rowsAfter(since)})
      SELECT ${SNAPSHOT}, pg_is_in_recovery() AS "isReplica",
        (SELECT json_agg(each) FROM (SELECT DISTINCT kind, destination FROM found) each) AS destinations`);
    const { server, snapshot, destinations, isReplica } = row!;
    if (isReplica)
      throw new CommandFailure('the database is a read-only replica', { hint: 'connect to the primary' });
    if (since !== undefined && since.server !== server) return this.poll(undefined);
    return { server, snapshot, destinations: destinations ?? [] };
  }

  /** Returns the destination's unconfirmed batch. If it has none, its oldest rows become one. */
  async take(at: Destination, limits: BatchLimits, start: ScanStart | undefined): Promise<Taken> {
    const firstId =
      start === undefined
        ? '0'
        : `(WITH added AS MATERIALIZED (${rowsAfter(start)})
            SELECT CASE WHEN ${SERVER} = ${literal(start.server)} THEN least(${start.firstId ?? 'NULL'}, min(id)) ELSE 0 END
            FROM added WHERE ${isAt(at)})`;
    const lease = `relay = ${this.#relay}, leased_until = clock_timestamp() + ${LEASE}`;
    // The first writer is not random. So the cluster notices if the database goes back to before this row.
    const writer = `coalesce(writer, (SELECT md5(concat_ws('/', installation, kind, destination))::uuid FROM tidemark.outbox_state))`;
    const result = `batch, row_ids AS "rowIds", transactional_id AS "transactionalId", number::float8,
      1000 * extract(epoch FROM clock_timestamp() - taken_at)::float8 AS "ageMs"`;
    // The first statement locks the destination, and the second sees what the previous holder has changed.
    const [row] = await this.#database.run<
      ScanStart & Omit<Batch, 'batch'> & { batch: string | null; isLeased: boolean; hasAll: boolean | null }
    >(`${DURABLY}
      ${insertDestination(at)} DO UPDATE SET number = old.number WHERE false;
      WITH oldest AS MATERIALIZED (
        SELECT id, size FROM tidemark.outbox WHERE ${isAt(at)} AND id >= ${firstId} ORDER BY id LIMIT ${limits.rows}
      ), chosen AS (
        SELECT array_agg(id ORDER BY id) AS ids
        FROM (SELECT id, size, sum(size) OVER (ORDER BY id) AS total FROM oldest) sums
        WHERE total <= ${limits.bytes} OR total = size
      ), begun AS (
        UPDATE tidemark.outbox_destinations
        SET batch = gen_random_uuid(), row_ids = ids, taken_at = clock_timestamp(), ${lease},
          transactional_id = ${literal(this.#idPrefix)} || ${writer}
        FROM chosen WHERE ${isAt(at)} AND batch IS NULL AND ids IS NOT NULL
        RETURNING ${result}, cardinality(ids) < ${limits.rows} AND cardinality(ids) = (SELECT count(*) FROM oldest) AS "hasAll"
      ), resumed AS (
        UPDATE tidemark.outbox_destinations SET ${lease}
        WHERE ${isAt(at)} AND batch IS NOT NULL
          AND (relay = ${this.#relay} OR leased_until NOT BETWEEN clock_timestamp() AND clock_timestamp() + ${LEASE})
        RETURNING ${result}, false
      )
      SELECT ${SNAPSHOT}, (SELECT min(id) FROM oldest) AS "firstId", own.*,
        (SELECT batch IS NOT NULL FROM tidemark.outbox_destinations WHERE ${isAt(at)}) AS "isLeased"
      FROM chosen LEFT JOIN (SELECT * FROM begun UNION ALL SELECT * FROM resumed) own ON true`);
    const {
      server,
      snapshot,
      firstId: first,
      batch,
      rowIds,
      transactionalId,
      number,
      ageMs,
      isLeased,
      hasAll,
    } = row!;
    const scanStart = { server, snapshot, firstId: first };
    if (batch === null) return { batch: isLeased ? 'leased' : undefined, mayHaveMore: isLeased, scanStart };
    const { kind, destination } = at;
    return {
      batch: { kind, destination, batch, rowIds, transactionalId, number, ageMs },
      mayHaveMore: hasAll !== true,
      scanStart,
    };
  }

  /**
   * Returns no rows if the batch has ended. This is not part of `take`, whose lock would stay until a frozen
   * relay has read all of a large response.
   */
  read(batch: Batch): Promise<OutboxRow[]> {
    return this.#database.run<OutboxRow>(`
      SELECT id, uuid, key, value, headers, ceil(1000 * extract(epoch FROM deliver_at))::float8 AS "deliverAtMs"
      FROM tidemark.outbox WHERE ${isAmong(batch, batch.rowIds)}
        AND EXISTS (SELECT FROM tidemark.outbox_destinations WHERE ${isCurrent(batch)})
      ORDER BY id`);
  }

  /**
   * Ends a batch whose rows `sentIds` the cluster has stored, and returns whether it was still current. This
   * needs no sync, because after a crash the batch is sent again with the same number.
   */
  async confirm(batch: Batch, sentIds: readonly string[], repeatCause?: string): Promise<boolean> {
    const ended = await this.#database.run(`SET LOCAL synchronous_commit = off;
      WITH ended AS (
        UPDATE tidemark.outbox_destinations SET number = number + 1, error = NULL, ${NO_BATCH}
          ${repeatCause === undefined ? '' : `, ${reportRepeat(repeatCause)}`}
        WHERE ${isCurrent(batch)} RETURNING 1
      ), sent AS (
        DELETE FROM tidemark.outbox WHERE ${isAmong(batch, sentIds)} AND EXISTS (SELECT FROM ended)
        RETURNING ${ROW_COLUMNS}
      ), kept AS (
        INSERT INTO tidemark.outbox_sent (${ROW_COLUMNS}) SELECT * FROM sent
      ) SELECT FROM ended`);
    return ended.length > 0;
  }

  /**
   * Ends a batch that the cluster has not stored, and optionally sets one of its rows aside. The next batch
   * gets the same number, so the cluster refuses it if another relay has stored this one meanwhile.
   */
  async release(batch: Batch, refused?: { readonly id: string; readonly error: string }): Promise<boolean> {
    const setAside =
      refused &&
      `, refused AS (
        DELETE FROM tidemark.outbox WHERE ${isAmong(batch, [refused.id])} AND EXISTS (SELECT FROM ended)
        RETURNING ${ROW_COLUMNS}
      ), kept AS (
        INSERT INTO tidemark.outbox_set_aside (${ROW_COLUMNS}, error) SELECT *, ${literal(refused.error)} FROM refused
      )`;
    const ended = await this.#database.run(`
      WITH ended AS (
        UPDATE tidemark.outbox_destinations SET error = NULL, ${NO_BATCH} WHERE ${isCurrent(batch)} RETURNING 1
      ) ${setAside ?? ''} SELECT FROM ended`);
    return ended.length > 0;
  }

  /**
   * Ends a batch whose outcome cannot be found out, records that rows may be repeated, and continues with a
   * new transactional ID. Returns whether the batch was still current.
   */
  async changeWriter(batch: Batch, cause: string): Promise<boolean> {
    const ended = await this.#database.run(`${DURABLY}
      UPDATE tidemark.outbox_destinations SET writer = gen_random_uuid(), ${NO_BATCH}, ${reportRepeat(cause)}
      WHERE ${isCurrent(batch)} RETURNING 1`);
    return ended.length > 0;
  }

  /** Stores why the destination's rows are waiting, for `tidemark outbox status`. */
  async recordError(at: Destination, error: string): Promise<void> {
    await this.#database.run(`${insertDestination(at)} DO NOTHING;
      UPDATE tidemark.outbox_destinations SET error = ${literal(error)}
      WHERE ${isAt(at)} AND error IS DISTINCT FROM ${literal(error)}`);
  }

  /** Deletes some of the rows that were sent over `keepMs` ago. Returns true if more of them may be left. */
  async deleteSent(keepMs: number): Promise<boolean> {
    // `resend` holds the lock on the state while it checks and moves rows.
    const [row] = await this.#database.run<{ count: number }>(`SET LOCAL synchronous_commit = off;
      WITH state AS (
        SELECT deleted_until FROM tidemark.outbox_state FOR UPDATE SKIP LOCKED
      ), deleted AS (
        DELETE FROM tidemark.outbox_sent WHERE ctid = ANY (ARRAY(
          SELECT ctid FROM tidemark.outbox_sent
          WHERE sent_at < now() - make_interval(secs => ${keepMs / 1_000}) AND EXISTS (SELECT FROM state)
          ORDER BY sent_at LIMIT ${DELETE_ROWS}
        )) RETURNING sent_at
      ), noted AS (
        UPDATE tidemark.outbox_state SET deleted_until = greatest(deleted_until, (SELECT max(sent_at) FROM deleted))
        WHERE EXISTS (SELECT FROM deleted)
      ) SELECT count(*)::integer FROM deleted`);
    return row!.count === DELETE_ROWS;
  }
}
