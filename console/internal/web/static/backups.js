// The Backups page: the policy, the restore points, their verification, and the commands that restore them.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Backups, BackupStatus, BackupUpdate, RestorePoint } from './types.js' */
import { stream } from './api.js';
import { asyncButton, button, dialog, errorMessage, field, h, render } from './dom.js';
import { ago, bytes, count, duration, exactDuration, time } from './format.js';
import { apiUrl, empty, pager, poll, table, updateQuery } from './page.js';
import { figure } from './summary.js';

const pointsPollMs = 30_000; // Each request lists the object store.

/** @param {Context} c */
export function show(c) {
  const points = h('div'), actions = h('div', { class: 'actions' });
  const { box } = poll(c, () => c.get('/backups'), (/** @type {Backups} */ { status }) => {
    if (!status) return empty('This cluster does not support continuous backup.');
    if (status.enabled && !points.firstChild) {
      const list = restorePoints(c);
      render(points, h('h2', { class: 'section' }, 'Restore points'), list.box);
      render(actions, c.may('cluster:alter') && button('Back up now', () => run(c, 'Back up now', '/backups', {}, backupProgress, list.refresh), { class: 'main' }));
    }
    return [notes(status), status.enabled ? policy(status)
      : empty('Backups are disabled. Set moldau.store.url and moldau.backup.enable=true on all brokers, and restart them.')];
  });
  return [h('div', { class: 'page' }, h('h1', null, 'Backups'), actions), box, points];
}

/** @param {string} level @param {...Child} text */
const note = (level, ...text) => h('p', { class: 'note wrap ' + level }, text);

/** @param {BackupStatus} s @returns {Child} */
const notes = (s) => [
  s.error ? note('bad', 'The last backup failed or was partial: ', s.error) : null,
  s.verifyError ? note('bad', 'A verification failed: ', s.verifyError) : null,
  s.newest ? defects(s.newest, s.missing) : null,
  s.restoring?.map((topic) => note('', `The restore of topic ${topic} is not finished. If it was interrupted, run its command again.`)),
  s.retentionPaused ? note('', 'Retention is paused. To resume it, run ', h('code', null, 'moldau config alter broker --delete moldau.retention.paused')) : null,
];

/** @param {RestorePoint} point @param {string[] | null} [missing] @returns {Child} */
const defects = (point, missing) => [
  point.damaged ? note('bad', `Restore point ${point.sequence} needs an object that is missing or corrupt.`) : null,
  point.partial ? note('', `Restore point ${point.sequence} has an older state of ${missing?.join(', ') || 'some partitions'}.`) : null,
];

/** @param {BackupStatus} s */
const policy = (s) => h('div', { class: 'grid' },
  figure('Newest whole backup', s.ageMs < 0 ? 'none' : duration(s.ageMs), s.ageMs < 0 ? `${bytes(s.uploadedBytes)} uploaded` : 'ago'),
  figure('Interval', exactDuration(s.intervalMs), `coordinated by broker ${s.coordinator}`),
  figure('Retention', s.retentionMs ? exactDuration(s.retentionMs) : 'unknown', 'of restore points'),
  figure('Last verification', s.verifyError ? 'failed' : s.verifiedMs ? 'passed' : 'none', s.verifiedMs ? ago(s.verifiedMs) : ''));

/** @param {RestorePoint} p */
const kind = (p) => h('span', { class: 'tag ' + (p.damaged ? 'bad' : p.partial ? 'warn' : 'on') }, p.damaged ? 'damaged' : p.partial ? 'partial' : 'whole');

/** @param {Context} c */
function restorePoints(c) {
  let from = Math.max(Number(c.query.get('from')) || 0, 0);
  /** @param {number} to */
  const seek = (to) => {
    from = to;
    updateQuery({ from: from || '' });
    list.refresh();
  };
  /** @param {RestorePoint} p @returns {Promise<void>} */
  const verify = ({ sequence }) => run(c, `Verify restore point ${sequence}`, '/backups/verify', { sequence }, verifyProgress, list.refresh);
  const list = poll(c, () => c.get('/backups/points?from=' + from), /** @param {{points: RestorePoint[], total: number}} data @returns {Child} */ ({ points, total }) => {
    if (!total) return empty('There is no restore point yet.');
    return [table([{ text: 'Number', class: 'num fit hide-s' }, 'Time', 'Kind', ''], points.map((p) => [
      String(p.sequence), time(p.timeMs), kind(p),
      [
        c.may('cluster:alter') && button('Verify', () => verify(p), { 'data-key': `verify-${p.sequence}` }), ' ',
        asyncButton('Restore…', () => showRestore(c, p), { 'data-key': `restore-${p.sequence}` }),
      ],
    ]), { label: 'Restore points' }), pager(from, points.length, total, seek)];
  }, pointsPollMs);
  return list;
}

