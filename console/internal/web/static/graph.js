// Draws a directed graph whose nodes are links. Data flows from left to right.
/** @import { Child } from './dom.js' */
/** @import { Arc, Slot } from './graph-layout.js' */
import { h, svg } from './dom.js';
import { components, layOut } from './graph-layout.js';

/**
 * @typedef {object} Vertex
 * @property {string} id
 * @property {string} name
 * @property {string} kind
 * @property {string} href
 * @property {Child} status
 * @property {string} [health] One of ok, idle, unknown, warning and failed.
 * @property {boolean} [stores] The vertex holds data, and does not process it.
 * @property {boolean} [selected]
 * @property {number} [more] The number of edges that are not drawn.
 */

// The widths are minimums. A drawing stretches horizontally if there is space.
const nodeWidth = 164, gap = 36, pitch = nodeWidth + gap;
const rowHeight = 100;
const backwardShift = 16; // Separates the two edges of a cycle between two nodes.

/** @type {Record<string, string>} The CSS class for each health. */
export const tones = { ok: '', idle: 'unknown', unknown: 'unknown', warning: 'warn', failed: 'bad' };

/** Returns a function that draws a graph. Its drawings keep their scroll positions from one call to the next. */
export function graphRenderer() {
  /** @type {Map<string, HTMLElement>} */
  let cards = new Map();
  return (/** @type {Vertex[]} */ vertices, /** @type {Arc[]} */ arcs) => {
    const byId = new Map(vertices.map((v) => [v.id, v]));
    const parts = components([...byId.keys()], arcs.filter((a) => byId.has(a.from) && byId.has(a.to)));
    cards = new Map(parts.map((part) => {
      const card = drawing(byId, part.ids, part.arcs), scrolled = cards.get(part.ids[0])?.scrollLeft;
      queueMicrotask(() => { // The caller has attached the card by then.
        const selected = card.querySelector('[aria-current]');
        card.scrollLeft = scrolled ?? (selected instanceof HTMLElement ? selected.offsetLeft - (card.clientWidth - selected.offsetWidth) / 2 : 0);
      });
      return [part.ids[0], card];
    }));
    return h('div', { class: 'graph' }, [...cards.values()]);
  };
}

/** @param {Map<string, Vertex>} byId @param {string[]} ids @param {Arc[]} arcs */
function drawing(byId, ids, arcs) {
  const { columns, routes, height } = layOut(ids, arcs, rowHeight), width = columns.length * pitch - gap;
  const edges = routes.map((route) => ({ ...route, element: edge(route.slots, route.backward, route.arc.style) }));
  /** @type {Map<Slot, HTMLElement>} */
  const links = new Map();
  for (const slot of columns.flat()) {
    const vertex = slot.id === undefined ? undefined : byId.get(slot.id);
    if (!vertex) continue;
    const own = edges.filter(({ arc }) => arc.from === slot.id || arc.to === slot.id);
    const inputs = own.filter(({ arc }) => arc.to === slot.id).map(({ arc }) => byId.get(arc.from)?.name);
    const a = vertexLink(vertex, inputs.join(', '));
    setVariables(a, { x: 100 * slot.column * pitch / width + '%', y: slot.y + 'px', column: String(slot.column) });
    for (const type of ['mouseenter', 'focus', 'mouseleave', 'blur']) {
      a.addEventListener(type, () => own.forEach((e) => e.element.classList.toggle('lit', type === 'mouseenter' || type === 'focus')));
    }
    a.addEventListener('keydown', (e) => {
      if (!e.key.startsWith('Arrow') || e.altKey || e.metaKey) return;
      e.preventDefault();
      e.stopPropagation();
      const connected = own.flatMap(({ slots }) => slots);
      links.get(nextSlot(e.key, slot, columns[slot.column], connected))?.focus();
    });
    links.set(slot, a);
  }
  const card = h('div', { class: 'card', role: 'group', 'aria-label': 'Graph of ' + byId.get(ids[0])?.name },
    h('div', null,
      svg('svg', { width: '100%', height, viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' }, edges.map((e) => e.element)),
      [...links.values()]));
  setVariables(card, { width: width + 'px', vertex: 100 * nodeWidth / width + '%' });
  return card;
}

/**
 * Passes positions to the style sheet, which shows a list instead of the drawing on a phone.
 * @param {HTMLElement} element @param {Record<string, string>} values
 */
function setVariables(element, values) {
  for (const [name, value] of Object.entries(values)) element.style.setProperty('--' + name, value);
}

/**
 * Returns the node that an arrow key leads to. Left and right follow the edges.
 * @param {string} key @param {Slot} from @param {Slot[]} column @param {Slot[]} connected
 */
function nextSlot(key, from, column, connected) {
  const sign = key === 'ArrowDown' || key === 'ArrowRight' ? 1 : -1;
  const candidates = key === 'ArrowUp' || key === 'ArrowDown'
    ? column.filter((s) => sign * (s.y - from.y) > 0)
    : connected.filter((s) => sign * (s.column - from.column) > 0);
  return candidates.filter((s) => s.id !== undefined).sort((a, b) => Math.abs(a.y - from.y) - Math.abs(b.y - from.y))[0] ?? from;
}

/** @param {Vertex} v @param {string} inputs */
function vertexLink(v, inputs) {
  const health = v.health ?? 'ok';
  return h('a', { class: `vertex ${health}${v.stores ? ' stores' : ''}`, href: v.href, 'aria-current': v.selected && 'true', title: v.name + (inputs && ', from ' + inputs) },
    h('small', null, v.stores ? null : h('span', { class: 'dot ' + tones[health] }), v.kind),
    h('b', null, v.name),
    h('small', null, v.status),
    inputs ? h('small', { class: 'inputs' }, 'from ' + inputs) : null,
    v.more ? h('span', { class: 'tag' }, `+${v.more} more`) : null);
}

/** @param {Slot[]} slots @param {boolean} backward @param {string} [style] */
function edge(slots, backward, style = '') {
  const y = (/** @type {Slot} */ s) => s.y + (backward && s.id !== undefined ? backwardShift : 0);
  const first = slots[0], last = slots[slots.length - 1], start = `M${first.column * pitch + nodeWidth} ${y(first)}`;
  const straight = 6; // The arrowhead needs a horizontal piece.
  const curves = slots.slice(1).map((slot, i) => {
    const x = slot.column * pitch, middle = x - gap / 2;
    return `H${x - gap + (backward ? straight : 0)}C${middle} ${y(slots[i])} ${middle - straight} ${y(slot)} ${x - straight} ${y(slot)}H${x}`;
  });
  return svg('g', { class: 'edge ' + style },
    svg('path', { d: start + curves.join('') }),
    svg('path', { class: 'head', d: backward ? start + 'l6 -4v8z' : `M${last.column * pitch} ${y(last)}l-6 -4v8z` }));
}
