// Keeps what the user is working with in place while data arrives.

/** @type {Node | null} The target of the mouse button or finger that is down. */
let pressed = null;
/** @type {Map<unknown, () => void>} The updates that wait for its release. */
const waiting = new Map();

function release() {
  if (!pressed) return;
  pressed = null;
  setTimeout(() => { // The click event precedes the timer.
    for (const [key, update] of [...waiting]) if (waiting.delete(key)) update();
  });
}

addEventListener('pointerdown', (e) => (pressed = e.button === 0 && e.target instanceof Node ? e.target : null), true);
for (const name of ['pointerup', 'pointercancel', 'contextmenu', 'change']) addEventListener(name, release, true);
addEventListener('pointermove', (e) => e.buttons || release(), true); // A drop-down list consumes the release.
addEventListener('blur', release);

/**
 * Postpones an update that would replace an element during a click, which the browser would then drop.
 * @param {Node} parent @param {() => void} update It supersedes earlier updates of the parent.
 * @returns {boolean} False if the caller can update the parent now.
 */
export function postpone(parent, update) {
  waiting.delete(parent);
  if (!parent.contains(pressed)) return false;
  waiting.set(parent, update);
  return true;
}

/**
 * Waits until no click is in progress, so that new content does not move its target.
 * @returns {Promise<void>}
 */
export async function afterClick() {
  while (pressed) await new Promise((resolve) => waiting.set(resolve, () => resolve(null)));
}

/** @param {Node} parent */
export function hasSelection(parent) {
  const selection = getSelection();
  return !!selection && !selection.isCollapsed && parent.contains(selection.anchorNode);
}

/**
 * Names the nodes by a text, and by their order among those with the same text.
 * @template {Node} T
 * @param {Iterable<T>} nodes @param {(node: T) => string | null | undefined} textOf
 */
function named(nodes, textOf) {
  /** @type {Map<unknown, number>} */
  const counts = new Map();
  return new Map([...nodes].map((node) => {
    const text = textOf(node), order = counts.get(text) ?? 0;
    counts.set(text, order + 1);
    return [`${order} ${text}`, node];
  }));
}

/** @param {Element} parent */
function* textNodes(parent) {
  const walker = document.createTreeWalker(parent, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) yield walker.currentNode;
}

/**
 * Redraws an element, and carries over its opened sections, scroll positions and selected text.
 * @param {Element} parent @param {() => void} redraw
 */
export function inPlace(parent, redraw) {
  const sections = () => named(parent.querySelectorAll('details'), // A summary can have a count.
    (e) => e.firstElementChild?.textContent?.replace(/\b\d[\d,]*\b/g, ''));
  const scrollers = () => named(parent.querySelectorAll('.table, .card, ul, pre'), (e) => e.ariaLabel ?? e.className);
  const texts = () => named(textNodes(parent), (node) => node.nodeValue);
  const opened = new Map([...sections()].map(([name, e]) => [name, e.open]));
  const scrolled = [...scrollers()].map(([name, e]) => ({ name, left: e.scrollLeft, top: e.scrollTop }));
  const { anchorNode, anchorOffset = 0, focusNode, focusOffset = 0 } = getSelection() ?? {};
  const selectable = hasSelection(parent) ? [...texts()] : [];
  const ends = [anchorNode, focusNode].map((end) => selectable.find(([, node]) => node === end)?.[0] ?? '');
  redraw();
  for (const [name, e] of sections()) e.open = opened.get(name) ?? e.open;
  const now = scrollers();
  for (const { name, left, top } of scrolled) if (left || top) now.get(name)?.scrollTo(left, top);
  const [anchor, focus] = ends.map((name) => name && texts().get(name));
  if (anchor && focus) getSelection()?.setBaseAndExtent(anchor, anchorOffset, focus, focusOffset);
}
