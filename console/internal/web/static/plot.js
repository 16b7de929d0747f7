// The time series chart. Charts on one page share their cursor.
/** @import { uPlot } from './third-party/uplot.js' */
import { h, render } from './dom.js';
import { wallClock, zone, zoneLabel } from './zone.js';

/** @typedef {{name: string, values: (number | null)[], href?: string, color?: number, tone?: string}} Line */
/** @typedef {{at: number, kind: string, text: string}} Mark */

/**
 * @typedef {object} PlotData
 * @property {string} title
 * @property {number[]} times In milliseconds.
 * @property {Line[]} lines
 * @property {(v: number) => string} format Formats a value with its unit.
 * @property {number[]} [steps] The distances that two labels of the y-axis may have.
 * @property {Mark[]} [marks]
 * @property {number} [omitted] The number of lines that did not fit.
 * @property {[number, number]} [highlight] A time range to show as selected.
 * @property {(from: number, to: number) => void} [select] Receives the range that the user has dragged over or clicked.
 */

const height = 150, colors = 8;
const timeSteps = [1e3, 60e3].flatMap((unit) => [1, 2, 3, 5, 10, 15, 20, 30].map((n) => n * unit))
  .concat([1, 2, 3, 4, 6, 12, 24].map((n) => n * 3600e3));
const clickMs = 10_000; // A click selects this much time on both sides.

