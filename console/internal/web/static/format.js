// Formats numbers, sizes and times for display.
/** @import { TimeLag } from './types.js' */
import { wallClock, zoneLabel } from './zone.js';

const indentMax = 40; // levels
const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const tenths = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/**
 * Returns the placeholder for a number that is unknown (-1) or not computed yet (-2).
 * @param {number} n
 */
const missing = (n) => (n === -2 ? '…' : 'unknown');

/** @param {number} n */
export const number = (n) => (n < 0 ? missing(n) : whole.format(n));

/**
 * Formats a message count. With compaction or transactions, the count is only an upper bound.
 * @param {number} n @param {boolean} [atMost]
 */
export const messageCount = (n, atMost) => (atMost && n > 0 ? 'up to ' : '') + number(n);

/** @param {number} n */
export function rate(n) {
  return n < 0 ? missing(n) : n >= 10 ? whole.format(n) : n === 0 ? '0' : n < 0.1 ? '<0.1' : tenths.format(n);
}

/** @param {number} n */
export const perSecond = (n) => rate(n) + (n < 0 ? '' : '/s');

/** @param {number} n */
export function bytes(n) {
  if (n < 0) return missing(n);
  const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];
  let i = 0;
  while (n >= 1000 && i < units.length - 1) {
    n /= 1000;
    i++;
  }
  return (i === 0 ? whole : short).format(n) + ' ' + units[i];
}

/** @param {number} ms */
export function duration(ms) {
  const steps = /** @type {[number, string][]} */ ([[86400e3, 'day'], [3600e3, 'hour'], [60e3, 'min'], [1e3, 's']]);
  for (const [length, name] of steps) {
    if (ms >= 2 * length || (ms >= length && name !== 'day')) {
      const n = Math.round(ms / length);
      return `${whole.format(n)} ${name}${length >= 3600e3 && n !== 1 ? 's' : ''}`;
    }
  }
  return ms >= 1 ? `${Math.round(ms)} ms` : '0 s';
}

/** @param {TimeLag} lag */
export const timeLag = (lag) => (lag.atLeast ? 'over ' : '') + duration(lag.ms);

/**
 * Formats an instant with its time zone. The date is omitted if it is today.
 * @param {number} at
 */
export function time(at) {
  const date = new Date(at);
  if (Number.isNaN(date.getTime())) return String(at); // A producer can set any timestamp.
  const [day, clock] = wallClock(at).split(' ');
  return `${wallClock(Date.now()).startsWith(day) ? '' : day + ' '}${clock}.${String(date.getUTCMilliseconds()).padStart(3, '0')} ${zoneLabel(at)}`;
}

/** @param {number} at */
export const ago = (at) => (Date.now() - at < 2000 ? 'just now' : duration(Date.now() - at) + ' ago');

/** @param {string} ms The value of retention.ms. */
export const retention = (ms) => (Number(ms) < 0 ? 'unlimited' : duration(Number(ms)));

/** @param {number} n @param {string} noun */
export const count = (n, noun) => `${whole.format(n)} ${noun}${n === 1 ? '' : 's'}`;

/**
 * Indents valid JSON without parsing it. JSON.parse would round large numbers and reorder fields.
 * @param {string} json
 */
export function indent(json) {
  let depth = 0;
  const next = (/** @type {number} */ by) => '\n' + '  '.repeat(Math.min(depth += by, indentMax));
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (t) => {
    if (t === '{' || t === '[') return t + next(1);
    if (t === '}' || t === ']') return next(-1) + t;
    if (t === ',') return t + next(0);
    return t === ':' ? ': ' : t[0] === '"' ? t : t.replace(/\s/g, '');
  });
}
