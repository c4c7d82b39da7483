// Calls the webhook at WEBHOOK_URL. Without that variable, it only prints the call.

export async function callWebhook(
  key: string,
  body: unknown,
  signal: AbortSignal,
): Promise<{ ok: boolean; status: number; retryAfterMs?: number | undefined }> {
  const url = process.env['WEBHOOK_URL'];
  if (url === undefined) {
    console.log('webhook', body);
    return { ok: true, status: 200 };
  }
  const headers = { 'content-type': 'application/json', 'idempotency-key': key };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body), signal });
  await response.body?.cancel();
  const retryAfterMs = parseRetryAfter(response.headers.get('retry-after') ?? '');
  return { ok: response.ok, status: response.status, retryAfterMs };
}

/** The header has seconds or a date (RFC 9110). */
function parseRetryAfter(value: string): number | undefined {
  const delayMs = /^\d+$/.test(value) ? 1_000 * Number(value) : Date.parse(value) - Date.now();
  return Number.isNaN(delayMs) ? undefined : Math.max(0, delayMs);
}
