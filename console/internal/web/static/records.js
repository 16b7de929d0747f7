// The Messages tab of a topic: search, live tail, export and message details.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Message, Payload, Progress, SearchUpdate } from './types.js' */
import { base } from './address.js';
import { query } from './api.js';
import { asyncButton, button, dialog, errorMessage, field, foldButton, form, h, render, select, toast } from './dom.js';
import { Exporter } from './export.js';
import { bytes, duration, indent, number } from './format.js';
import { highlightJSON } from './highlight.js';
import { interruptedTail, LiveTail } from './live-tail.js';
import { MessageTable, oneLine, transactionNotes, windowBounds } from './message-table.js';
import { apiUrl, empty, updateQuery } from './page.js';
import { produce } from './produce.js';
import { resend } from './resend.js';
import { pageFormats, redriveOffer } from './redrive.js';
import { omissions, SearchStatus, streamSearch } from './search-status.js';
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

  /** @type {LiveTail | undefined} */
  let tail;
  const status = new SearchStatus({
    stop: () => search.abort(), resume: () => follow(), showUncommitted: () => uncommitted.click(),
  });
  const exporter = new Exporter(apiUrl(c, path + '/export'), c.signal), suggestion = h('div'), footer = h('div');
  const table = new MessageTable(c, (m) => details(c, path, m, redrive.buttonFor(m))), results = table.element;
  const filter = h('input', { class: 'grow mono', value: params.q, 'aria-label': 'Filter', placeholder: 'Search text, or a filter: value.total > 500 and key startswith "cz-"', spellcheck: 'false' });
  const position = h('input', { type: toInput(params.at) ? 'datetime-local' : 'text', value: toInput(params.at) || params.at, 'aria-label': 'Timestamp or offset', hidden: !['time', 'offset'].includes(params.from) });
  const partition = h('input', {
    type: 'number', min: 0, value: params.partition, placeholder: 'All partitions', 'aria-label': 'Partition',
    class: 'narrow', onchange: () => run(),
  });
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

  /** Returns the parameters that the form shows. */
  function typed() {
    const isTime = position.type === 'datetime-local' && position.value;
    const at = isTime ? fromInput(position.value) : position.value;
    return {
      ...params, q: filter.value, partition: partition.value, uncommitted: uncommitted.checked ? '1' : '',
      tz: zoneOf(filter.value), at: position.hidden ? '' : at,
    };
  }

  let searched = ''; // The parameters of the shown results.
  /** @param {string} [tailStart] The position at which a live tail starts. */
  function run(tailStart = '') {
    Object.assign(params, typed());
    searched = query(params);
    updateQuery({ ...params, from: params.from === 'newest' ? '' : params.from });
    table.clear();
    exporter.cancel();
    suggestion.replaceChildren();
    results.hidden = false;
    tail = params.from === 'live' ? new LiveTail(apiUrl(c, path + '/records'), { ...params }, tailStart) : undefined;
    return tail ? follow() : scan();
  }

  /** Stops the running search, and returns the controller of the next one. */
  function restart() {
    search.abort();
    status.note([]);
    footer.replaceChildren();
    return search = new AbortController();
  }

  /** @param {SearchUpdate} update */
  function showUpdate({ records = [], progress }) {
    status.note(omissions(progress, !!tail), progress.withheld);
    redrive.observe(records);
    const kind = records.find((m) => m.suggestedWindow)?.suggestedWindow;
    if (kind && !params.window && !suggestion.firstChild) suggestion.append(windowNotice(kind));
    table.add(records, !!tail);
  }

  /** @param {unknown} err */
  const showFailure = (err) => status.note([errorMessage(err)]);

  async function follow() {
    const current = restart(), own = tail;
    if (!own) return;
    const received = () => `${number(own.totals.found)} received${table.shownPart()}.`;
    table.onFlush = () => status.show(current.signal.aborted ? 'paused' : 'running',
      `${current.signal.aborted ? 'Stopped' : 'Waiting for messages'}. ${received()}`);
    current.signal.addEventListener('abort', table.onFlush);
    status.show('running', 'Connecting…');
    results.hidden = false;
    try {
      await own.follow(current.signal, (update) => {
        showUpdate(update);
        if (own.position) table.onFlush();
      }, (cause) => {
        status.show('running', `Reconnecting… ${received()}`);
        status.note([`The tail is interrupted: ${cause || 'the console does not respond'}. It will resume here.`]);
      });
    } catch (err) {
      if (current.signal.aborted) return;
      results.hidden = !table.entries.length;
      table.onFlush = () => status.show('ended', own.start && `Stopped. ${received()}`);
      table.onFlush();
      showFailure(err);
    }
  }

  async function scan() {
    const current = restart();
    /** @type {Progress} */
    let progress = { found: 0, looked: 0, total: 0, ms: 0, bytes: 0, share: 0 };
    status.show('running', 'Searching…');
    try {
      await streamSearch(apiUrl(c, `${path}/records${query(params)}`), current.signal, (update) => {
        progress = update.progress;
        showUpdate(update);
        if (progress.total) status.show('running', progressText(progress, ''), progress.share);
      });
      status.show('ended', progress.total ? progressText(progress, ` in ${duration(progress.ms)}`) : '');
      results.hidden = !table.entries.length;
      if (results.hidden) footer.append(empty(emptyText(progress, params.at)));
      else if (progress.found >= (Number(params.limit) || defaultLimit)) footer.append(limitNotice(progress.found));
    } catch (err) {
      if (current !== search || c.signal.aborted) return;
      results.hidden = !table.entries.length;
      status.show('ended', progress.total || current.signal.aborted ? `Stopped. ${progressText(progress, '')}` : '');
      if (!current.signal.aborted) showFailure(err);
    }
  }

  /** Shows the results of the typed search, unless the page already does. A tail starts over with it. */
  const applyTyped = () => query(typed()) === searched || run(tail?.start);

  /** @param {string} format */
  function exportAs(format) {
    const range = tail?.range();
    applyTyped();
    exporter.download({ ...params, ...range, limit: '', form: format });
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
  queueMicrotask(() => run(interruptedTail()));
  return [
    h('form', { class: 'tools search', onsubmit }, start, position,
      h('div', { class: 'search-filter' }, filter, h('button', null, 'Search')), redrive.button,
      !c.may('topic:write') ? null : button('Produce message', () => produce(c, path), { class: 'main' }),
      h('div', { class: 'search-status' }, status.line,
        h('button', { type: 'button', popovertarget: 'search-menu' }, 'Save or export'),
        searchMenu(topic, params, applyTyped, exportAs), options),
      h('div', { class: 'view-options folded' }, partition,
        h('button', { type: 'button', popovertarget: table.menu.id }, 'Columns'), table.menu,
        [['Key as', keyFormat], ['Key window', keyWindow], ['Value as', valueFormat]].map((content) => h('label', { class: 'check' }, content)),
        h('label', { class: 'check' }, uncommitted, 'Include aborted and open transactions'))),
    exporter.element,
    status.notes,
    suggestion,
    results,
    table.showNew,
    footer,
  ];
}

