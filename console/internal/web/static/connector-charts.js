// The charts on the page of a connector.
/** @import { Context } from './page.js' */
/** @import { Point } from './types.js' */
import { chart, durationSteps } from './charts.js';
import { h } from './dom.js';
import { bytes, duration, number, rate } from './format.js';
import { poll } from './page.js';

/** @typedef {{series: Record<string, Point[] | undefined>, missing_workers: string[]}} ConnectorMetrics */

/** @param {number} v */
const perSecond = (v) => `${rate(v)}/s`;

/** @param {ConnectorMetrics} metrics */
function charts({ series, missing_workers: missing }) {
  /** @type {(title: string, name: string, format: (v: number) => string) => HTMLElement | null} */
  const ifNotZero = (title, name, format) => (series[name]?.some((p) => p.v > 0) ? chart(title, series[name] ?? null, format) : null);
  const sourceLag = series.source_lag_seconds?.map((p) => ({ t: p.t, v: p.v * 1000 }));
  return [
    h('h2', { class: 'section' }, 'Last 30 minutes'),
    missing.length ? h('div', { class: 'note' }, `The charts omit the tasks of workers that did not respond: ${missing.join(', ')}.`) : null,
    h('div', { class: 'grid wide' },
      chart('Messages', series.records_per_second ?? null, perSecond),
      series.sink_lag_records ? chart('Lag (messages)', series.sink_lag_records, number) : null,
      sourceLag ? chart('Lag (time)', sourceLag, duration, durationSteps) : null,
      series.retained_wal_bytes ? chart('Retained WAL', series.retained_wal_bytes, bytes) : null,
      ifNotZero('Failed tasks', 'failed_tasks', number),
      ifNotZero('Retries', 'retries_per_second', perSecond),
      ifNotZero('Skipped messages', 'skipped_per_second', perSecond),
      ifNotZero('Dead letters', 'dead_letters_per_second', perSecond)),
  ];
}

/**
 * Creates the charts of a connector. The element stays empty if the worker has no metrics endpoint, as in Kafka Connect.
 * @param {Context} c
 * @param {string} path The connector's path in the API.
 */
export function connectorCharts(c, path) {
  const load = () => /** @type {Promise<ConnectorMetrics>} */ (c.get(path + '/metrics')).then((metrics) => ({ metrics }), () => ({ metrics: null }));
  return poll(c, load, ({ metrics }) => (metrics?.series ? charts(metrics) : null)).box;
}
