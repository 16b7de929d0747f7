// The Schema Registry page, and the page of one subject.
/** @import { Context } from './page.js' */
/** @import { Compatibility, RegistryConfig, SchemaVersion } from './types.js' */
import { ApiError, isUnconfirmed } from './api.js';
import { Basis } from './conflict.js';
import { diff } from './diff.js';
import {
  asyncButton, button, confirmByName, dialog, errorMessage, field, form, h, outcome, render, toast,
} from './dom.js';
import { count, indent } from './format.js';
import { highlightJSON, highlightProtobuf } from './highlight.js';
import { empty, link, navigate, poll, table, updateQuery } from './page.js';
import { fieldTable } from './schema-fields.js';

const rowsMax = 200;
const compatibilityLevels = {
  BACKWARD: 'The new schema can read data written with the previous schema',
  BACKWARD_TRANSITIVE: 'The new schema can read data written with all previous schemas',
  FORWARD: 'The previous schema can read data written with the new schema',
  FORWARD_TRANSITIVE: 'All previous schemas can read data written with the new schema',
  FULL: 'Backward and forward compatible with the previous schema',
  FULL_TRANSITIVE: 'Backward and forward compatible with all previous schemas',
  NONE: 'No compatibility checks',
};

/** @param {RegistryConfig} config */
const levelOf = (config) => String(config.compatibilityLevel ?? config.compatibility);
/** @param {string} subject */
const subjectPath = (subject) => `/registry/subjects/${encodeURIComponent(subject)}`;
/** @param {Context} c @returns {Promise<RegistryConfig>} */
const globalConfig = (c) => c.get('/registry/config').catch((err) => (err.status === 403 ? { compatibilityLevel: 'not visible' } : Promise.reject(err)));
/** @param {Context} c @param {string} subject @param {string} version @returns {Promise<SchemaVersion>} */
const loadVersion = (c, subject, version) => c.get(`${subjectPath(subject)}/versions/${version}`);

/** @param {number[]} versions */
const stateOf = (versions) => ({ versions: versions.join(', ') });

/**
 * Throws a conflict if a subject has other versions than the user saw.
 * @param {Context} c @param {string} subject @param {Basis} basis
 */
async function checkVersions(c, subject, basis) {
  const versions = await /** @type {Promise<number[]>} */ (c.get(subjectPath(subject) + '/versions')).catch((err) => {
    if (err instanceof ApiError && err.status === 404) return [];
    throw err;
  });
  basis.check('the subject', stateOf(versions));
}

/** @param {Context} c */
export function show(c) {
  if (c.parts.length) return showSubject(c, c.parts[0]);
  const filter = h('input', { type: 'search', placeholder: 'Filter by name', 'aria-label': 'Filter by name', value: c.query.get('q') ?? '', oninput: () => {
    updateQuery({ q: filter.value });
    renderRows();
  } });
  const rows = h('div');
  /** @type {string[]} */
  let subjects = [];
  const renderRows = () => {
    const matches = subjects.filter((s) => s.toLowerCase().includes(filter.value.toLowerCase()));
    if (!matches.length) return render(rows, empty(`No subjects match “${filter.value}”.`));
    render(rows,
      table(['Subject', 'Latest version', { text: 'Type', class: 'hide-s' }, { text: 'Schema ID', class: 'num hide-s' }], matches.slice(0, rowsMax).map((s) => subjectRow(c, s)), { label: 'Subjects' }),
      matches.length > rowsMax ? h('p', { class: 'muted' }, `Showing the first ${rowsMax} of ${matches.length} subjects. Use the filter to find others.`) : null);
  };
  const load = async () => ({ subjects: /** @type {string[]} */ (await c.get('/registry/subjects')), config: await globalConfig(c) });
  const { box } = poll(c, load, (data) => {
    subjects = data.subjects;
    if (subjects.length) renderRows();
    return [
      h('p', { class: 'muted summary' }, `${count(subjects.length, 'subject')}. Global compatibility level: `, h('b', null, levelOf(data.config))),
      subjects.length ? rows : empty('No schemas yet. By default, serializers register their schema when they produce the first message.'),
    ];
  });
  const create = () => register(c, '', null, []);
  const createsAny = !c.readOnly && (c.may('schemas:write') || c.may('all-subjects:write'));
  // The cluster does not reveal which subjects an ACL allows.
  const createsSome = !createsAny && !c.readOnly && h('p', { class: 'muted note-below' },
    'Your ACLs limit the subjects that you can see and change. ', button('Try a new subject name', create, { class: 'plain' }));
  return [h('div', { class: 'page' }, h('h1', null, 'Schema Registry'),
    h('div', { class: 'actions' }, filter, createsAny && button('Create schema', create, { class: 'main' }))), box, createsSome];
}

