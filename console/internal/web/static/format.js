// Formats numbers, sizes and times for display.
/** @import { TimeLag } from './types.js' */
import { wallClock, zoneLabel } from './zone.js';

const indentMax = 40; // levels
const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const rough = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });
const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const dayMs = 86400e3;
/** @type {[number, string][]} */
const timeUnits = [[dayMs, 'day'], [3600e3, 'hour'], [60e3, 'min'], [1e3, 's'], [1, 'ms']];

/**
 * Returns the placeholder for a number that is unknown (-1) or not computed yet (-2).
 * @param {number} n
 */
const missing = (n) => (n === -2 ? '…' : 'unknown');

/** @param {number} n */
export const number = (n) => (n < 0 ? missing(n) : whole.format(n));

/**
 * Formats an offset. It has no separators, so that users can copy it into a filter or a command.
 * @param {number} n
 */
export const offset = (n) => (n < 0 ? missing(n) : String(n));

/**
 * Formats a message count. With compaction or transactions, the count is only an upper bound.
 * @param {number} n @param {boolean} [atMost]
 */
export const messageCount = (n, atMost) => (atMost && n > 0 ? 'up to ' : '') + number(n);

/** @param {number} n */
export function rate(n) {
  return n < 0 ? missing(n) : n >= 10 ? whole.format(n) : n === 0 ? '0' : n < 0.1 ? '<0.1' : rough.format(n);
}

/** @param {number} n */
export const perSecond = (n) => rate(n) + (n < 0 ? '' : '/s');

/** @param {number} n */
export function bytes(n) {
  if (n < 0) return missing(n);
  const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];
  let i = 0;
  while (n >= 999.5 && i < units.length - 1) {
    n /= 1000;
    i++;
  }
  return (i === 0 ? whole : short).format(n) + ' ' + units[i];
}

/**
 * Splits a duration into its units, from the largest one. A unit that it does not need is an empty string.
 * @param {number} ms
 */
function durationParts(ms) {
  const units = timeUnits.filter(([length]) => ms >= (length === dayMs ? 2 * dayMs : length));
  return units.map(([length, name], i) => {
    const n = Math.floor((i ? ms % units[i - 1][0] : ms) / length);
    return n ? `${whole.format(n)} ${name}${length >= 3600e3 && n !== 1 ? 's' : ''}` : '';
  });
}

/**
 * Formats a measured duration with its two largest units. It never rounds up.
 * @param {number} ms
 */
export function duration(ms) {
  if (ms >= 1000 && ms < 60e3) return `${Math.floor(ms / 100) / 10} s`;
  return durationParts(ms).slice(0, 2).filter(Boolean).join(' ') || '0 s';
}

/**
 * Formats a configured duration without rounding.
 * @param {number} ms
 */
export const exactDuration = (ms) => durationParts(ms).filter(Boolean).join(' ') || '0 s';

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

/** @param {number} ms */
const wholeSeconds = (ms) => ms - ms % 1000;

/** @param {number} at */
export const ago = (at) => (Date.now() - at < 2000 ? 'just now' : duration(wholeSeconds(Date.now() - at)) + ' ago');

/** @param {string} ms The value of retention.ms. */
export function retention(ms) {
  const endless = Number(ms) < 0 || Number(ms) > Number.MAX_SAFE_INTEGER; // Some tools set the largest long.
  return endless ? 'unlimited' : exactDuration(Number(ms));
}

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
