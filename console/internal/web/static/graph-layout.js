// Places a directed graph in columns, so that its edges lead from left to right.

/** @typedef {{from: string, to: string, style?: string}} Arc */

/**
 * The place of a node. A slot without an ID keeps space for edges that pass through its column.
 * @typedef {{id?: string, column: number, y: number, height: number, before: Slot[], after: Slot[]}} Slot
 */

const laneHeight = 20, sweeps = 4;

/**
 * @template T, K
 * @param {T[]} items @param {(item: T) => K} keyOf
 */
function groupBy(items, keyOf) {
  /** @type {Map<K, T[]>} */
  const groups = new Map(items.map((item) => [keyOf(item), []]));
  for (const item of items) groups.get(keyOf(item))?.push(item);
  return groups;
}

/**
 * Returns the connected parts of a graph, in the order of their first nodes.
 * @param {string[]} ids @param {Arc[]} arcs
 */
export function components(ids, arcs) {
  const neighbors = groupBy(arcs.flatMap((a) => [[a.from, a.to], [a.to, a.from]]), ([id]) => id);
  const outgoing = groupBy(arcs, (a) => a.from), left = new Set(ids), parts = [];
  for (const first of left) {
    const part = new Set([first]);
    for (const id of part) {
      left.delete(id);
      for (const [, other] of neighbors.get(id) ?? []) part.add(other);
    }
    const sorted = [...part].sort(); // The layout must not change with the health of the nodes.
    parts.push({ ids: sorted, arcs: sorted.flatMap((id) => outgoing.get(id)?.sort((a, b) => a.to.localeCompare(b.to)) ?? []) });
  }
  return parts;
}

/**
 * Orders the nodes so that only the edges that close cycles lead backward.
 * @param {string[]} ids @param {Arc[]} arcs
 */
function order(ids, arcs) {
  const outgoing = groupBy(arcs, (a) => a.from), targets = new Set(arcs.map((a) => a.to)), seen = new Set();
  /** @type {string[]} */
  const finished = [];
  const visit = (/** @type {string} */ id) => {
    if (seen.has(id)) return;
    seen.add(id);
    for (const arc of outgoing.get(id)?.toReversed() ?? []) visit(arc.to);
    finished.push(id);
  };
  [...ids, ...ids.filter((id) => !targets.has(id))].reverse().forEach(visit);
  return finished.reverse();
}

/**
 * Lays out a connected graph. A route lists the slots of an edge from left to right.
 * @param {string[]} ids @param {Arc[]} arcs @param {number} rowHeight
 */
export function layOut(ids, arcs, rowHeight) {
  /** @type {Slot[]} */
  const nodes = order(ids, arcs).map((id) => ({ id, column: 0, y: 0, height: rowHeight, before: [], after: [] }));
  const index = new Map(nodes.map((slot, i) => [slot.id, i]));
  const spans = arcs.map((arc) => {
    const from = index.get(arc.from) ?? 0, to = index.get(arc.to) ?? 0;
    return { arc, backward: from > to, left: nodes[Math.min(from, to)], right: nodes[Math.max(from, to)] };
  });
  const starting = groupBy(spans, (s) => s.left);
  for (const slot of nodes) {
    for (const { right } of starting.get(slot) ?? []) right.column = Math.max(right.column, slot.column + 1);
  }
  for (const slot of nodes.filter((s) => s.column === 0 && starting.has(s))) {
    slot.column = Math.min(...(starting.get(slot) ?? []).map((s) => s.right.column)) - 1;
  }
  /** @type {Map<string, Slot>} Similar edges of one node share their lanes. */
  const lanes = new Map();
  const routes = spans.map(({ arc, backward, left, right }) => {
    const slots = [left];
    for (let column = left.column + 1; column < right.column; column++) {
      const key = [column, backward, arc.style, left.id].join();
      const lane = lanes.get(key) ?? { column, y: 0, height: laneHeight, before: [], after: [] };
      lanes.set(key, lane);
      slots.push(lane);
    }
    slots.push(right);
    for (let i = 1; i < slots.length; i++) {
      slots[i - 1].after.push(slots[i]);
      slots[i].before.push(slots[i - 1]);
    }
    return { arc, backward, slots };
  });
  const all = [...nodes, ...lanes.values()].sort((a, b) => a.column - b.column);
  const columns = [...groupBy(all, (s) => s.column).values()];
  for (let i = 0; i < sweeps; i++) {
    for (const column of columns) align(column, 'before');
    for (const column of columns.toReversed()) align(column, 'after');
  }
  for (const column of columns) align(column, 'before');
  const top = Math.min(...all.map((s) => s.y - s.height / 2));
  for (const slot of all) slot.y = Math.round(slot.y - top);
  return { columns, routes, height: Math.max(...all.map((s) => s.y + s.height / 2)) };
}

/**
 * Moves the slots of a column close to their neighbors on one side. Slots that would overlap move as a block.
 * @param {Slot[]} column @param {'before' | 'after'} side
 */
function align(column, side) {
  for (const slot of column) {
    if (slot[side].length) slot.y = slot[side].reduce((sum, other) => sum + other.y, 0) / slot[side].length;
  }
  column.sort((a, b) => a.y - b.y);
  /** @type {{top: number, height: number, size: number}[]} */
  const blocks = [];
  for (const slot of column) {
    let block = { top: slot.y - slot.height / 2, height: slot.height, size: 1 };
    for (let above = blocks.at(-1); above && above.top + above.height > block.top; above = blocks.at(-1)) {
      const size = above.size + block.size;
      block = { top: (above.top * above.size + (block.top - above.height) * block.size) / size, height: above.height + block.height, size };
      blocks.pop();
    }
    blocks.push(block);
  }
  let next = 0;
  for (const block of blocks) {
    for (const slot of column.slice(next, next + block.size)) {
      slot.y = block.top + slot.height / 2;
      block.top += slot.height;
    }
    next += block.size;
  }
}
