// The flame graph. Callers are above their callees, and the width of a frame is its share of the profile.
import { h, render } from './dom.js';
import { count } from './format.js';
import { shareOf } from './profile-words.js';

/** @typedef {{kind: string, from: number, to: number, functions: string[], labelSets: Record<string, string>[], stacks: {f: number[], l: number, v: number}[]}} Profile */

/**
 * A function at one position of the call tree. `value` and `base` are rates in the profile and in the one that it is compared with.
 * The first row of a CPU profile has shares, such as Disk, instead of functions.
 * @typedef {{name: string, value: number, base: number, self: number, selfBase: number, parent?: Frame,
 *   children: Map<string, Frame>, share?: boolean}} Frame
 */

const rowPx = 20, widthMin = 0.002; // Narrower frames appear when the user zooms in.
const textWidthMin = 0.04;

/** @param {string} name @param {Frame} [parent] @returns {Frame} */
const newFrame = (name, parent) => ({ name, value: 0, base: 0, self: 0, selfBase: 0, parent, children: new Map() });

/** Returns the length of a profile in seconds. @param {Profile} p */
export const seconds = (p) => Math.max(p.to - p.from, 1) / 1000;

/**
 * Builds the call tree of the stacks whose labels pass a filter.
 * @param {Profile} profile @param {Profile | undefined} baseline @param {(labels: Record<string, string>) => boolean} passes
 */
export function callTree(profile, baseline, passes) {
  const root = newFrame('All');
  /** @param {Profile} p @param {'value' | 'base'} total @param {'self' | 'selfBase'} self */
  const add = (p, total, self) => {
    for (const stack of p.stacks.filter(({ l }) => passes(p.labelSets[l]))) {
      const rate = stack.v / seconds(p);
      let frame = root;
      const share = p.kind === 'cpu' ? [shareOf(p.labelSets[stack.l]).name] : []; // Go does not label allocations.
      for (const name of [...share, ...stack.f.map((i) => p.functions[i])]) {
        frame[total] += rate;
        const child = frame.children.get(name) ?? newFrame(name, frame);
        child.share = frame === root && share.length > 0;
        frame.children.set(name, child);
        frame = child;
      }
      frame[total] += rate;
      frame[self] += rate;
    }
  };
  add(profile, 'value', 'self');
  if (baseline) add(baseline, 'base', 'selfBase');
  return root;
}

/** Returns the name of a function without the directories of its package. @param {string} name */
export const shortName = (name) => name.replace(/^(?:[\w.~%-]+\/)+/, '');

/** Puts a function before its package and type, because a narrow frame cuts the end. @param {string} name */
const frameName = (name) => shortName(name).replace(/^([\w%-]+)\.(?:\(\*?(\w+)(?:\[.*\])?\)\.)?(.+)$/,
  (_, pkg, type, rest) => `${rest} · ${pkg}${type ? '.' + type : ''}`);

/** @param {string} name @param {string} search In lower case. */
export const matches = (name, search) => !!search && name.toLowerCase().includes(search);

/**
 * Returns the rate of the stacks that contain a matching function.
 * @param {Frame} frame @param {string} search @returns {number}
 */
export const matching = (frame, search) => [...frame.children.values()].reduce((sum, child) => sum + (matches(child.name, search) ? child.value : matching(child, search)), 0);

/** Returns the class that colors a frame by the origin of its code. @param {string} name */
const origin = (name) => (name.startsWith('github.com/moldau/') || name.startsWith('main.') ? 'own' : /^[^/]+\.[^/]+\//.test(name) ? 'dependency' : 'runtime');

/** Returns the class that colors a frame by its change. @param {Frame} frame */
function change({ value, base }) {
  const ratio = (value - base) / Math.max(value, base), size = Math.abs(ratio);
  return size < 0.15 ? 'same' : (ratio > 0 ? 'more' : 'less') + (size > 0.6 ? ' much' : '');
}

/** Returns the callee that has all samples of a frame, if there is one. @param {Frame} frame */
const soleCallee = (frame) => [...frame.children.values()].find((child) => child.value === frame.value);

/**
 * Creates a flame graph. A chain of calls with the same samples takes one row until the user zooms in on it.
 * A click on a frame zooms in, and a click on one of its callers zooms out.
 * @param {Frame} root
 * @param {{compared: boolean, describe: (frame: Frame) => string}} options
 */
export function flameGraph(root, { compared, describe }) {
  const graph = h('div', { class: 'flame', role: 'group', 'aria-label': 'Flame graph' }), detail = h('p', { class: 'flame-detail' });
  /** @type {Map<EventTarget | null, Frame>} */
  const frames = new Map();
  let zoomed = root, search = '';
  /** @param {Frame} frame @param {number} depth @param {number} left @param {number} width @param {number} [folded] The number of hidden callers. */
  const place = (frame, depth, left, width, folded) => {
    const color = compared ? change(frame) : frame.share || frame === root ? 'same share' : origin(frame.name);
    const text = frame.share ? frame.name : frameName(frame.name);
    const classes = [color, search && (frame !== root && matches(frame.name, search) ? 'match' : 'faded')];
    const style = { top: `${depth * rowPx}px`, left: `${left * 100}%`, width: `${width * 100}%` };
    const props = { class: classes.join(' '), style, 'data-key': frame === zoomed ? 'zoomed' : null };
    frames.set(width < textWidthMin ? h('button', { ...props, tabindex: -1, 'aria-label': frame.name })
      : h('button', props, text, folded ? h('i', null, ` +${count(folded, 'caller')}`) : null), frame);
  };
  /** Places a frame and its callees, and returns the number of rows. @param {Frame} frame @param {number} depth @param {number} left @returns {number} */
  const layOut = (frame, depth, left) => {
    let folded = 0;
    const stays = () => frame === zoomed || frame.share || matches(frame.name, search);
    for (let next; !stays() && (next = soleCallee(frame)); folded++) frame = next;
    place(frame, depth, left, frame.value / zoomed.value, folded);
    let rows = depth + 1;
    for (const child of [...frame.children.values()].sort((a, b) => b.value - a.value)) {
      if (child.value / zoomed.value < widthMin) break;
      rows = Math.max(rows, layOut(child, depth + 1, left));
      left += child.value / zoomed.value;
    }
    return rows;
  };
  const draw = () => {
    const callers = [];
    for (let frame = zoomed.parent; frame; frame = frame.parent) callers.unshift(frame);
    frames.clear();
    callers.forEach((frame, depth) => place(frame, depth, 0, 1));
    graph.style.height = `${layOut(zoomed, callers.length, 0) * rowPx}px`;
    render(graph, /** @type {HTMLElement[]} */ ([...frames.keys()]));
    inspect(zoomed);
  };
  const inspect = (/** @type {Frame} */ frame) => render(detail, h('code', null, frame.name), h('span', null, describe(frame)));
  for (const type of ['mouseover', 'focusin']) graph.addEventListener(type, (e) => inspect(frames.get(e.target) ?? zoomed));
  graph.addEventListener('mouseleave', () => inspect(zoomed));
  graph.addEventListener('click', (e) => {
    zoomed = frames.get(e.target) ?? zoomed;
    draw();
    /** @type {HTMLElement | null} */ (graph.querySelector('[data-key]'))?.focus({ preventScroll: true });
  });
  /** Highlights the functions whose names contain a text. @param {string} text In lower case. */
  const find = (text) => {
    search = text;
    draw();
  };
  return { element: h('div', null, detail, graph), find };
}
