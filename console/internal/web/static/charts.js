// Charts, sparklines and usage bars.
/** @import { Point } from './types.js' */
import { h, svg } from './dom.js';
import { Plot } from './plot.js';

/**
 * Returns the SVG path of a series, scaled to the given size, maximum value and time range.
 * @param {Point[]} points
 * @param {number} width
 * @param {number} height
 * @param {number} top
 * @param {number} from
 * @param {number} to
 */
function path(points, width, height, top, from, to) {
  return points.map((p, i) => `${i ? 'L' : 'M'}${((p.t - from) / Math.max(to - from, 1) * width).toFixed(1)} ${(height - Math.min(p.v / top, 1) * height).toFixed(1)}`).join('');
}

/**
 * Creates a sparkline for a table row.
 * @param {Point[] | null} points
 * @param {string} color A color class of the style sheet.
 * @param {{line: Point[] | null}[]} rows All rows of the table, which share the time axis.
 */
export function sparkline(points, color, rows) {
  const image = svg('svg', { class: 'spark', viewBox: '0 0 96 24', 'aria-hidden': 'true' });
  if (points && points.length > 1) {
    const top = Math.max(...points.map((p) => p.v)) * 1.05 || 1;
    const flat = points.every((p) => p.v === 0);
    const times = rows.flatMap(({ line }) => (line?.length ? [line[0].t, line[line.length - 1].t] : []));
    const d = path(points, 96, 22, top, Math.min(...times), Math.max(...times));
    image.append(svg('path', { d, fill: 'none', class: 'line ' + (flat ? 'muted' : color) }));
  }
  return image;
}

/** The distances between the labels of an axis of whole numbers. */
export const wholeSteps = Array.from({ length: 16 }, (_, power) => [1, 2, 5].map((n) => n * 10 ** power)).flat();

/** The distances between the labels of an axis of durations, in milliseconds. */
export const durationSteps = [
  100, 250, ...[1e3, 60e3].flatMap((unit) => [1, 2, 5, 10, 15, 30].map((n) => n * unit)), ...[1, 2, 3, 6, 12].map((n) => n * 3600e3), ...wholeSteps.map((n) => n * 86400e3),
];

/**
 * Creates a chart of one series. Its heading shows the maximum value.
 * @param {string} title
 * @param {Point[] | null} points
 * @param {(v: number) => string} format Formats a value with its unit.
 * @param {number[]} [steps]
 */
export function chart(title, points, format, steps = wholeSteps) {
  if (!points || points.length < 2) return h('div', { class: 'card' }, h('h2', null, title), h('p', { class: 'empty' }, 'Collecting data…'));
  const values = points.map((p) => p.v);
  return h('div', { class: 'card chart' },
    h('h2', null, title, ' ', h('small', { class: 'nowrap' }, `· max ${format(Math.max(...values))}`)),
    new Plot({ title, times: points.map((p) => p.t), lines: [{ name: title.replace(/,.*/, ''), values }], format, steps }));
}

const warningShare = 0.9; // A usage bar above this fraction is highlighted.

/** @param {number} share @param {string} label */
export const usageBar = (share, label) => h('div', { class: 'bar', role: 'img', 'aria-label': label }, h('i', { class: share > warningShare ? 'warn' : null, style: { width: `${Math.min(Math.max(share, 0), 1) * 100}%` } }));
