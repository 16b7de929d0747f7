// What writes and reads a topic: a tab of its page, and the dialog that deletes it.
/** @import { Child } from './dom.js' */
/** @import { Flow, FlowNode, FlowUses } from './flow-view.js' */
/** @import { Context } from './page.js' */
import { query } from './api.js';
import { basedOn } from './conflict.js';
import { confirmByName, errorMessage, h, render } from './dom.js';
import { flowRenderer, gapNote, stateTag, unlisted, useTables } from './flow-view.js';
import { link, navigate, poll } from './page.js';

const unknownTitle = 'Other uses of this topic are unknown.';

/** @param {Context} c @param {string} name @returns {Promise<Flow & {focus: FlowUses}>} */
const load = (c, name) => c.get(`/topics/${encodeURIComponent(name)}/flow` + query({ internal: c.query.get('internal') }));

/** @param {Context} c @param {string} name */
export function topicFlow(c, name) {
  const draw = flowRenderer(c);
  return poll(c, () => load(c, name), (flow) => [
    gapNote(flow.focus.gaps, unknownTitle), draw(flow), h('p', { class: 'muted' }, unlisted), useTables(c, flow.focus),
  ]).box;
}

/**
 * Opens the dialog that names what depends on a topic, and deletes the topic.
 * @param {Context} c @param {string} name
 */
export async function deleteTopic(c, name) {
  const details = h('div', { class: 'impact', 'aria-live': 'polite' }, h('p', { class: 'muted' }, 'Checking what uses this topic…'));
  const path = `/topics/${encodeURIComponent(name)}`, send = basedOn(c, path + '/state');
  const submit = confirmByName({
    name, details, title: `Delete topic ${name}?`, label: 'Delete topic', text: 'The topic, its messages and its configuration will be permanently deleted.',
  }, async () => {
    await send('DELETE', path);
    navigate(link(c, 'topics'));
  }).querySelector('[type=submit]');
  submit?.toggleAttribute('disabled', true);
  try {
    render(details, impact((await load(c, name)).focus));
  } catch (err) {
    render(details, gapNote([{ what: 'the check failed', reason: errorMessage(err) }], 'The uses of this topic are unknown.'));
  }
  submit?.toggleAttribute('disabled', false);
}

/** @param {FlowUses} uses @returns {Child} */
function impact({ node, inputs, outputs, downstream, gaps }) {
  const item = (/** @type {FlowNode} */ n, /** @type {string} */ note) => h('li', null, h('span', null, h('b', null, n.name), ' ', h('small', null, note)), stateTag(n));
  const list = (/** @type {string} */ title, /** @type {Child[]} */ items) => (
    items.length ? h('div', null, h('h2', null, `${title} (${items.length})`), h('ul', { class: 'affected wrap', tabindex: 0, 'aria-label': title }, items)) : null);
  const direct = [
    ...[...inputs, ...outputs].map((use) => item(use.node, `${use.node.kind} · ${use.role}`)),
    ...(node.sql ?? []).map((source) => h('li', null, h('span', null, h('b', null, source), ' ', h('small', null, 'defined in SQL')))),
  ];
  return [
    list('Would break', direct),
    list('Affected downstream', downstream.map((n) => item(n, n.kind))),
    gapNote(gaps, unknownTitle),
    direct.length || gaps.length ? null : h('p', null, 'No known connector, query, application, mirror or group uses this topic.'),
    h('p', { class: 'muted' }, unlisted),
  ];
}
