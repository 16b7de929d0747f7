// Draws the timeline of a run. All times are nanoseconds of virtual time. The run's text reaches the
// page only through textContent.

/** @typedef {{name: string, role: string}} Lane */
/** @typedef {{at: number, host: string, state: string, text: string}} Change */
/** @typedef {{from: number, to: number, name: string, text: string, about: string, effects: string, hosts: string[]}} Fault */
/** @typedef {[at: number, offset: number]} Point */
/** @typedef {{name: string, involved: boolean, leaders: {at: number, host: string, epoch: number}[], watermarks: Point[], acked: Point[]}} Partition */
/** @typedef {{id: number, client: string, host: string, from: number, to: number, ok: boolean, text: string}} Message */
/** @typedef {{at: number, title: string, summary: string, text: string, ops: number[]}} Violation */
/**
 * @typedef {object} Run
 * @property {number} end
 * @property {number} clientsEnd
 * @property {number} healed
 * @property {Lane[]} lanes
 * @property {Change[]} changes
 * @property {Fault[]} faults
 * @property {Partition[]} partitions
 * @property {Message[]} messages
 * @property {{at: number, lane: string, text: string}[]} lines
 * @property {Violation[]} violations
 * @property {{at: number, kind: string, text: string}[]} steps
 */

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @type {Run} */
const run = JSON.parse(byId('data').textContent ?? '');
const chart = byId('chart');
const showMessages = /** @type {HTMLInputElement} */ (byId('messages'));

const second = 1e9;
const spanMin = second / 1000;
const gutter = 160; // the width of the labels, in pixels
const axisHeight = 40;
const rowHeight = 22;
const faultsTop = axisHeight + rowHeight + 8;
const plotHeight = 44; // the height of a partition that has offsets
const involvedPlotHeight = 72; // the same for a partition of the violation
const stepSize = 18; // the diameter of a step's number
const stepsMax = 30; // the chart shows the numbers of at most this many steps
const characterWidth = 6.6;
const arrowsMax = 400;
const traceLines = 12;
const hues = [215, 150, 275, 185, 320, 95];

const whole = Math.max(run.end * 1.02, spanMin);
const involved = new Set(run.violations[0]?.ops);
// The first view omits the final reads and the clean stop, unless the story includes them.
const view = { from: 0, to: Math.min(Math.max(run.clientsEnd, ...run.steps.map((s) => s.at), second) * 1.06, whole), width: 0, cursor: -1 };
/** The vertical center of each host's lane. @type {Map<string, number>} */
const centers = new Map();
/** The click handlers of the shapes. @type {WeakMap<EventTarget, (at: number) => void>} */
const actions = new WeakMap();
/** The labels in the gutter. They are drawn last, on top of the shapes that leave the view. @type {Parameters<typeof label>[]} */
let labels = [];

/** Returns the horizontal position of a time. @param {number} at */
const x = (at) => gutter + (at - view.from) / (view.to - view.from) * (view.width - gutter);
/** Returns the position of a time, at most slightly outside the view. @param {number} at */
const near = (at) => Math.min(Math.max(x(at), gutter - 2), view.width + 2);
/** @param {number} from @param {number} to */
const visible = (from, to) => to >= view.from && from <= view.to;
/** @param {number} at */
const seconds = (at) => `${(at / second).toFixed(3)} s`;
/** @param {string} host */
const hueOf = (host) => `--hue: ${hues[Math.max(run.lanes.findIndex((l) => l.name === host), 0) % hues.length]}`;

/** @param {string} tag @param {string} text */
function element(tag, text) {
  return Object.assign(document.createElement(tag), { textContent: text });
}

/**
 * Adds a shape to the chart.
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @param {(at: number) => void} [action] handles a click
 */
function shape(tag, attributes, action) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, String(value));
  if (action) actions.set(e, action);
  return chart.appendChild(e);
}

