// The Activity page: the changes that users made through this console.
/** @import { Context } from './page.js' */
/** @import { Activity } from './types.js' */
import { anonymous } from './api.js';
import { h } from './dom.js';
import { time } from './format.js';
import { empty, poll, table } from './page.js';

/** @param {Context} c */
export function show(c) {
  const { box } = poll(c, () => c.get('/activity'), (/** @type {Activity} */ { changes }) => {
    if (!changes.length) return empty('No activity yet.');
    return table(['Time', 'User', { text: 'Action', class: 'action' }, 'Result'], changes.map((change) => [
      h('span', { class: 'mono' }, time(change.at)),
      change.who === anonymous ? 'anonymous' : change.who,
      [change.did, ' ', h('b', { class: 'wrap' }, change.what)],
      change.error ? h('span', { class: 'error' }, change.error) : 'Success',
    ]), { label: 'Activity' });
  });
  return [h('div', { class: 'page' }, h('h1', null, 'Activity'), h('small', null, 'Changes made through this console since it started')), box];
}