/** Resolves a CSS color, which a canvas cannot do. @param {Element} within @param {string} css */
function resolve(within, css) {
  const probe = within.appendChild(h('i', { style: { color: css } })), { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}

/** Returns a CSS color. After the palette, the golden angle keeps hues apart. @param {Line} line @param {number} i */
function colorOf({ tone, color }, i) {
  const n = color ?? i, hue = Math.round(n * 137.5) % 360, shade = n % 2 * 12;
  if (tone || n < colors) return `var(--${tone ?? 'series-' + n})`;
  return `light-dark(hsl(${hue} 50% ${36 + shade}%), hsl(${hue} 50% ${60 + shade}%))`;
}

/** A chart with a legend. It loads the library on first use, and holds a canvas only while it is in the document. */
export class Plot extends HTMLElement {
  /** @type {PlotData} */
  #data;
  /** @type {InstanceType<typeof uPlot> | undefined} */
  #plot;
  #area = h('div', { class: 'plot', role: 'img' });
  #legend = h('ul', { class: 'legend' });
  #time = h('small', { class: 'plot-time' });
  #overlay = h('div', { class: 'plot-marks' });
  #connected = new AbortController();

  /** @param {PlotData} data */
  constructor(data) {
    super();
    this.#data = data;
  }

  connectedCallback() {
    this.#connected = new AbortController();
    const { signal } = this.#connected;
    const sizes = new ResizeObserver(() => this.#plot?.setSize({ width: this.#area.clientWidth, height }));
    sizes.observe(this.#area);
    signal.addEventListener('abort', () => sizes.disconnect());
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => this.#create(), { signal });
    this.replaceChildren(this.#time, this.#area, this.#legend);
    this.#renderLegend();
    this.#create();
  }

  disconnectedCallback() {
    this.#connected.abort();
    this.#plot?.destroy();
    this.#plot = undefined;
  }

  /** Shows new data. The cursor and a selection in progress remain. @param {PlotData} data */
  update(data) {
    const shape = (/** @type {PlotData} */ d) => JSON.stringify(
      [d.omitted, d.lines.map((line, i) => [line.name, line.href, colorOf(line, i)])]);
    const same = shape(data) === shape(this.#data);
    this.#data = data;
    if (!same) {
      this.#renderLegend();
      this.#create();
    }
    if (same) this.#plot?.setData([data.times, ...data.lines.map((line) => line.values)]);
    this.#showValues();
  }

  async #create() {
    const { uPlot } = await import('./third-party/uplot.js');
    if (!this.isConnected) return;
    this.#plot?.destroy();
    const { times, lines, steps, select } = this.#data, muted = resolve(this, 'var(--muted)');
    const axis = { stroke: muted, font: '11px system-ui, sans-serif', ticks: { show: false }, gap: 4 };
    const plot = this.#plot = new uPlot({
      width: this.#area.clientWidth, height, ms: 1, padding: [8, 26, 0, 0], legend: { show: false },
      tzDate: (at) => uPlot.tzDate(new Date(at), zone),
      cursor: { y: false, sync: { key: 'page', filters: { pub: (type) => type === 'mousemove' || type === 'mouseleave' } }, drag: { x: !!select, setScale: false, dist: 4 } },
      scales: { y: { range: (_, __, max) => [0, max * 1.08 || 1] } },
      axes: [
        { ...axis, size: 26, gap: 9, space: 58, incrs: timeSteps, grid: { show: false },
          values: (_, all, __, ___, step) => all.map((at) => wallClock(at).slice(11, step < 60_000 ? 19 : 16)) },
        { ...axis, size: 66, space: 26, incrs: steps, grid: { stroke: resolve(this, 'var(--line)'), width: 1 },
          values: (_, all) => all.map((v) => this.#data.format(v)) },
      ],
      series: [{}, ...lines.map((line, i) => {
        const stroke = resolve(this, colorOf(line, i));
        const isolated = (/** @type {number} */ at) => this.#data.lines[i].values.slice(Math.max(at - 1, 0), at + 2).filter((v) => v !== null).length === 1;
        const points = { show: false, size: 4, fill: stroke, filter: () => this.#data.times.flatMap((_, at) => (isolated(at) ? [at] : [])) };
        return { stroke, width: 1.6, points, fill: lines.length === 1 ? stroke.replace(')', ', 0.1)') : undefined };
      })],
      hooks: { setCursor: [() => this.#showValues()], draw: [(u) => this.#drawMarks(u)] },
    }, [times, ...lines.map((line) => line.values)], this.#area);
    plot.under.append(this.#overlay);
    if (select) this.#followSelection(plot);
  }

  /** @param {InstanceType<typeof uPlot>} plot */
  #followSelection(plot) {
    plot.over.classList.add('selectable');
    plot.over.addEventListener('mousedown', (down) => {
      if (down.button !== 0) return;
      addEventListener('mouseup', (up) => {
        const { left, width } = plot.over.getBoundingClientRect();
        const [from, to] = [down, up].map((e) => Math.round(plot.posToVal(Math.min(Math.max(e.clientX - left, 0), width), 'x'))).sort((a, b) => a - b);
        const margin = Math.abs(up.clientX - down.clientX) < 4 ? clickMs : 0;
        plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
        this.#data.select?.(from - margin, to + margin + 1);
      }, { once: true, signal: this.#connected.signal });
    });
  }

  /** @param {InstanceType<typeof uPlot>} plot */
  #drawMarks(plot) {
    const { marks = [], highlight } = this.#data, x = (/** @type {number} */ at) => plot.valToPos(at, 'x');
    render(this.#overlay,
      highlight ? h('i', { class: 'highlight', style: { left: `${x(highlight[0])}px`, width: `${x(highlight[1]) - x(highlight[0])}px` } }) : null,
      marks.map((mark) => h('i', { class: 'mark ' + mark.kind, style: { left: `${x(mark.at)}px` } })));
  }

  #renderLegend() {
    render(this.#legend, this.#data.lines.map((line, i) => h('li', null,
      h('i', { style: { background: colorOf(line, i) } }),
      line.href ? h('a', { href: line.href }, line.name) : h('span', null, line.name), ' ', h('b'))),
    this.#data.omitted ? h('li', null, `${this.#data.omitted} more not shown`) : null);
    this.#showValues();
  }

  /** Shows the values and the event at the cursor, or else the latest values. */
  #showValues() {
    const { title, times, lines, format, marks = [] } = this.#data, plot = this.#plot, cursor = plot?.cursor.idx;
    const index = Math.min(cursor ?? Infinity, times.length - 1), at = times[index];
    const texts = lines.map(({ values }) => ((v) => (v === null || v === undefined ? '–' : format(v)))(values[index]));
    this.#legend.querySelectorAll('b').forEach((value, i) => (value.textContent = texts[i]));
    const near = plot && typeof cursor === 'number' ? marks.find((mark) => Math.abs(plot.valToPos(mark.at, 'x') - (plot.cursor.left ?? 0)) < 6) : undefined;
    this.#time.textContent = near?.text ?? (at ? `${wallClock(at).slice(11)} ${zoneLabel(at)}` : '');
    this.#time.classList.toggle('event', !!near);
    this.#area.ariaLabel = `${title}: ${lines.map((line, i) => `${line.name} ${texts[i]}`).join(', ')}`;
  }
}

customElements.define('moldau-plot', Plot);