/** Adds a text, shortened to a width. @param {number} left @param {number} middle @param {string} text */
function label(left, middle, text, style = '', width = Infinity) {
  const fits = Math.floor(width / characterWidth);
  if (fits < Math.min(text.length, 6)) return;
  shape('text', { x: left, y: middle + 4, class: style }).textContent = text.length > fits ? `${text.slice(0, fits - 1)}…` : text;
}

/**
 * Adds a rectangle for a period.
 * @param {{from: number, to: number}} period
 * @param {Record<string, string | number> & {y: number, height: number}} attributes
 * @param {(at: number) => void} [action]
 */
function bar({ from, to }, attributes, text = '', action = undefined) {
  if (!visible(from, to)) return;
  const left = near(from), width = Math.max(near(to) - left, 4);
  shape('rect', { x: left, width, rx: 3, ...attributes }, action);
  if (text) label(left + 5, attributes.y + attributes.height / 2, text, '', width - 6);
}

/** Shows a description and the trace around a time. @param {number} at @param {string} title @param {string} text */
function select(at, title, text, lane = '') {
  const lines = run.lines.filter((l) => !lane || l.lane === lane).sort((a, b) => Math.abs(a.at - at) - Math.abs(b.at - at))
    .slice(0, traceLines).sort((a, b) => a.at - b.at);
  const trace = element('pre', lines.map((l) => `${seconds(l.at)} ${l.lane} ${l.text}`).join('\n'));
  trace.tabIndex = 0;
  byId('details').replaceChildren(element('h2', title), element('p', text), element('h2', `Trace around ${seconds(at)}`), trace);
  trace.scrollTop = trace.scrollHeight * lines.filter((l) => l.at < at).length / Math.max(lines.length, 1) - trace.clientHeight / 2;
  view.cursor = at;
  draw();
}

/** @param {Message} m */
function selectMessage(m) {
  select(m.to, `Operation ${m.id}`, `${m.text}.\nThe request was sent at ${seconds(m.from)} and took ${((m.to - m.from) / 1e6).toFixed(1)} ms.`, m.host);
}

/** @param {Violation} v */
function selectViolation(v) {
  const others = run.violations.filter((other) => other.title !== v.title).map((other) => other.title);
  const operations = v.text.slice(v.summary.length).replaceAll('; op ', '\nop ');
  select(v.at, `Violation of ${v.title}`, v.summary + operations + (others.length ? `\n\nOther violations: ${[...new Set(others)].join(', ')}.` : ''));
}

/** Selects a step in the story and in the chart. @param {number} i */
function selectStep(i) {
  const step = run.steps[i], button = byId('story').children[i].children[0];
  document.querySelector('[aria-current]')?.removeAttribute('aria-current');
  button.ariaCurrent = 'step';
  if (!visible(step.at, step.at)) zoom(step.at, view.to - view.from);
  select(step.at, `Step ${i + 1}`, step.text);
}

/** Shows a period around a time. @param {number} center @param {number} span */
function zoom(center, span) {
  const width = Math.min(Math.max(span, spanMin), whole);
  view.from = Math.min(Math.max(center - width / 2, 0), whole - width);
  view.to = view.from + width;
  draw();
}

/** Draws the numbers of the story's steps, moved apart where they would overlap. @param {number} top */
function drawSteps(top) {
  const shown = [...run.steps.entries()].filter(([, s]) => visible(s.at, s.at));
  if (shown.length > stepsMax) {
    label(gutter + 4, top + rowHeight / 2, `Zoom in to see the ${shown.length} steps.`, 'small');
    return;
  }
  let left = gutter - stepSize / 2;
  shown.forEach(([i, step], k) => {
    left = Math.min(Math.max(x(step.at), left + stepSize + 1), view.width - (shown.length - k - 0.5) * (stepSize + 1));
    const middle = top + rowHeight / 2;
    shape('path', { class: 'leash', 'data-kind': step.kind, d: `M${left} ${middle + stepSize / 2}L${x(step.at)} ${top + rowHeight + 8}` });
    shape('circle', { class: 'step', 'data-kind': step.kind, cx: left, cy: middle, r: stepSize / 2 }, () => selectStep(i));
    label(left, middle - 0.5, String(i + 1), 'step-text');
  });
}

