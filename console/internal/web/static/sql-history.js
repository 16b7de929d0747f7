// The statements that a user has run. The browser stores them for each console, cluster and user.
/** @import { Context } from './page.js' */
import { base } from './address.js';
import { button, dialog, errorMessage, h, toast } from './dom.js';
import { time } from './format.js';

/** @typedef {{at: number, text: string}} Entry */

const entriesMax = 50, charactersMax = 20_000;

/** Any property of a connector and any variable can be a secret, whatever its name. */
const mayHaveSecret = /\bconnector\b|\bdefine\b|:\/\/|passw|passphrase|pwd|secret|token|credential|authorization|jaas|user\.info|(api|access|private|account|keystore|ssl)[-_. ]?key/i;
export { mayHaveSecret };

/** @param {Context} c */
const storageKey = (c) => 'moldau.sql.history' + JSON.stringify([base, c.cluster, c.user]);

/** @param {Context} c @returns {Entry[]} */
function load(c) {
  try {
    return JSON.parse(localStorage.getItem(storageKey(c)) ?? '[]').filter((/** @type {Entry} */ e) => typeof e.text === 'string');
  } catch {
    return []; // The next entry replaces invalid data, or reports that storage is disabled.
  }
}

/**
 * Adds a script to the history. Its syntax must be valid, because a misspelled keyword could hide a secret.
 * @param {Context} c @param {string} text
 */
export function remember(c, text) {
  if (text.length > charactersMax || mayHaveSecret.test(text)) return;
  try {
    localStorage.setItem(storageKey(c), JSON.stringify([{ at: Date.now(), text }, ...load(c).filter((e) => e.text !== text)].slice(0, entriesMax)));
  } catch (err) {
    toast('Cannot save the history: ' + errorMessage(err), true);
  }
}

/** @param {Context} c @param {(text: string) => void} insert */
export function showHistory(c, insert) {
  const entries = load(c);
  dialog('History', (close) => h('div', { class: 'stack' },
    h('p', { class: 'muted' }, `This browser keeps your last ${entriesMax} scripts. It omits scripts with a syntax error, a connector, a variable definition, a URL or a word such as “password”.`),
    entries.length ? h('div', { class: 'sql-history' }, entries.map(({ at, text }) => h('button', {
      type: 'button',
      onclick: () => {
        close();
        insert(text);
      },
    }, h('code', null, text), h('small', null, time(at))))) : h('p', null, 'No statements yet.'),
    h('div', { class: 'buttons' }, button('Clear history', () => {
      localStorage.removeItem(storageKey(c));
      close();
    }, { disabled: !entries.length }), button('Close', close))), { wide: true });
}
