// The parts of a group's page that only share groups or streams groups have.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Group, Queue } from './types.js' */
import { errorMessage, h } from './dom.js';
import { exactDuration, number } from './format.js';
import { link, table } from './page.js';
import { figure } from './summary.js';

/** @param {Context} c @param {string} topic */
const topicLink = (c, topic) => h('a', { class: 'link wrap', href: link(c, 'topics', topic) }, topic);

/**
 * Loads the configuration of a share group. It needs another permission than the rest of the page.
 * @param {Context} c @param {string} name
 * @returns {Promise<Queue>}
 */
export async function loadQueue(c, name) {
  try {
    return await c.get('/queue?name=' + encodeURIComponent(name));
  } catch (err) {
    return { configs: {}, deadLetters: {}, error: errorMessage(err) };
  }
}

/** @param {Context} c @param {Group} g @param {Queue} queue @returns {Child} */
export function queueSummary(c, { inFlight, members }, { configs, deadLetters, error }) {
  const lockMs = configs['share.record.lock.duration.ms'], limit = configs['share.delivery.count.limit'], topic = configs['errors.deadletterqueue.topic.name'];
  const locked = lockMs ? `locked for up to ${exactDuration(Number(lockMs))}` : 'locked by members';
  const letters = Object.entries(deadLetters);
  const unwritten = inFlight?.archiving ? `; ${number(inFlight.archiving)} not written yet` : null;
  return [
    error ? h('p', { class: 'note wrap' }, `Cannot show the configuration: ${error}`) : null,
    topic && !letters.length ? h('p', { class: 'note wrap' },
      `The dead-letter topic ${topic} does not exist yet, or you are not authorized to describe it.`) : null,
    h('div', { class: 'grid' },
      figure('In flight', number(inFlight?.acquired ?? -1), inFlight ? locked : 'not reported by all leaders'),
      members.length ? figure('Delayed', number(inFlight?.delayed ?? -1), 'waiting for their delivery time') : null,
      limit ? figure('Delivery limit', limit, 'attempts for each message') : null,
      letters.map(([name, n]) => figure('Dead letters', number(n), ['in ', topicLink(c, name), unwritten])),
      letters.length || error ? null : figure('Dead letters', 'none', ['no dead-letter topic is visible', unwritten])),
  ];
}

/** @param {Context} c @param {Group} g @returns {Child} */
export function topology(c, g) {
  const heading = h('h2', { class: 'section' }, 'Topology'), all = g.topology;
  if (!all) return [heading, h('p', { class: 'muted' }, 'The topology is unavailable. A member must have joined, and its topics must exist and be visible to you.')];
  /** @param {string} topic @param {string} note */
  const entry = (topic, note) => h('div', null, topicLink(c, topic), h('small', { class: 'doc' }, note));
  /** @param {string} topic @param {'repartitionSinks' | 'repartitionSources'} role */
  const peers = (topic, role) => all.filter((s) => s[role]?.includes(topic)).map((s) => s.id).join(', ');
  return [heading, table(['Subtopology', 'Reads', 'Writes'], all.map((s) => [
    h('b', { class: 'wrap' }, s.id),
    [s.sources?.map((t) => entry(t, 'source')), s.repartitionSources?.map((t) => entry(t, `from subtopology ${peers(t, 'repartitionSinks')}`))],
    [s.repartitionSinks?.map((t) => entry(t, `to subtopology ${peers(t, 'repartitionSources')}`)), s.changelogs?.map((t) => entry(t, 'changelog of a state store'))],
  ]), { label: 'Topology' }), h('p', { class: 'muted' }, 'The group’s topology does not include output topics.')];
}