/** Draws the faults in as few rows as possible, and returns the bottom. @param {number} top */
function drawFaults(top) {
  /** The end of the last fault in each row. @type {number[]} */
  const ends = [];
  for (const f of run.faults) {
    let row = ends.findIndex((end) => end < f.from);
    if (row < 0) row = ends.length;
    ends[row] = f.to + whole / 200;
    bar(f, { y: top + row * rowHeight + 2, height: rowHeight - 4, class: 'fault' }, f.effects || (f.text ? `${f.name}: ${f.text}` : f.name),
      () => select(f.from, `Fault ${f.name}`, `${f.text}\nFrom ${seconds(f.from)} to ${seconds(f.to)}.\n${f.about || f.effects}`.trim()));
  }
  return top + Math.max(ends.length, 1) * rowHeight;
}

/** Draws the states of a host's process. @param {Lane} lane @param {number} top */
function drawProcess(lane, top) {
  const changes = run.changes.filter((c) => c.host === lane.name);
  changes.forEach((c, i) => {
    if (i === changes.length - 1 && c.text === 'stops') return; // the clean stop at the end
    const period = { from: c.at, to: changes[i + 1]?.at ?? run.end }, running = c.state === 'running';
    bar(period, { y: top + 4, height: rowHeight - 8, class: running ? 'host' : c.state, style: hueOf(lane.name), 'pointer-events': 'all' }, running ? '' : c.state,
      (at) => select(at, `${lane.name} is ${c.state}`, `${lane.name} ${c.text} at ${seconds(c.at)}.`, lane.name));
  });
}

/** Draws a tick for each request of a client. @param {Lane} lane @param {number} top */
function drawRequests(lane, top) {
  const own = run.messages.filter((m) => m.client === lane.name && visible(m.from, m.from));
  if (own.length === 0) return;
  for (const ok of [true, false]) {
    const columns = new Set(own.filter((m) => m.ok === ok).map((m) => Math.round(x(m.from))));
    shape('path', { class: ok ? 'ok' : 'failed', d: [...columns].map((left) => `M${left + 0.5} ${top + 6}v${rowHeight - 12}`).join('') });
  }
  shape('rect', { x: gutter, y: top, width: view.width - gutter, height: rowHeight, fill: 'transparent', 'data-client': lane.name },
    (at) => selectMessage(own.reduce((a, b) => Math.abs(a.from - at) <= Math.abs(b.from - at) ? a : b)));
}

/** Draws the leaders and the offsets of a partition. @param {Partition} p @param {number} top @param {number} height */
function drawPartition(p, top, height) {
  p.leaders.forEach((l, i) => {
    const ended = run.changes.find((c) => c.host === l.host && c.state === 'down' && c.at >= l.at);
    const period = { from: l.at, to: Math.min(p.leaders[i + 1]?.at ?? run.end, ended?.at ?? run.end) };
    bar(period, { y: top + 2, height: height - 4, class: 'host', style: hueOf(l.host), 'data-partition': p.name }, '', (at) => {
      const mark = p.watermarks.findLast(([time]) => time <= at);
      select(at, `Leader of ${p.name}`, `${l.host} leads in epoch ${l.epoch} from ${seconds(l.at)}.` +
        (mark ? `\nThe high watermark is ${mark[1]}.` : ''), l.host);
    });
    if (visible(period.from, period.to)) label(near(period.from) + 5, top + rowHeight / 2, l.host, '', near(period.to) - near(period.from) - 6);
  });
  /** Returns the points in the view, and the point before them. @param {Point[]} points */
  const shown = (points) => points.filter(([at], i) => visible(at, points[i + 1]?.[0] ?? run.end));
  const offsets = [...shown(p.watermarks), ...shown(p.acked)].map(([, offset]) => offset);
  const labelHeight = 14; // the name of the leader is above the plot
  const least = Math.min(...offsets), range = Math.max(Math.max(...offsets) - least, 1);
  for (const [style, points] of Object.entries({ watermark: shown(p.watermarks), acked: shown(p.acked) })) {
    const steps = points.map(([at, offset], i) => `${i ? 'H' : 'M'}${near(at)}${i ? 'V' : ' '}${top + height - 6 - (offset - least) / range * (height - 12 - labelHeight)}`);
    if (steps.length) shape('path', { class: style, 'pointer-events': 'none', d: `${steps.join('')}H${near(run.end)}` });
  }
  if (p.involved && offsets.length) {
    labels.push([gutter - 6, top + 6 + labelHeight, String(least + range), 'small scale'], [gutter - 6, top + height - 8, String(least), 'small scale']);
  }
}