/**
 * Returns the cells of a subject's row, which fill in when its latest version has loaded.
 * @param {Context} c @param {string} subject
 */
function subjectRow(c, subject) {
  const version = h('span', null, '…'), type = h('span'), id = h('span');
  loadVersion(c, subject, 'latest').then((v) => {
    version.textContent = String(v.version);
    type.textContent = v.schemaType ?? 'AVRO';
    id.textContent = String(v.id);
  }, () => (version.textContent = 'unknown'));
  return [h('a', { href: link(c, 'schemas', subject) }, h('b', { class: 'wrap' }, subject)), version, type, id];
}

/**
 * Returns the text of a schema, indented if it is JSON.
 * @param {SchemaVersion} v
 */
function pretty(v) {
  try {
    JSON.parse(v.schema); // Protobuf schemas are not JSON.
    return indent(v.schema);
  } catch {
    return v.schema;
  }
}

/**
 * Shows the fields of version b, and its text or its differences from version a.
 * @param {Context} c @param {string} subject @param {SchemaVersion} a @param {SchemaVersion} b
 */
function versionViews(c, subject, a, b) {
  const highlight = b.schemaType === 'PROTOBUF' ? highlightProtobuf : highlightJSON, same = a.version === b.version;
  return h('div', { class: 'schema-views' },
    h('section', null, h('h2', null, `Fields of version ${b.version}`), fieldTable(c, subject, b.version)),
    h('section', null, h('h2', null, same ? 'Definition' : `Differences from version ${a.version}`),
      same ? h('pre', { class: 'json card', tabindex: 0 }, highlight(pretty(b))) : diff(pretty(a), pretty(b), highlight)));
}

