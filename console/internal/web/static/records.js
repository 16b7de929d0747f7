// The Messages tab of a topic: search, live tail, export and message details.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Message, Payload, Progress, SearchUpdate } from './types.js' */
import { base } from './address.js';
import { query, stream } from './api.js';
import { asyncButton, button, dialog, errorMessage, field, foldButton, form, h, render, select, toast } from './dom.js';
import { bytes, duration, indent, number } from './format.js';
import { highlightJSON } from './highlight.js';
import { MessageTable, oneLine, transactionNotes, windowBounds } from './message-table.js';
import { apiUrl, empty, updateQuery } from './page.js';
import { produce } from './produce.js';
import { resend } from './resend.js';
import { pageFormats, redriveOffer } from './redrive.js';
import { fromInput, toInput, zoneOf } from './zone.js';

const defaultLimit = 100, maxLimit = 500; // The number of search results.
const savedSearchesKey = 'moldau.searches' + base.slice(0, -1); // Several consoles can share a host.
const startPositions = [['newest', 'Newest'], ['oldest', 'Oldest'], ['time', 'From timestamp'], ['offset', 'From offset'], ['live', 'Live']];
/** @type {[string, string][]} */
const formats = [['', 'Automatic'], ['text', 'Text'], ['int', 'Integer'], ['uint', 'Unsigned'], ['float', 'Float'], ['uuid', 'UUID'], ['hex', 'Hex'], ['base64', 'Base64']];
/** @type {[string, string][]} */
const windows = [['', 'Automatic'], ['none', 'None'], ['time', 'Time'], ['session', 'Session'], ['store', 'Window store']];

/** @typedef {Record<'from' | 'at' | 'q' | 'partition' | 'uncommitted' | 'keyFormat' | 'valueFormat' | 'window' | 'limit', string> & {tz?: string}} SearchParams */

/**
 * Shows the search form and its results as they arrive.
 * @param {Context} c
 * @param {string} topic
 */