/** @param {Progress} p @param {string} took */
function progressText(p, took) {
  const speed = p.ms > 500 ? `, ${bytes(p.bytes / p.ms * 1000)}/s` : '';
  return `${number(p.found)} found, ${number(p.looked)} of ${number(p.total)} offsets scanned${took}${speed}`;
}

/** @param {Progress} p @param {string} at */
function emptyText(p, at) {
  if (omissions(p, false).length) return 'Nothing was found in the part that could be searched.';
  if (p.total) return 'No messages match.';
  if (p.withheld) return 'No committed messages.';
  return at ? 'No messages at or after this position.' : 'No messages.';
}

/**
 * Creates the menu with the saved searches and the export formats.
 * @param {string} topic @param {SearchParams} params
 * @param {() => unknown} applyTyped @param {(format: string) => void} exportAs
 */
function searchMenu(topic, params, applyTyped, exportAs) {
  const menu = h('div', { popover: 'auto', class: 'menu', id: 'search-menu' });
  /** @param {string} label @param {string} format */
  const exportButton = (label, format) => button(label, () => exportAs(format),
    { popovertarget: 'search-menu', popovertargetaction: 'hide' });
  const update = () => {
    /** @type {Record<string, string>} */
    const saved = JSON.parse(localStorage.getItem(savedSearchesKey) ?? '{}');
    const save = () => dialog('Save search', (close) => {
      applyTyped();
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
      button('Save search', save), exportButton('Export as JSON lines', 'jsonl'), exportButton('Export as CSV', 'csv'),
      h('small', null, `An export has all ${params.from === 'live' ? 'received messages' : 'results'}, oldest first.`));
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
  return [p.error ? h('div', { class: 'note' }, p.error) : null, h('pre', { class: 'json', tabindex: 0 }, text),
    p.cut && h('small', null, 'Only the beginning is shown.')];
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
    h('small', null, `Partition ${m.partition}, offset ${m.offset}, ${bytes(m.size)}`,
      m.masked && ', contains masked fields'),
    h('div', { class: 'tools' },
      m.key.cut || m.value.cut ? asyncButton('Show full message', async () => show(await loadInFull())) : null,
      !c.may('topic:write') || m.masked ? null : asyncButton('Edit and resend', () => resend(c, path, m, shownAs)),
      redriveButton,
      asyncButton('Copy as JSON', async () => copy(m.key.cut || m.value.cut ? await loadInFull() : m)),
      h('a', { class: 'button', href: location.pathname + query({ from: 'offset', at: m.offset, partition: m.partition, uncommitted: new URLSearchParams(location.search).get('uncommitted'), ...shownAs }) }, 'Permalink')));
  show(message);
  return box;
}
