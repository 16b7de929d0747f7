// Client for the console's HTTP API.

/** Marks a request as coming from the console's pages. */
const pageHeaders = { 'X-Requested-With': 'moldau' };
const jsonHeaders = { ...pageHeaders, 'Content-Type': 'application/json' };

/** The name that the API reports for an unauthenticated user. */
export const anonymous = 'anybody';

/** @typedef {{name: string, seen: string, current: string}} Difference */

/** A failed request. The status is 0 if the server is unreachable. */
export class ApiError extends Error {
  /**
   * @param {number} status @param {string} text
   * @param {Difference[]} [conflict] The values that have changed since the user saw them.
   */
  constructor(status, text, conflict = []) {
    super(text);
    this.status = status;
    this.conflict = conflict;
  }
}

const unreachable = 'Cannot reach the console server. Check that it is running.';
const unanswered = 'The console server did not respond, so the change may or may not have been applied. '
  + 'Check that the server is running, and submit again. The change will not be applied twice.';
const interrupted = 'The connection to the console server ended early. Check that it is running, and try again.';
const foreign = 'The response did not come from the console. Check the proxy in front of it, and reload the page.';

/**
 * Converts an error response to an ApiError.
 * @param {Response} response
 */
async function errorOf(response) {
  if (response.status === 401) dispatchEvent(new Event('signed-out'));
  /** @type {{error?: string, message?: string, conflict?: Difference[]} | null} */
  const body = await response.json().catch(() => null);
  const fallback = `The request failed with HTTP status ${response.status}. `
    + 'Check that the console and its services are running, and try again.';
  return new ApiError(response.status, body?.error ?? body?.message ?? fallback, body?.conflict);
}

/**
 * Reports whether a request changes something. Previews and validations do not.
 * @param {string} method @param {string} path
 */
export const isWrite = (method, path) => (
  method !== 'GET' && !/[?&]dry=|\/config\/validate$|\/registry\/compatibility\//.test(path));

/** The console's position in its writes, from the latest response. See console/api/repeats.go. */
let position = '';

/**
 * The latest write, if its response is missing. The same request is then a retry, and gets the same ID.
 * @type {{method: string, path: string, body: unknown, id: string, position: string} | null}
 */
let unconfirmed = null;

/**
 * Reports whether a write to a path has lost its response. A check before its retry would find its own effect.
 * @param {string} path The end of the path.
 */
export const isUnconfirmed = (path) => unconfirmed?.path.endsWith(path) ?? false;

/**
 * Returns the headers with which the console applies a write only once.
 * @param {string} method @param {string} path @param {unknown} body
 * @returns {Record<string, string>}
 */
function identify(method, path, body) {
  dispatchEvent(new Event('writing'));
  if (unconfirmed?.method === method && unconfirmed.path === path && unconfirmed.body === body) {
    return { 'Idempotency-Key': unconfirmed.id, 'Moldau-Retry-After-Writes': unconfirmed.position };
  }
  const id = crypto.getRandomValues(new Uint32Array(4)).join('-'); // randomUUID requires HTTPS.
  unconfirmed = { method, path, body, id, position };
  return { 'Idempotency-Key': id };
}

/**
 * Sends a request and reads its successful response. All requests of the pages pass through here.
 * @template T
 * @param {string} method @param {string} path @param {unknown} content @param {AbortSignal | undefined} signal
 * @param {(response: Response) => Promise<T>} read
 */
async function exchange(method, path, content, signal, read) {
  const isRaw = content === undefined || typeof content === 'string' || content instanceof Blob;
  const body = isRaw ? content : JSON.stringify(content), writes = isWrite(method, path);
  /** @type {Record<string, string>} */
  const headers = { ...(body === undefined ? pageHeaders : jsonHeaders), ...(writes && identify(method, path, body)) };
  const confirm = () => {
    if (unconfirmed?.id === headers['Idempotency-Key']) unconfirmed = null;
  };
  let response, result;
  try {
    response = await fetch(path, { method, signal, headers, body });
    if (response.ok) result = await read(response);
  } catch (err) {
    if (!signal?.aborted) throw new ApiError(0, writes ? unanswered : unreachable);
    confirm(); // The user has stopped it, so the same request is a new one.
    throw err;
  }
  const isOwn = response.headers.has('Moldau-Writes');
  position = response.headers.get('Moldau-Writes') ?? position;
  if (writes && !isOwn && [502, 504].includes(response.status)) throw new ApiError(response.status, unanswered);
  if (isOwn || response.ok) confirm();
  if (!response.ok) throw await errorOf(response);
  if (response.headers.has('Moldau-Replayed')) dispatchEvent(new Event('replayed'));
  return /** @type {T} */ (result);
}

/** @param {string} text */
function parse(text) {
  try {
    return JSON.parse(text);
  } catch {
    throw new ApiError(502, foreign);
  }
}

/**
 * Sends a request and returns the JSON of the response. The caller declares the response type.
 * @template T
 * @param {string} method
 * @param {string} path
 * @param {unknown} [body] A string or Blob is sent unchanged, and other values are sent as JSON.
 * @param {AbortSignal} [signal]
 * @returns {Promise<T>}
 */
export async function request(method, path, body, signal) {
  return parse(await exchange(method, path, body, signal, (response) => response.text()) || 'null');
}

/**
 * Reads a streamed response and calls onLine for each line of JSON.
 * @template T
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {(line: T) => void} onLine
 * @param {object} [body] With a body, the request is a POST.
 */
export async function stream(path, signal, onLine, body) {
  const bytes = await exchange(body === undefined ? 'GET' : 'POST', path, body, signal, async (r) => r.body);
  if (!bytes) return;
  const reader = bytes.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    const { done, value } = await reader.read().catch((/** @type {unknown} */ err) => {
      throw signal.aborted ? err : new ApiError(0, interrupted);
    });
    if (done) return;
    const lines = (rest + value).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      /** @type {T & {error?: string}} */
      const object = parse(line);
      if (object.error) throw new ApiError(502, object.error);
      onLine(object);
    }
  }
}

/** @typedef {Record<string, string | number | boolean | null | undefined>} Params */

/**
 * Builds a query string and omits the empty parameters.
 * @param {Params} params
 */
export function query(params) {
  const q = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== '' && value !== null && value !== undefined && value !== false) q.set(name, String(value === true ? 1 : value));
  }
  const text = q.toString();
  return text ? '?' + text : '';
}
