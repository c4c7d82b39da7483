// Stands in for a company that delivers mail, and keeps the mails in memory. `POST /` sends a mail, and
// `GET /` lists them. It refuses about every third mail once, so that you can watch the retries.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

const mails = new Map();
const seen = new Set();

async function respond(request, response) {
  if (request.method !== 'POST')
    return response.setHeader('content-type', 'application/json').end(JSON.stringify([...mails.values()]));
  const mail = await json(request);
  // A request that repeats a key sends no second mail.
  const key = request.headers['idempotency-key'] ?? crypto.randomUUID();
  const isBusy = !seen.has(key) && seen.size % 3 === 1;
  seen.add(key);
  if (!isBusy) mails.set(key, mail);
  response.writeHead(isBusy ? 503 : 200).end();
}

createServer((request, response) => {
  respond(request, response).catch(() => response.writeHead(400).end());
}).listen(process.env.PORT ?? 8025);
