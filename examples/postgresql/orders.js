// What a shop needs to store an order and publish its event, both or neither. Copy this into your
// application.
const TOPIC = 'order-events';

export const SCHEMA = `
  CREATE TABLE orders (id text PRIMARY KEY, item text NOT NULL);
  -- The outcome of each prepared transaction. The first one counts, because the token is the primary key.
  CREATE TABLE event_outcomes (token text PRIMARY KEY, outcome text NOT NULL, decided_at timestamptz DEFAULT now());
`;

/**
 * Stores the order and publishes its event. If this fails, neither has happened, unless the process ends:
 * then the next one decides.
 * @param {import('pg').Pool} database
 * @param {import('@tidemark/client').Producer} producer
 * @param {{ id: string, item: string }} order
 * @param {(step: string) => Promise<void>} reached  called after each step, so that the demo can kill something there
 */
export async function placeOrder(database, producer, order, reached) {
  const event = await producer.prepareTransaction(async (tx) => {
    await tx.send({ topic: TOPIC, key: order.id, value: JSON.stringify(order) });
    await reached('event sent');
  });
  await reached('event prepared');
  try {
    await inTransaction(database, async (client) => {
      await client.query('INSERT INTO orders VALUES ($1, $2)', [order.id, order.item]);
      await client.query("INSERT INTO event_outcomes VALUES ($1, 'commit')", [event.token]);
      await reached('rows inserted');
    });
  } catch (error) {
    // If the connection was lost during COMMIT, the database may have carried it out.
    if ((await outcomeOf(database, event.token)) === 'abort') {
      await event.abort();
      throw error;
    }
  }
  await reached('database committed');
  await event.commit();
  await reached('event committed');
}

/**
 * Returns the outcome of a prepared transaction, for `onPreparedTransaction`. If there is none yet, it
 * becomes `abort`, and the process that has prepared the transaction can no longer commit the order. If it is
 * just committing, the first query waits for that.
 * @param {import('pg').Pool} database
 * @param {string} token
 * @returns {Promise<'abort' | 'commit'>}
 */
export async function outcomeOf(database, token) {
  await database.query("INSERT INTO event_outcomes VALUES ($1, 'abort') ON CONFLICT DO NOTHING", [token]);
  const { rows } = await database.query('SELECT outcome FROM event_outcomes WHERE token = $1', [token]);
  return rows[0].outcome;
}

async function inTransaction(database, work) {
  const client = await database.connect();
  let failure;
  try {
    await client.query('BEGIN');
    await work(client);
    await client.query('COMMIT');
  } catch (error) {
    failure = error;
    throw error;
  } finally {
    // Closes the connection after an error, which also rolls back.
    client.release(failure);
  }
}