/** @param {Context} c @param {string} subject */
function showSubject(c, subject) {
  c.title(subject);
  const path = subjectPath(subject), configPath = `/registry/config/${encodeURIComponent(subject)}`, content = h('div', { class: 'stack' });
  const load = async () => ({
    versions: /** @type {number[]} */ (await c.get(path + '/versions')),
    own: await /** @type {Promise<RegistryConfig>} */ (c.get(configPath)).catch(() => null),
    global: await globalConfig(c),
  });
  /** @type {(level: string, seen: RegistryConfig | null) => Promise<void>} */
  const setLevel = async (level, seen) => {
    try {
      const { own } = await load();
      if (JSON.stringify(own) !== JSON.stringify(seen)) {
        const current = own ? levelOf(own) : 'the default';
        throw new Error(`The level changed to ${current} in the meantime. Select yours again.`);
      }
      await (level ? c.send('PUT', configPath, { compatibility: level }) : c.send('DELETE', configPath));
      toast('Compatibility level updated.');
    } catch (err) {
      toast(errorMessage(err), true);
    }
    await refresh();
  };
  /** @type {(version: number, isOnlyVersion: boolean) => void} */
  const deleteVersion = (version, isOnlyVersion) => confirmByName({
    name: subject, title: `Delete version ${version}?`, label: 'Delete version',
    text: 'This is a soft delete. Messages that use this version can still be deserialized, and the schema can be registered again.',
  }, async () => {
    await c.send('DELETE', `${path}/versions/${version}`);
    if (isOnlyVersion) navigate(link(c, 'schemas'));
    else await refresh();
  });
  const deleteSubject = (/** @type {Basis} */ basis) => confirmByName({
    name: subject, title: `Delete subject ${subject}?`, label: 'Delete subject',
    text: 'All versions will be soft-deleted. Messages that use them can still be deserialized.',
  }, async () => {
    if (!isUnconfirmed(path)) await checkVersions(c, subject, basis);
    await c.send('DELETE', path);
    navigate(link(c, 'schemas'));
  });

  const { box, refresh } = poll(c, load, ({ versions, own, global }) => {
    const latest = versions[versions.length - 1];
    /** @type {(label: string, param: string, fallback: number) => HTMLSelectElement} */
    const versionSelect = (label, param, fallback) => {
      const requested = Number(c.query.get(param)), selected = versions.includes(requested) ? requested : fallback;
      return h('select', { 'aria-label': label, onchange: compare }, versions.map((n) => h('option', { value: n, selected: n === selected }, `Version ${n}`)));
    };
    const showVersions = async () => {
      const [a, b] = await Promise.all([left.value, right.value].map((v) => loadVersion(c, subject, v)));
      if (versions.length > 1) updateQuery({ from: a.version, to: b.version });
      const same = a.version === b.version;
      const legend = pretty(a) === pretty(b) ? 'The two versions are identical.'
        : h('span', { class: 'diff' }, h('del', null, `- only in version ${a.version}`), ' ', h('ins', null, `+ only in version ${b.version}`));
      render(content,
        h('p', { class: 'muted summary' }, `Schema ID ${b.id}, ${b.schemaType ?? 'AVRO'}`,
          b.references?.map((r, i) => [i ? ', ' : ', references ', h('a', { class: 'link', href: link(c, 'schemas', r.subject) }, r.subject)]), '. ', same ? null : legend),
        c.readOnly ? null : h('div', { class: 'tools' },
          button('Create new version', () => register(c, subject, b, versions)),
          button(`Delete version ${b.version}`, () => deleteVersion(b.version, versions.length === 1), { class: 'danger' }),
          button('Delete subject', () => deleteSubject(new Basis(stateOf(versions))), { class: 'danger' })),
        versionViews(c, subject, a, b));
    };
    const compare = () => showVersions().catch((err) => render(content, h('div', { class: 'note bad' }, errorMessage(err))));
    const left = versionSelect('Compare with', 'from', versions.at(-2) ?? latest), right = versionSelect('Version', 'to', latest);
    /** @type {HTMLSelectElement} */
    const level = h('select',
      { 'aria-label': 'Compatibility', disabled: c.readOnly, onchange: () => setLevel(level.value, own) },
      h('option', { value: '' }, `Global default (${levelOf(global)})`),
      Object.entries(compatibilityLevels).map(([id, title]) => h('option', { value: id, title, selected: own && levelOf(own) === id }, id)));
    compare();
    return h('div', { class: 'tools' }, versions.length > 1 ? ['Compare', left, 'with', right] : h('span', { class: 'tag' }, 'Version ' + latest),
      h('span', { class: 'grow' }), h('label', { class: 'check' }, 'Compatibility', level));
  }, 0);
  const topic = subject.replace(/-(key|value)$/, '');
  return [h('div', { class: 'page' }, h('h1', { class: 'long' }, subject), h('a', { class: 'link', href: link(c, 'schemas') }, 'All subjects'),
    topic === subject ? null : h('a', { class: 'link', href: link(c, 'topics', topic) }, 'View topic')), box, content];
}

/**
 * Extracts the readable reasons from the messages of a failed compatibility check.
 * @param {string[]} messages
 */