export function messages(c, topic) {
  const path = `/topics/${encodeURIComponent(topic)}`;
  const param = (/** @type {string} */ name) => c.query.get(name) ?? '';
  /** @type {SearchParams} */
  const params = {
    from: param('from') || 'newest', at: param('at'), q: param('q'), partition: param('partition'),
    uncommitted: param('uncommitted'), keyFormat: param('keyFormat'), valueFormat: param('valueFormat'), window: param('window'), limit: param('limit'),
  };
  const redrive = redriveOffer(c, topic, path);
  let search = new AbortController();
  c.signal.addEventListener('abort', () => search.abort());
  addEventListener('messages-changed', () => params.from === 'live' || run(), { signal: c.signal });

  const status = h('div', { class: 'progress', 'aria-live': 'polite' }), notice = h('div'), suggestion = h('div'), footer = h('div');
  const table = new MessageTable(c, (m) => details(c, path, m, redrive.buttonFor(m))), results = table.element;
  const filter = h('input', { class: 'grow mono', value: params.q, 'aria-label': 'Filter', placeholder: 'Search text, or a filter: value.total > 500 and key startswith "cz-"', spellcheck: 'false' });
  const position = h('input', { type: toInput(params.at) ? 'datetime-local' : 'text', value: toInput(params.at) || params.at, 'aria-label': 'Timestamp or offset', hidden: !['time', 'offset'].includes(params.from) });
  const partition = h('input', { type: 'number', min: 0, value: params.partition, placeholder: 'All partitions', 'aria-label': 'Partition', class: 'narrow folded' });
  const start = h('div', { class: 'seg', role: 'group', 'aria-label': 'Start position' }, startPositions.map(([id, label]) => h('button', {
    type: 'button',
    'aria-pressed': String(id === params.from),
    onclick: (e) => {
      params.from = id;
      for (const b of start.children) b.setAttribute('aria-pressed', String(b === e.target));
      position.hidden = id !== 'time' && id !== 'offset';
      position.type = id === 'time' ? 'datetime-local' : 'text';
      position.placeholder = id === 'offset' ? 'Offset' : '';
      if (position.hidden) run();
      else position.focus();
    },
  }, label)));

  const uncommitted = h('input', { type: 'checkbox', checked: !!params.uncommitted, onchange: () => run() });
  /** @param {'keyFormat' | 'valueFormat' | 'window'} name @param {[string, string][]} options */
  const formatList = (name, options) => {
    const list = select(options.some(([id]) => id === params[name]) ? options : [...options, [params[name], params[name].replace('protobuf:', '')]]);
    list.value = params[name];
    list.addEventListener('change', () => {
      params[name] = list.value;
      run();
    });
    return list;
  };
  const keyFormat = formatList('keyFormat', formats), valueFormat = formatList('valueFormat', formats), keyWindow = formatList('window', windows);
  /** @type {Promise<string[]>} */ (c.get(path + '/message-types')).then((names) => {
    for (const list of names.length ? [keyFormat, valueFormat] : []) {
      list.append(h('optgroup', { label: 'Protobuf' }, names.map((name) => h('option', { value: 'protobuf:' + name }, name))));
    }
  }, () => {}); // The search reports why the topic cannot be read.

  /** @param {string} kind */
  const windowNotice = (kind) => h('div', { class: 'note' }, 'Some keys end with a timestamp, as the windowed keys of Streams and SQL do. ',
    button(`Show as ${kind} windows`, () => {
      params.window = keyWindow.value = kind;
      run();
    }, { class: 'plain' }));

  /**
   * Reports that an open transaction hides messages.
   * @param {number} offsets
   */
  const withheldNotice = (offsets) => h('div', { class: 'note' },
    `An open transaction holds back newer messages (up to ${number(offsets)}). `, button('Show them', () => uncommitted.click(), { class: 'plain' }));

  /** @param {Progress} p @param {boolean} done */
  function showProgress(p, done) {
    const stop = done ? null : button('Stop', () => search.abort(), { 'data-key': 'stop' });
    if (params.from === 'live') return render(status, h('small', null, done ? 'Stopped.' : `Waiting for messages. ${number(p.found)} received.`), stop);
    const speed = p.ms > 500 ? `, ${bytes(p.bytes / p.ms * 1000)}/s` : '';
    render(status,
      h('small', null, `${number(p.found)} found, ${number(p.looked)} of ${number(p.total)} offsets scanned${done ? ` in ${duration(p.ms)}` : ''}${speed}`),
      done ? null : h('progress', { max: 1, value: p.share, 'aria-label': 'Search progress' }), stop);
  }

  async function run() {
    search.abort();
    const current = search = new AbortController();
    params.q = filter.value;
    params.partition = partition.value;
    params.uncommitted = uncommitted.checked ? '1' : '';
    params.tz = zoneOf(filter.value);
    params.at = position.hidden ? '' : position.type === 'datetime-local' && position.value ? fromInput(position.value) : position.value;
    updateQuery({ ...params, from: params.from === 'newest' ? '' : params.from });
    table.clear();
    notice.replaceChildren();
    footer.replaceChildren();
    suggestion.replaceChildren();
    results.hidden = false;
    /** @type {Progress} */
    let progress = { found: 0, looked: 0, total: 0, ms: 0, bytes: 0, share: 0 };
    try {
      await stream(apiUrl(c, `${path}/records${query(params)}`), current.signal, (/** @type {SearchUpdate} */ update) => {
        progress = update.progress;
        if (progress.withheld && !notice.firstChild) notice.append(withheldNotice(progress.withheld));
        if (!progress.withheld) notice.replaceChildren();
        redrive.observe(update.records ?? []);
        const kind = update.records?.find((m) => m.suggestedWindow)?.suggestedWindow;
        if (kind && !params.window && !suggestion.firstChild) suggestion.append(windowNotice(kind));
        table.add(update.records ?? [], params.from === 'live');
        showProgress(progress, !!update.done);
      });
      results.hidden = !table.entries.length;
      if (!progress.total) render(status);
      if (results.hidden) footer.append(empty(progress.total ? 'No messages match.' : progress.withheld ? 'No committed messages.' : params.at ? 'No messages at or after this position.' : 'No messages.'));
      else if (progress.found >= (Number(params.limit) || defaultLimit)) footer.append(limitNotice(progress.found));
    } catch (err) {
      if (current !== search || c.signal.aborted) return;
      results.hidden = !table.entries.length;
      if (progress.total || current.signal.aborted) showProgress(progress, true);
      else render(status);
      if (!current.signal.aborted) render(footer, h('div', { class: 'note bad', role: 'alert' }, errorMessage(err)));
    }
  }

  /**
   * Reports that the search stopped at its limit.
   * @param {number} found
   */
  const limitNotice = (found) => h('div', { class: 'pager' },
    h('small', null, `Showing the first ${found} results.`, found < maxLimit ? '' : ' Narrow the search, or export all results.'),
    found < maxLimit ? button(`Show up to ${maxLimit}`, () => {
      params.limit = String(maxLimit);
      run();
    }) : null);

  /** @param {Event} e */
  const onsubmit = (e) => {
    e.preventDefault();
    run();
  };
  const options = foldButton('Options');
  if (params.partition || params.uncommitted) options.click(); // They change which messages appear.
  queueMicrotask(run);
  return [
    h('form', { class: 'tools search', onsubmit }, start, position, partition, h('span', { class: 'grow' }),
      h('button', { type: 'button', class: 'folded', popovertarget: 'search-menu' }, 'Save or export'), searchMenu(c, path, topic, params),
      options,
      !c.may('topic:write') ? null : button('Produce message', () => produce(c, path), { class: 'main' }),
      h('div', { class: 'row' }, filter, h('button', null, 'Search'), redrive.button),
      h('div', { class: 'view-options folded' },
        h('button', { type: 'button', popovertarget: table.menu.id }, 'Columns'), table.menu,
        [['Key as', keyFormat], ['Key window', keyWindow], ['Value as', valueFormat]].map((content) => h('label', { class: 'check' }, content)),
        h('label', { class: 'check' }, uncommitted, 'Include aborted and open transactions'))),
    notice,
    suggestion,
    status,
    results,
    footer,
  ];
}