/** Draws the messages of the violation, and on demand all messages in the view. */
function drawMessages() {
  const inView = run.messages.filter((m) => visible(m.from, m.to));
  const all = showMessages.checked && inView.length <= arrowsMax;
  byId('hint').textContent = showMessages.checked && !all ? `Zoom in to see the ${inView.length} messages.` : 'Drag to zoom. Click for details.';
  for (const m of inView.filter((m) => all || involved.has(m.id))) {
    const client = centers.get(m.client) ?? 0, node = centers.get(m.host);
    // The history has only the times at the client, so the arrival at the node is drawn halfway.
    const style = involved.has(m.id) ? 'violation' : `arrow ${m.ok ? 'ok' : 'failed'}`;
    if (node) shape('path', { class: style, 'pointer-events': 'none', d: `M${x(m.from)} ${client}L${x((m.from + m.to) / 2)} ${node}L${x(m.to)} ${client}` });
    if (involved.has(m.id)) shape('circle', { class: 'involved', cx: x(m.to), cy: client, r: 5 }, () => selectMessage(m));
  }
}

/** Draws the time axis, the heal, the selection and the violation. @param {number} bottom */
function drawMarkers(bottom) {
  /** @param {number} at @param {string} style */
  const rule = (at, style) => shape('path', { class: style, 'pointer-events': 'none', d: `M${x(at)} ${axisHeight - 6}V${bottom}` });
  const rough = (view.to - view.from) / (view.width - gutter) * 70, power = 10 ** Math.floor(Math.log10(rough));
  const step = power * ([1, 2, 5].find((n) => n * power >= rough) ?? 10);
  for (let at = Math.ceil(view.from / step) * step; at <= view.to; at += step) {
    chart.prepend(rule(at, 'grid'));
    label(x(at) + 2, axisHeight - 12, `${+(at / second).toFixed(6)} s`, 'small', view.width - x(at));
  }
  if (run.healed && visible(run.healed, run.healed)) {
    rule(run.healed, 'marker');
    label(x(run.healed) + 4, faultsTop + rowHeight / 2, 'healed', 'small', view.width - x(run.healed));
  }
  if (visible(view.cursor, view.cursor)) rule(view.cursor, 'cursor');
  const v = run.violations[0];
  if (v && visible(v.at, v.at)) {
    const left = Math.min(Math.max(x(v.at) - 34, gutter), view.width - 68);
    shape('path', { class: 'violation', 'pointer-events': 'none', d: `M${x(v.at)} 16V${bottom}` });
    shape('rect', { class: 'flag', x: left, y: 0, width: 68, height: 18, rx: 9 }, () => selectViolation(v));
    label(left + 34, 9, 'Violation', 'flag-text');
  }
}