function reasons(messages) {
  const out = [];
  for (const m of messages) {
    const [, text, more] = m.match(/description:\s*'(.*?)'\s*,\s*additionalInfo:\s*'(.*)'\s*}$/s) ?? [];
    if (text) out.push(more && !text.includes(more) ? `${text}: ${more}` : text);
    else if (!/^\{(oldSchema|oldSchemaVersion|validateFields|compatibility)\b/.test(m)) out.push(m);
  }
  return out;
}

/** @param {Compatibility} result */
const verdict = ({ is_compatible, messages }) => h('ul', { class: 'checks' }, is_compatible
  ? h('li', null, h('span', { class: 'tag on' }, 'compatible'), ' The schema can be registered.')
  : [h('li', null, h('span', { class: 'tag bad' }, 'incompatible')),
    reasons(messages ?? []).map((m) => h('li', { class: 'error' }, m))]);

/** @param {string} text */
const parseReferences = (text) => text.split('\n').filter((line) => line.trim()).map((line) => {
  const [, name, subject, version] = /^(.+)=(.+):(-?\d+)$/.exec(line.trim()) ?? [];
  if (!name) throw new Error(`Invalid reference “${line}”. Enter NAME=SUBJECT:VERSION.`);
  return { name: name.trim(), subject: subject.trim(), version: Number(version) };
});

/** @param {Context} c @param {string} subject */
const checkIsNew = (c, subject) => checkVersions(c, subject, new Basis(stateOf([]))).catch((err) => {
  if (!(err instanceof ApiError && err.conflict.length)) throw err;
  throw new Error(`The subject ${subject} already exists. Choose another name, or create a new version on its page.`);
});

/**
 * Opens the dialog that registers a schema.
 * @param {Context} c @param {string} subject @param {SchemaVersion | null} from The version to start from.
 * @param {number[]} versions
 */
function register(c, subject, from, versions) {
  const text = from ? pretty(from) : '', initialType = from?.schemaType ?? 'AVRO', basis = new Basis(stateOf(versions));
  dialog(subject ? 'New version of ' + subject : 'Create schema', (close) => {
    const name = h('input', { value: subject, required: true, readonly: !!subject, placeholder: 'orders-value', autofocus: !subject });
    const schema = h('textarea', { rows: 16, class: 'mono', value: text, required: true, autofocus: !!subject, spellcheck: 'false' });
    const type = h('select', null, ['AVRO', 'JSON', 'PROTOBUF'].map((t) => h('option', { selected: t === initialType }, t)));
    const lines = from?.references?.map((r) => `${r.name}=${r.subject}:${r.version}`) ?? [];
    const references = h('textarea', { rows: 2, class: 'mono', spellcheck: 'false', value: lines.join('\n') });
    const result = outcome();
    const body = () => (
      { schema: schema.value, schemaType: type.value, references: parseReferences(references.value) });
    /** @returns {Promise<Compatibility>} */
    const compatibility = async () => c.send('POST',
      `/registry/compatibility/subjects/${encodeURIComponent(name.value)}/versions?verbose=true`, body());
    const check = async () => {
      const pending = compatibility();
      await result.show(() => pending.then(verdict, () => null)); // The caller reports the error.
      return (await pending).is_compatible;
    };
    return form('Register', [
      field('Subject', name, 'Usually the topic name followed by -key or -value.'), field('Type', type),
      field('Schema', schema), field('References', references, 'One per line, as NAME=SUBJECT:VERSION.'),
      result.element,
    ], async () => {
      const path = subjectPath(name.value) + '/versions';
      if (!isUnconfirmed(path)) await (subject ? checkVersions(c, subject, basis) : checkIsNew(c, name.value));
      if (!await check()) throw new Error('The schema is incompatible. Change the schema or the compatibility level of the subject.');
      await c.send('POST', path, body());
      close();
      navigate(link(c, 'schemas', name.value));
    }, [button('Cancel', close), asyncButton('Check compatibility', check)]);
  }, { wide: true });
}
