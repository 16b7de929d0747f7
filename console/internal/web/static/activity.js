// The Activity page: the cluster's audit log, or else the changes that users made through this console.
/** @import { Context } from './page.js' */
/** @import { Activity, AuditLine } from './types.js' */
import { anonymous, query } from './api.js';
import { button, h } from './dom.js';
import { count, time } from './format.js';
import { manualUrl } from './manual-link.js';
import { empty, link, navigate, poll, table, updateQuery } from './page.js';

const kinds = [['', 'Changes'], ['denials', 'Denials'], ['logins', 'Authentications']];
const head = ['Time', 'User', { text: 'Action', class: 'action' }, 'Result'];
const pollMs = 10_000;

/** @type {Record<string, string | undefined>} The words for requests. The others keep their names. */
const actions = {
  CreateTopics: 'created topic', DeleteTopics: 'deleted topic', CreatePartitions: 'added partitions to topic',
  DeleteRecords: 'deleted messages of topic', CreateACLs: 'created the ACL', DeleteACLs: 'deleted the ACL',
  AlterUserSCRAMCredentials: 'changed the credentials of user', AlterClientQuotas: 'changed the quota of',
  DeleteGroups: 'deleted group', SaslAuthenticate: 'authenticated', TLSHandshake: 'authenticated with a certificate',
};

/** @param {Context} c */
export function show(c) {
  const params = Object.fromEntries(['kind', 'q', 'before'].map((name) => [name, c.query.get(name) ?? '']));
  const go = (/** @type {Record<string, string>} */ to) => navigate(link(c, 'activity') + query({ ...params, ...to }));
  const scope = h('small');
  let debounce = 0;
  const search = () => {
    updateQuery(Object.assign(params, { q: filter.value.trim(), before: '' }));
    refresh();
  };
  const label = 'Filter by user, name or property';
  const filter = h('input', { type: 'search', placeholder: label, 'aria-label': label, value: params.q, oninput: () => {
    clearTimeout(debounce);
    debounce = setTimeout(() => c.signal.aborted || search(), 300);
  } });
  const tools = h('div', { class: 'tools', style: { display: 'none' } },
    h('div', { class: 'seg', role: 'group', 'aria-label': 'Kind of activity' }, kinds.map(([kind, name]) => (
      button(name, () => go({ kind, before: '' }), { 'aria-pressed': String(kind === params.kind) })))), filter);
  /** @param {Activity} activity */
  const view = ({ audit, auditError, changes }) => {
    tools.style.display = audit ? '' : 'none';
    scope.textContent = audit ? 'The audit log of all brokers and their services'
      : 'Changes made through this console since it started';
    if (!audit) return [unavailable(c, auditError), ownChanges(changes ?? [])];
    const older = audit.older ?? '';
    return [
      audit.unread && h('p', { class: 'note unknown wrap' }, 'This list is incomplete. No leader responds for ',
        `partition${audit.unread.length > 1 ? 's' : ''} ${audit.unread.join(', ')} of the topic ${audit.topic}.`),
      audit.lines.length ? auditTable(audit.lines) : empty(`No entries in ${older ? 'this part of ' : ''}the log.`),
      older || params.before ? h('div', { class: 'pager' },
        button('Newest', () => go({ before: '' }), { disabled: !params.before, 'data-key': 'newest' }),
        button('Older', () => go({ before: older }), { disabled: !older, 'data-key': 'older' })) : null,
    ];
  };
  const { box, refresh } = poll(c, () => c.get('/activity' + query(params)), view, pollMs);
  return [h('div', { class: 'page' }, h('h1', null, 'Activity'), scope), tools, box];
}

/** @param {Context} c @param {string | undefined} reason */
const unavailable = (c, reason) => h('p', { class: 'note unknown wrap' },
  `The audit log of the cluster is not shown: ${reason}. `,
  h('a', { class: 'link', href: manualUrl(c, 'enable-the-audit-log') }, 'Read the manual'));

/** @param {string | undefined} lines */
const values = (lines) => (lines ? lines.split('\n').map((line) => h('div', { class: 'mono wrap' }, line)) : null);

/** @param {AuditLine} line */
function action({ request, resource = '', allowed }) {
  const kind = resource.toLowerCase().replaceAll('_', ' ');
  if (allowed && request.endsWith('AlterConfigs')) return `changed the configuration of ${kind}`;
  if (allowed && Object.hasOwn(actions, request)) return actions[request];
  const route = request.replace('/api/clusters/{cluster}', '');
  return [h('code', { class: 'wrap' }, route), kind === 'console' ? '' : ' ' + kind];
}

/** @param {AuditLine} line */
const result = ({ allowed, error, count: times }) => [
  allowed && !error ? 'Success' : h('span', { class: 'error' }, allowed ? `Failed: ${error}` : 'Denied'),
  times > 1 ? h('div', { class: 'muted' }, count(times, 'time')) : null,
];

/** @param {AuditLine[]} lines */
const auditTable = (lines) => table(head, lines.map((line) => [
  h('span', { class: 'mono audit-time' }, time(line.at)),
  [line.principal.replace(/^User:/, ''),
    h('div', { class: 'muted hide-s nowrap' }, `${line.host} · node ${line.node}`)],
  [action(line), ' ', h('b', { class: 'wrap' }, line.name), values(line.values ?? line.settings)],
  result(line),
]), { label: 'Activity' });

/** @param {NonNullable<Activity['changes']>} changes */
function ownChanges(changes) {
  if (!changes.length) return empty('No activity yet.');
  return table(head, changes.map((change) => [
    h('span', { class: 'mono' }, time(change.at)),
    change.who === anonymous ? 'anonymous' : change.who,
    [change.did, ' ', h('b', { class: 'wrap' }, change.what), values(change.values)],
    change.error ? h('span', { class: 'error' }, change.error) : 'Success',
  ]), { label: 'Activity' });
}
