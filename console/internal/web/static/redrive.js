// Sends messages from a dead letter queue back to their original topics, after a preview of the destinations.
/** @import { Context } from './page.js' */
/** @import { Message, RedriveUpdate } from './types.js' */
import { query, stream } from './api.js';
import { button, dialog, errorMessage, field, h, render } from './dom.js';
import { number } from './format.js';
import { apiUrl } from './page.js';
import { topicWriteCheck } from './permissions.js';
import { zoneOf } from './zone.js';

/** @typedef {{name: string, topics: string[]}} Sink A connector that writes its dead letters to the topic. */

const typingPauseMs = 400;
const destinationsMax = 10; // With more destinations, only the preview checks the permissions.

/** Returns the formats of keys and values that the page displays, and that its filter uses. */
export function pageFormats() {
  const page = new URLSearchParams(location.search);
  return { keyFormat: page.get('keyFormat'), valueFormat: page.get('valueFormat'), window: page.get('window') };
}

/**
 * Returns the topics that the error headers of a message name.
 * @param {Message} m
 */
const originsOf = (m) => (m.deadLetter ? (m.headers ?? []).flatMap(([name, value]) => (/[.-]topic$/.test(name) ? [value] : [])) : []);

/**
 * Decides where to offer a redrive: for messages with the headers of dead letters, and in a topic that
 * a connector or its own name marks as a dead letter queue. There is no offer if the user may write to
 * none of the known destinations.
 * @param {Context} c @param {string} topic @param {string} path
 */
export function redriveOffer(c, topic, path) {
  /** @type {Sink[]} */
  let sinks = [];
  let problem = '', isQueue = /(^|[._-])(dead[._-]?letters?|dlq|dlt)($|[._-])/i.test(topic), hasLetters = false, latest = 0;
  /** @type {Set<string>} */
  const origins = new Set(), mayWrite = topicWriteCheck(c);
  const open = (/** @type {Message | null} */ m) => redrive(c, path, sinks, problem, m);
  const all = button('Redrive dead letters', () => open(null), { hidden: true });
  /** @param {string[]} named The destinations besides the topics of the sinks. */
  const mayRedrive = async (named) => {
    const known = [...named, ...sinks.flatMap((sink) => sink.topics)];
    return c.may('all-topics:write') || !known.length || known.length > destinationsMax || (await Promise.all(known.map(mayWrite))).includes(true);
  };
  const update = async () => {
    const id = ++latest, offered = (isQueue || hasLetters) && await mayRedrive([...origins]);
    if (id === latest) all.hidden = !offered;
  };
  const loadSinks = async () => {
    sinks = await c.get(path + '/dead-letter-sinks');
    isQueue ||= sinks.length > 0;
    update();
  };
  update();
  if (!c.readOnly) loadSinks().catch((/** @type {unknown} */ err) => (problem = errorMessage(err)));
  return {
    button: c.readOnly ? null : all,
    /** @param {Message[]} messages */
    observe(messages) {
      hasLetters ||= messages.some((m) => m.deadLetter);
      for (const origin of messages.flatMap(originsOf)) if (origins.size <= destinationsMax) origins.add(origin);
      update();
    },
    /** @param {Message} m */
    buttonFor(m) {
      if (c.readOnly || m.transaction || !(m.deadLetter || isQueue)) return null;
      const one = button('Redrive message', () => open(m), { hidden: true });
      mayRedrive(originsOf(m)).then((allowed) => (one.hidden = !allowed));
      return one;
    },
  };
}

/** @param {RedriveUpdate | undefined} update @param {boolean} dry @param {string} [prefix] */
function summary(update, dry, prefix = '') {
  const sent = Object.entries(update?.to ?? {}).map(([topic, n], i) => [i ? '; ' : '', `${number(n)} ${dry ? 'would be sent' : 'sent'} to `, h('b', null, topic)]);
  const notes = Object.entries(update?.skipped ?? {}).map(([reason, n]) => `${number(n)} skipped because ${reason}.`);
  if (update?.progress.withheld) notes.push(`Up to ${number(update.progress.withheld)} held back by an open transaction.`);
  return [
    h('p', { class: sent.length ? 'note good' : 'note' }, prefix, sent.length ? sent : update?.done ? 'No messages to send' : 'No messages so far', '.',
      update?.removed ? ' The messages were deleted from this topic.' : ''),
    notes.map((text) => h('p', { class: 'note' }, text)),
  ];
}

