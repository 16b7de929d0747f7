// The status line of a search, and the notes about what its results lack.
/** @import { Progress, SearchUpdate } from './types.js' */
import { stream } from './api.js';
import { button, h, render } from './dom.js';
import { count, number } from './format.js';

const partitionsShownMax = 30;

/**
 * Follows a search to its end. It fails if a proxy has cut the response short.
 * @param {string} url @param {AbortSignal} signal @param {(update: SearchUpdate) => void} onUpdate
 */
export async function streamSearch(url, signal, onUpdate) {
  let done = false;
  await stream(url, signal, (/** @type {SearchUpdate} */ update) => {
    done = !!update.done;
    onUpdate(update);
  });
  if (!done) throw new Error('The connection closed before the search had finished. Try again.');
}

/** @param {number[]} all */
function partitionList(all) {
  const more = all.length > partitionsShownMax ? ` and ${all.length - partitionsShownMax} more` : '';
  return `${all.length === 1 ? 'partition' : 'partitions'} ${all.slice(0, partitionsShownMax).join(', ')}${more}`;
}

/**
 * Describes what the results of a search lack.
 * @param {Progress} p @param {boolean} live
 */
export function omissions({ unread = [], undecided, doubt, deleted }, live) {
  const remedy = live ? 'The tail keeps trying.' : 'The results are incomplete, so search again later.';
  return [
    ...unread.map(({ partitions, cause }) => `Cannot read ${partitionList(partitions)}: ${cause}. ${remedy}`),
    undecided && `The filter cannot be evaluated for ${count(undecided, 'message')}, so matches may be missing. `
      + `The first is in ${doubt}.`,
    deleted && `Up to ${count(deleted, 'message')} were deleted before the tail could read them.`,
  ].filter((text) => typeof text === 'string');
}

/** SearchStatus updates its elements in place, so that its buttons stay under the pointer. */
export class SearchStatus {
  /** @param {{stop: () => void, resume: () => void, showUncommitted: () => void}} actions */
  constructor({ stop, resume, showUncommitted }) {
    this.text = h('small');
    this.bar = h('progress', { max: 1, hidden: true, 'aria-label': 'Search progress' });
    this.stop = button('Stop', stop, { hidden: true });
    this.resume = button('Resume', resume, { hidden: true });
    this.line = h('div', { class: 'progress' }, this.stop, this.resume, this.text, this.bar);
    this.problems = h('div', { role: 'alert' });
    this.withheldText = h('span');
    this.withheld = h('div', { class: 'note', hidden: true }, this.withheldText,
      button('Show them', showUncommitted, { class: 'plain' }));
    this.notes = h('div', null, this.problems, this.withheld);
  }

  /** @param {'running' | 'paused' | 'ended'} state @param {string} text @param {number} [share] */
  show(state, text, share) {
    this.stop.hidden = state !== 'running';
    this.resume.hidden = state !== 'paused';
    this.bar.hidden = state !== 'running' || share === undefined;
    this.bar.value = share ?? 0;
    this.text.ariaLive = state === 'running' ? 'off' : 'polite';
    if (this.text.textContent !== text) this.text.textContent = text;
  }

  /** @param {string[]} problems @param {number} [withheld] The offsets that an open transaction holds back. */
  note(problems, withheld = 0) {
    const changed = problems.join('') !== this.problems.textContent;
    if (changed) render(this.problems, problems.map((text) => h('div', { class: 'note bad wrap' }, text)));
    this.withheld.hidden = !withheld;
    this.withheldText.textContent = `An open transaction holds back newer messages (up to ${number(withheld)}). `;
  }
}
