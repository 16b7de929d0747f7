// Client for the console's HTTP API.

/** Marks a request as coming from the console's pages. */
const pageHeaders = { 'X-Requested-With': 'moldau' };
const jsonHeaders = { ...pageHeaders, 'Content-Type': 'application/json' };

/** The name that the API reports for an unauthenticated user. */
export const anonymous = 'anybody';

/** A failed request. The status is 0 if the server is unreachable. */
export class ApiError extends Error {
  /** @param {number} status @param {string} text */
  constructor(status, text) {
    super(text);
    this.status = status;
  }
}

/**
 * Converts an error response to an ApiError.
 * @param {Response} response
 */
async function errorOf(response) {
  if (response.status === 401) dispatchEvent(new Event('signed-out'));
  let text = `${response.status} ${response.statusText}`;
  try {
    /** @type {{error?: string, message?: string}} */
    const body = await response.json();
    text = body.error ?? body.message ?? text;
  } catch { /* The body is not JSON, so report the status. */ }
  return new ApiError(response.status, text);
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
  /** @type {RequestInit} */
  const init = { method, signal, headers: pageHeaders };
  if (body !== undefined) {
    init.headers = jsonHeaders;
    init.body = typeof body === 'string' || body instanceof Blob ? body : JSON.stringify(body);
  }
  let response;
  try {
    response = await fetch(path, init);
  } catch (err) {
    if (signal?.aborted) throw err;
    throw new ApiError(0, 'Cannot reach the console server. Check that it is running.');
  }
  if (!response.ok) throw await errorOf(response);
  return JSON.parse(await response.text() || 'null');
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
  const response = await fetch(path, body === undefined ? { signal, headers: pageHeaders } : { signal, method: 'POST', headers: jsonHeaders, body: JSON.stringify(body) });
  if (!response.ok || !response.body) throw await errorOf(response);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (rest + value).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      /** @type {T & {error?: string}} */
      const object = JSON.parse(line);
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