/** @param {BackupUpdate} u @returns {Child} */
const backupProgress = (u) => (u.done
  ? [h('p', null, `Stored restore point ${u.point.sequence}. `, kind(u.point)), defects(u.point, u.missing)]
  : h('p', null, `Uploaded ${bytes(u.bytes)}…`));

/** @param {BackupUpdate} u @returns {Child} */
function verifyProgress(u) {
  if (!u.done) return h('p', null, `Verified ${bytes(u.bytes)} of ${bytes(u.totalBytes)}…`);
  return [
    defects({ ...u.point, damaged: !!u.problems }, u.missing),
    u.problems?.map((text) => h('p', { class: 'wrap' }, text)) ?? note('good', `The restore point is intact: ${count(u.partitions, 'partition')}, ${bytes(u.bytes)}.`),
  ];
}

/**
 * Starts an operation, and shows its progress in a dialog.
 * @param {Context} c @param {string} title @param {string} path @param {object} body
 * @param {(update: BackupUpdate) => Child} view @param {() => Promise<void>} refresh
 */
async function run(c, title, path, body, view, refresh) {
  const progress = h('div', { class: 'stack summary', role: 'status' }, h('p', null, 'Starting…')), closed = new AbortController();
  dialog(title, (close) => [progress, h('div', { class: 'buttons' }, button('Close', close))]).addEventListener('close', () => closed.abort());
  try {
    let done = false;
    await stream(apiUrl(c, path), closed.signal, (/** @type {BackupUpdate} */ update) => {
      done = update.done;
      render(progress, view(update));
    }, body);
    if (!done) throw new Error('The connection was closed before the result arrived.');
  } catch (err) {
    render(progress, h('p', { class: 'error' }, errorMessage(err)));
  }
  await refresh();
}

/** @param {string} text */
const shellQuote = (text) => (/^[\w.:/-]+$/.test(text) ? text : `'${text.replaceAll('\'', '\'\\\'\'')}'`);

/** @param {Context} c @param {RestorePoint} point */
async function showRestore(c, point) {
  /** @type {{store: string, clusterId: string}} */
  const { store, clusterId } = await c.get('/backups/source');
  const at = `--at ${new Date(point.timeMs).toISOString()}`;
  const topic = h('input', { autofocus: true }), renamed = h('input', { placeholder: 'The same name' }), command = h('code', { class: 'command' });
  const newStore = h('input'), start = h('code', { class: 'command' });
  const update = () => {
    const set = newStore.value.trim() && ` --set moldau.store.url=${shellQuote(newStore.value.trim())}`;
    const source = `--restore ${shellQuote(store || 'STORE_URL')} --source-cluster ${shellQuote(clusterId)}`;
    start.textContent = `moldau start --config server.properties ${source} ${at}${set} --data restored`;
    command.textContent = `moldau backup restore --topic ${shellQuote(topic.value.trim() || 'TOPIC')} ${at}${renamed.value.trim() && ' --as ' + shellQuote(renamed.value.trim())}`;
  };
  update();
  dialog(`Restore point ${point.sequence}`, (close) => h('div', { class: 'stack', oninput: update },
    defects(point), point.partial || point.damaged ? h('p', null, 'Choose a whole restore point, or add --allow-partial to accept the loss of records.') : null,
    h('h2', null, 'Restore one topic into this cluster'),
    field('Topic', topic), field('New name', renamed, 'A restore never overwrites a topic.'), command,
    h('h2', null, 'Restore the whole cluster'),
    h('p', null, 'Run this command for each node of a new cluster, with a new data directory. ',
      'Each node’s server.properties must have its voters, TLS, authentication and authorizer, ',
      'because a backup does not contain them. Add --drill to keep connectors and mirrors paused.',
      store ? null : ' Replace STORE_URL with the brokers’ moldau.store.url.'),
    field('Object store of the new cluster', newStore, 'The URL of a new, empty location. It is required if the backup has tiered topics.'), start,
    h('div', { class: 'buttons' }, button('Close', close))));
}