/**
 * Opens the dialog that redrives one message, or all that match a filter.
 * @param {Context} c @param {string} path @param {Sink[]} sinks
 * @param {string} problem Why the sinks are unknown.
 * @param {Message | null} message
 */
function redrive(c, path, sinks, problem, message) {
  const filter = h('input', { placeholder: 'All messages', class: 'mono', value: new URLSearchParams(location.search).get('q') ?? '', oninput: changed });
  const target = h('input', { placeholder: 'Original topic of each message', oninput: changed });
  const rate = h('input', { type: 'number', min: 1, placeholder: 'Unlimited' }), remove = h('input', { type: 'checkbox' });
  const status = h('div', { class: 'wrap', 'aria-live': 'polite' });
  const preview = button('Dry run', () => run(true)), send = button('Redrive', () => rate.reportValidity() && run(false), { class: 'main' });
  const hints = h('div', { class: 'wrap muted', hidden: true }, problem ? `No target topic can be suggested: ${problem}` : null,
    sinks.map(({ name, topics }) => h('p', null, `The connector ${name} writes its dead letters here. `, topics.map((topic) => [button(`Use ${topic}`, () => {
      target.value = topic;
      changed();
    }, { class: 'plain' }), ' ']))));
  let running = new AbortController(), timer = 0;
  /** @type {string[]} The destinations that the last preview showed. */
  let shown = [];

  function cancel() {
    clearTimeout(timer);
    running.abort();
    running = new AbortController();
    send.disabled = true;
  }

  function changed() {
    cancel();
    timer = setTimeout(() => run(true), typingPauseMs);
  }

  /** @param {boolean} sending */
  function lock(sending) {
    for (const e of [filter, target, rate, remove, preview, ...hints.querySelectorAll('button')]) e.disabled = sending;
  }

  /** @param {boolean} dry */
  async function run(dry) {
    cancel();
    const current = running;
    /** @type {RedriveUpdate | undefined} */
    let last;
    /** @param {RedriveUpdate} update */
    const onUpdate = (update) => {
      last = update;
      render(status, summary(update, dry), update.done ? null : h('div', { class: 'progress' },
        h('progress', { max: 1, value: update.progress.share, 'aria-label': 'Redrive progress' }), button('Stop', () => current.abort(), { 'data-key': 'stop' })));
      if (!dry || !update.done) return;
      shown = Object.keys(update.to);
      send.disabled = !shown.length;
      hints.hidden = !update.unknown;
    };
    const scope = message ? { one: true, from: 'offset', at: message.offset, partition: message.partition } : { from: 'oldest', q: filter.value, tz: zoneOf(filter.value), ...pageFormats() };
    render(status, h('p', { class: 'note' }, dry ? 'Finding the destinations…' : 'Sending…'));
    lock(!dry);
    try {
      await stream(apiUrl(c, `${path}/redrive${query({ ...scope, dry })}`), current.signal, onUpdate,
        { to: target.value.trim(), ...dry ? {} : { only: shown, rate: Number(rate.value), remove: remove.checked } });
    } catch (err) {
      if (current !== running) return;
      render(status, current.signal.aborted ? summary(last, dry, 'Stopped: ') : [last && summary(last, dry), h('p', { class: 'note bad', role: 'alert' }, errorMessage(err))]);
    }
    lock(false);
    if (last?.removed) dispatchEvent(new Event('messages-changed'));
  }

  dialog(message ? 'Redrive message' : 'Redrive dead letters', (close) => h('div', { class: 'stack' }, status, hints,
    h('p', null, 'Each message is produced again with a new timestamp and without the error headers. Every consumer of the destination receives it, including those that have already processed it.'),
    field('Target topic', target),
    message ? null : [
      field('Filter', filter, 'Uses the same syntax as the message search.'), field('Rate limit (messages/s)', rate),
      c.may('topic:delete') && h('label', { class: 'check' }, remove, 'Delete the messages from this topic after all are sent'),
    ],
    h('div', { class: 'buttons' }, button('Close', close), preview, send),
  )).addEventListener('close', cancel); // Also fires for Escape, so a redrive never continues unseen.
  run(true);
}