/**
 * Creates the menu with the saved searches and the export formats.
 * @param {Context} c @param {string} path @param {string} topic @param {SearchParams} params
 */
function searchMenu(c, path, topic, params) {
  const menu = h('div', { popover: 'auto', class: 'menu', id: 'search-menu' });
  /** @param {string} label @param {string} format */
  const exportButton = (label, format) => button(label, () => {
    location.href = apiUrl(c, `${path}/export${query({ ...params, limit: '', from: params.from === 'live' ? 'newest' : params.from, form: format })}`);
  }, { popovertarget: 'search-menu', popovertargetaction: 'hide' });
  const update = () => {
    /** @type {Record<string, string>} */
    const saved = JSON.parse(localStorage.getItem(savedSearchesKey) ?? '{}');
    const save = () => dialog('Save search', (close) => {
      const name = h('input', { required: true, autofocus: true, value: `${topic} ${params.q}`.trim() });
      return form('Save', field('Name', name, 'Searches are saved in this browser. To share a search, copy the page URL.'), async () => {
        localStorage.setItem(savedSearchesKey, JSON.stringify({ ...saved, [name.value]: location.pathname + location.search }));
        close();
      }, button('Cancel', close));
    });
    render(menu,
      Object.entries(saved).map(([name, url]) => h('div', { class: 'saved-search' }, h('a', { href: url }, name), button('×', () => {
        delete saved[name];
        localStorage.setItem(savedSearchesKey, JSON.stringify(saved));
        update();
      }, { 'aria-label': `Delete ${name}`, title: 'Delete saved search', 'data-key': name }))),
      button('Save search', save), exportButton('Export as JSON lines', 'jsonl'), exportButton('Export as CSV', 'csv'));
  };
  menu.addEventListener('beforetoggle', update);
  return menu;
}

/**
 * Shows a key or value in full.
 * @param {Payload} p
 * @returns {Child}
 */
function fullText(p) {
  if (p.form === 'null') return h('p', null, h('span', { class: 'tag' }, 'null'));
  if (p.window) return [fullText(p.window.key), windowBounds(p.window)];
  const text = p.display?.type ? p.display.text : p.form === 'json' ? highlightJSON(indent(p.text)) : p.text;
  return [p.error ? h('div', { class: 'note' }, p.error) : null, h('pre', { class: 'json', tabindex: 0 }, text)];
}

/** @param {Message} m */
async function copy(m) {
  if (!navigator.clipboard) throw new Error('Copying to the clipboard requires HTTPS or localhost.');
  await navigator.clipboard.writeText(JSON.stringify(m, null, 2));
  toast('Copied to the clipboard.');
}

/** @param {Context} c @param {string} path @param {Message} message @param {Child} redriveButton */
function details(c, path, message, redriveButton) {
  const box = h('div'), shownAs = pageFormats();
  /** @returns {Promise<Message>} */
  const loadInFull = () => c.get(`${path}/record${query({ ...shownAs, partition: message.partition, offset: message.offset })}`);
  /** @param {Message} m @returns {void} */
  const show = (m) => render(box,
    m.transaction ? h('div', { class: 'note' }, transactionNotes[m.transaction]) : null,
    m.key.form === 'null' ? null : [h('h2', null, 'Key ', h('small', null, m.key.display?.type ?? m.key.schema ?? '')), fullText(m.key)],
    h('h2', null, 'Value ', h('small', null, m.value.display?.type ?? m.value.schema ?? '')), fullText(m.value),
    m.headers?.length ? [h('h2', null, 'Headers'), h('dl', { class: 'mono' }, m.headers.map(([name, text], i) => [
      h('dt', null, name), h('dd', null, oneLine({ form: m.headerForms?.[i] ?? 'text', text, display: m.headerDisplays?.[i] }, Infinity)),
    ]))] : null,
    h('small', null, `Partition ${m.partition}, offset ${number(m.offset)}, ${bytes(m.size)}${m.masked ? ', contains masked fields' : ''}`),
    h('div', { class: 'tools' },
      m.key.cut || m.value.cut ? asyncButton('Show full message', async () => show(await loadInFull())) : null,
      !c.may('topic:write') || m.masked ? null : asyncButton('Edit and resend', () => resend(c, path, m, shownAs)),
      redriveButton,
      asyncButton('Copy as JSON', () => copy(m)),
      h('a', { class: 'button', href: location.pathname + query({ from: 'offset', at: m.offset, partition: m.partition, uncommitted: new URLSearchParams(location.search).get('uncommitted'), ...shownAs }) }, 'Permalink')));
  show(message);
  return box;
}
