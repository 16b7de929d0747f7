// The time zone in which the pages display and read times.

const preferenceKey = 'moldau.zone';

/** @param {string} timeZone */
const wallFormat = (timeZone) => new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' });

/**
 * Reports whether the browser knows a time zone.
 * @param {string | null} name
 * @returns {name is string}
 */
function known(name) {
  try {
    return !!name && !!wallFormat(name);
  } catch {
    return false;
  }
}

const browserZone = [Intl.DateTimeFormat().resolvedOptions().timeZone].find(known) ?? 'UTC';

/** The name of the current time zone. */
export let zone = browserZone;
let format = wallFormat(zone);

/**
 * Reports whether a filter compares the timestamp of a message, or compares any field with a date.
 * @param {string} filter
 */
const comparesTime = (filter) => /(^|[\s(!&|])time(stamp)?\s*[<>=!]|[<>=]\s*["']?\d{4}-\d\d-\d\d/i.test(filter);

/**
 * Returns the `tz` parameter that must accompany a message filter, in requests and in shared URLs.
 * @param {string} filter
 */
export const zoneOf = (filter) => (comparesTime(filter) ? zone : '');

/**
 * Selects the time zone of a page. A URL that filters by time determines the zone, so that it finds
 * the same messages for every user. Without `tz`, such a filter is in UTC, as it is in the API.
 * @param {URLSearchParams} query
 */
export function selectZone(query) {
  zone = [query.get('tz'), comparesTime(query.get('q') ?? '') ? 'UTC' : null, localStorage.getItem(preferenceKey)].find(known) ?? browserZone;
  format = wallFormat(zone);
}

/** Returns the time zones that the user can choose from. */
export const zoneChoices = () => [...new Set([browserZone, 'UTC', zone])];

/**
 * Stores the user's choice in the browser.
 * @param {string} name
 */
export function preferZone(name) {
  if (name === browserZone) localStorage.removeItem(preferenceKey);
  else localStorage.setItem(preferenceKey, name);
}

/**
 * Returns the date and time of day at an instant, as in 2026-12-24 18:30:00.
 * @param {number} at
 */
export const wallClock = (at) => format.format(at);

/** @param {string} wall */
const asUtc = (wall) => Date.parse(wall.replace(' ', 'T') + 'Z');

/** @param {number} at */
const offsetMs = (at) => asUtc(wallClock(at)) - Math.floor(at / 1000) * 1000;

/**
 * Returns the offset of the zone at an instant, as in UTC, UTC+1 or UTC-3:30.
 * @param {number} at
 */
export function zoneLabel(at) {
  const offset = Math.round(offsetMs(at) / 60_000), minutes = Math.abs(offset);
  if (Number.isNaN(offset)) return zone; // The year has more than four digits.
  if (!offset) return 'UTC';
  return `UTC${offset < 0 ? '-' : '+'}${Math.floor(minutes / 60)}${minutes % 60 ? ':' + String(minutes % 60).padStart(2, '0') : ''}`;
}

/**
 * Converts the value of a datetime-local input to an ISO 8601 timestamp in UTC.
 * @param {string} value
 */
export function fromInput(value) {
  const wall = asUtc(value);
  return new Date(wall - offsetMs(wall - offsetMs(wall))).toISOString(); // The first estimate can be on the wrong side of a clock change.
}

/**
 * Converts the result of fromInput back. It returns '' for any other text, and for an instant that
 * an input cannot express because a clock change repeats its time of day.
 * @param {string} timestamp
 */
export function toInput(timestamp) {
  if (!/^[12]\d{3}-.*:00\.000Z$/.test(timestamp) || !Date.parse(timestamp)) return '';
  const value = wallClock(Date.parse(timestamp)).replace(' ', 'T');
  return fromInput(value) === timestamp ? value : '';
}
