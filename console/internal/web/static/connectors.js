// The list of connectors, and the page of one connector.
/** @import { Context } from './page.js' */
/** @import { ConnectorConfig, ConnectorList, ConnectorStatus, PropertyDefinition } from './types.js' */
import { isUnconfirmed } from './api.js';
import { Basis } from './conflict.js';
import { connectorCharts } from './connector-charts.js';
import { HIDDEN, isSecret } from './connector-fields.js';
import { checkConfig, editConnector, pluginPath } from './connector-form.js';
import { connectorPath, offsetSection } from './connector-offsets.js';
import { asyncButton, breakable, button, confirmByName, h, toast } from './dom.js';
import { count } from './format.js';
import { empty, link, navigate, poll, table } from './page.js';

/** @param {string} state */
const stateTag = (state) => h('span', { class: 'tag ' + (state === 'RUNNING' ? 'on' : state === 'FAILED' ? 'bad' : 'warn') }, state.toLowerCase());

/** @param {Context} c */
export function show(c) {
  if (c.parts.length) return showConnector(c, c.parts[0]);
  const create = () => (c.readOnly ? null : button('Create connector', () => editConnector(c, null), { class: 'main' }));
  const { box } = poll(c, () => c.get('/connect/connectors?expand=status&expand=info'), (/** @type {ConnectorList} */ connectors) => {
    const names = Object.keys(connectors).sort();
    if (!names.length) return empty('No connectors yet. Source connectors copy data from other systems into topics, and sink connectors copy data out.', create());
    return table(['Connector', 'State', 'Tasks', { text: 'Type', class: 'hide-s' }, { text: 'Class', class: 'hide-s' }], names.map((name) => {
      const { status, info } = connectors[name], failed = status.tasks.filter((t) => t.state === 'FAILED' || (t.state === 'RESTARTING' && t.trace)).length;
      const troubled = status.tasks.filter((t) => t.state === 'RUNNING' && t.trace).length;
      return [
        h('a', { href: link(c, 'connectors', name) }, h('b', { class: 'wrap' }, breakable(name))),
        stateTag(status.connector.state),
        failed ? h('span', { class: 'tag bad' }, `${failed} of ${status.tasks.length} failed`)
          : troubled ? h('span', { class: 'tag warn' }, `${troubled} of ${status.tasks.length} with problems`) : count(status.tasks.length, 'task'),
        info.type ?? status.type,
        h('small', { class: 'wrap' }, info.config['connector.class']),
      ];
    }), { label: 'Connectors' });
  });
  return [h('div', { class: 'page' }, h('h1', null, 'Connectors'), h('div', { class: 'actions' }, create())), box];
}

/**
 * Shows an error trace. A long trace is collapsed to its first line.
 * @param {string} text
 */
function trace(text) {
  const [first, ...rest] = text.trim().replace(/^(.*:)\s*\n\s*/, '$1 ').split('\n'); // The cause follows a colon.
  return rest.length < 3 ? h('div', { class: 'error' }, text) : h('details', { class: 'error' }, h('summary', null, first), h('pre', { class: 'json' }, rest.join('\n')));
}

/** @param {Context} c @param {string} name @param {string} path */
async function loadConnector(c, name, path) {
  const [status, config, topics] = await Promise.all([
    /** @type {Promise<ConnectorStatus>} */ (c.get(path + '/status')),
    /** @type {Promise<ConnectorConfig>} */ (c.get(path + '/config')),
    // Older Kafka Connect workers do not have this endpoint.
    /** @type {Promise<Record<string, {topics?: string[]}>>} */ (c.get(path + '/topics')).catch(() => null),
  ]);
  const definitions = await /** @type {Promise<PropertyDefinition[]>} */ (c.get(pluginPath(config['connector.class']) + '/config')).catch(() => []);
  return { status, config, definitions, topics: topics?.[name]?.topics ?? [] };
}

/** @param {Context} c @param {string} name */
function showConnector(c, name) {
  c.title(name);
  const path = connectorPath(name);
  /** @type {(label: string, method: string, endpoint: string, confirmation: string) => HTMLElement} */
  const action = (label, method, endpoint, confirmation) => asyncButton(label, async () => {
    await c.send(method, path + endpoint);
    toast(confirmation);
    await refresh();
  }, { 'data-key': endpoint });
  /** @param {Basis} basis */
  const remove = (basis) => confirmByName({
    name, title: `Delete connector ${name}?`, label: 'Delete connector',
    text: 'The connector and its tasks will stop. Data that it has already written is not deleted. Its offsets '
      + 'remain too. If you create a connector with this name, the console asks whether to continue at them.',
  }, async () => {
    if (!isUnconfirmed(path)) await checkConfig(c, name, basis);
    await c.send('DELETE', path);
    navigate(link(c, 'connectors'));
  });

  const charts = connectorCharts(c, path), offsets = offsetSection(c, name);
  const { box, refresh } = poll(c, () => loadConnector(c, name, path), ({ status, config, definitions, topics }) => {
    const { connector, tasks } = status, stopped = connector.state === 'STOPPED';
    return [
      h('p', { class: 'summary' }, stateTag(connector.state), ' ', h('span', { class: 'tag' }, status.type), ' ', h('small', null, 'Worker ' + connector.worker_id)),
      connector.trace ? h('div', { class: 'note bad' }, trace(connector.trace)) : null,
      c.readOnly ? null : h('div', { class: 'tools' },
        action('Restart', 'POST', '/restart?includeTasks=true&onlyFailed=false', 'Restarting the connector and its tasks.'),
        connector.state === 'RUNNING' ? action('Pause', 'PUT', '/pause', 'Pausing the connector.') : action('Resume', 'PUT', '/resume', 'Resuming the connector.'),
        stopped ? null : action('Stop', 'PUT', '/stop', 'Stopping the connector and its tasks.'),
        button('Edit configuration', () => editConnector(c, { name, config })),
        button('Delete connector', () => remove(new Basis(config)), { class: 'danger' })),
      tasks.length ? table([{ text: 'Task', class: 'num fit' }, { text: 'State', class: 'fit' }, 'Error', { text: 'Worker', class: 'hide-s fit' }, ''], tasks.map((t) => [
        String(t.id), stateTag(t.state), t.trace ? trace(t.trace) : h('small', null, 'none'), t.worker_id,
        c.readOnly ? '' : action('Restart', 'POST', `/tasks/${t.id}/restart`, `Restarting task ${t.id}.`),
      ]), { label: 'Tasks' }) : empty(stopped ? 'The connector is stopped and has no tasks.' : 'The connector has no tasks yet.'),
      topics.length ? h('p', null, 'Topics: ', topics.map((t, i) => [i ? ', ' : '', h('a', { class: 'link', href: link(c, 'topics', t) }, t)])) : null,
      status.type === 'sink' ? h('p', null, 'Consumer group: ', h('a', { class: 'link', href: link(c, 'groups', 'connect-' + name) }, 'connect-' + name)) : null,
      charts,
      h('h2', { class: 'section' }, 'Offsets'),
      offsets,
      h('h2', { class: 'section' }, 'Configuration'),
      table(['Property', 'Value'], Object.entries(config).sort().map(([k, v]) => [
        h('span', { class: 'wrap' }, breakable(k)), h('code', { class: 'wrap' }, isSecret(k, definitions) ? HIDDEN : breakable(String(v))),
      ]), { label: 'Configuration' }),
    ];
  });
  return [h('div', { class: 'page' }, h('h1', { class: 'long' }, name), h('a', { class: 'link', href: link(c, 'connectors') }, 'All connectors')), h('div', { class: 'stack' }, box)];
}