function draw() {
  view.width = Math.max(chart.getBoundingClientRect().width, 2 * gutter);
  chart.replaceChildren();
  labels = [[0, axisHeight - 12, 'virtual time', 'small'], [0, axisHeight + rowHeight / 2, 'Story', 'group'], [0, faultsTop + rowHeight / 2, 'Faults', 'group']];
  let top = drawFaults(faultsTop), group = '';
  /** Starts a group of rows, unless it is the current group. @param {string} title */
  const heading = (title) => {
    if (title === group) return;
    shape('path', { class: 'grid', d: `M0 ${top + 4.5}H${view.width}` });
    labels.push([0, top + 16, group = title, 'group']);
    top += rowHeight + 4;
  };
  for (const lane of run.lanes) {
    const process = lane.role === 'node' || lane.role === 'service';
    heading(process ? 'Nodes' : 'Clients');
    for (const f of run.faults.filter((f) => f.hosts.includes(lane.name))) bar(f, { y: top, height: rowHeight, rx: 0, class: 'shade' });
    (process ? drawProcess : drawRequests)(lane, top);
    centers.set(lane.name, top + rowHeight / 2);
    labels.push([8, top + rowHeight / 2, lane.role === 'node' ? lane.name : `${lane.name} · ${lane.role}`, '', gutter]);
    top += rowHeight;
  }
  for (const p of run.partitions) {
    const height = p.watermarks.length + p.acked.length ? (p.involved ? involvedPlotHeight : plotHeight) : rowHeight;
    heading('Leaders and offsets');
    drawPartition(p, top, height);
    labels.push([8, top + height / 2, p.name.replace(/^__/, ''), p.involved ? 'suspect' : '', gutter - 6]);
    top += height;
  }
  drawMessages();
  drawMarkers(top);
  drawSteps(axisHeight);
  shape('rect', { class: 'gutter', x: 0, y: 0, width: gutter - 1, height: top });
  for (const parameters of labels) label(...parameters);
  chart.setAttribute('height', String(top));
}

/** Makes a drag zoom into a period, and a click select a shape. */
function listenToChart() {
  /** @param {MouseEvent} e */
  const timeOf = (e) => view.from + Math.max(e.clientX - chart.getBoundingClientRect().left - gutter, 0) / (view.width - gutter) * (view.to - view.from);
  chart.addEventListener('pointerdown', (down) => {
    if (down.button !== 0) return;
    const from = timeOf(down), drag = new AbortController(), { signal } = drag;
    const brush = shape('rect', { class: 'brush', y: axisHeight, height: '100%' });
    const finish = () => { drag.abort(); brush.remove(); };
    addEventListener('pointermove', (e) => {
      brush.setAttribute('x', String(x(Math.min(from, timeOf(e)))));
      brush.setAttribute('width', String(Math.abs(x(from) - x(timeOf(e)))));
    }, { signal });
    addEventListener('pointercancel', finish, { signal });
    addEventListener('pointerup', (e) => {
      finish();
      if (Math.abs(e.clientX - down.clientX) > 4) zoom((from + timeOf(e)) / 2, Math.abs(from - timeOf(e)));
      else actions.get(down.target ?? chart)?.(from);
    }, { signal });
  });
}

function listenToTools() {
  const span = () => view.to - view.from, middle = () => (view.from + view.to) / 2;
  const focus = () => visible(view.cursor, view.cursor) ? view.cursor : middle();
  byId('in').onclick = () => zoom(focus(), span() / 3);
  byId('out').onclick = () => zoom(middle(), span() * 3);
  byId('earlier').onclick = () => zoom(middle() - span() / 2, span());
  byId('later').onclick = () => zoom(middle() + span() / 2, span());
  byId('whole').onclick = () => zoom(0, whole);
  showMessages.onchange = draw;
  addEventListener('resize', draw);
  document.getElementById('violation')?.addEventListener('click', () => {
    const v = run.violations[0];
    const from = Math.min(v.at, ...run.messages.filter((m) => involved.has(m.id)).map((m) => m.from));
    zoom((from + v.at) / 2, (v.at - from) * 1.4 + second);
    selectViolation(v);
  });
}

function listStory() {
  run.steps.forEach((step, i) => {
    const button = element('button', '');
    button.dataset.kind = step.kind;
    button.append(element('time', `${(step.at / second).toFixed(2)} s`), element('span', step.text));
    button.onclick = () => selectStep(i);
    byId('story').appendChild(element('li', '')).append(button);
  });
}

listenToChart();
listenToTools();
listStory();
// The details stay in sight once the reader has started to explore.
addEventListener('click', () => byId('details').classList.add('pinned'), { once: true });
if (run.violations.length) selectViolation(run.violations[0]);
else select(0, 'Details', 'Click a fault, a node, a request, a leader or a step of the story.');

export {};
