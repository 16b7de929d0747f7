// The properties and variables that SET and DEFINE leave for the later runs of the SQL editor.
/** @import { SqlSession } from './types.js' */
import { button, h, render, select } from './dom.js';
import { mayHaveSecret } from './sql-history.js';

const startProperty = 'ksql.streams.auto.offset.reset';

/** @type {Map<string, Required<SqlSession>>} By cluster. Values can be secrets, so only this page's memory has them. */
const sessions = new Map();

/**
 * Creates the controls that show and change the session of a cluster.
 * @param {string} cluster
 */
export function sessionControls(cluster) {
  const state = sessions.get(cluster) ?? { properties: {}, variables: {} };
  sessions.set(cluster, state);
  const list = h('div', { class: 'sql-session', role: 'group', 'aria-label': 'Session' });
  const start = select([['', 'Start: default'], ['earliest', 'Start: earliest'], ['latest', 'Start: latest']]);
  start.ariaLabel = 'Where new queries start';
  start.addEventListener('change', () => {
    delete state.properties[startProperty];
    if (start.value) state.properties[startProperty] = start.value;
    show();
  });

  /** @param {Record<string, string>} values @param {string} name @param {string} text */
  const entry = (values, name, text) => h('span', { class: 'tag wrap' }, h('code', null, text), button('×', () => {
    delete values[name];
    show();
  }, { class: 'plain', 'aria-label': `Remove ${name}` }));

  function show() {
    const { properties, variables } = state;
    start.value = properties[startProperty]?.toLowerCase() ?? '';
    const entries = [
      ...Object.entries(properties).map(([name, value]) => (
        entry(properties, name, `${name} = ${mayHaveSecret.test(`${name} ${value}`) ? '(hidden)' : value}`))),
      ...Object.keys(variables).map((name) => entry(variables, name, '${' + name + '}')),
    ];
    render(list, entries.length > 0 && [h('small', null, 'Applies to each run in this tab:'), entries]);
  }

  /** Replaces the session, and reports whether that has changed it. @param {SqlSession} session */
  function update({ properties = {}, variables = {} }) {
    const text = () => JSON.stringify([state.properties, state.variables].map((v) => Object.entries(v).sort()));
    const before = text();
    Object.assign(state, { properties, variables });
    show();
    return text() !== before;
  }

  show();
  return { state, start, list, update };
}
