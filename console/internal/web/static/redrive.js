// Sends messages from a dead letter queue back to their original topics, after a preview of the destinations.
/** @import { Context } from './page.js' */
/** @import { Job, Message, RedriveUpdate } from './types.js' */
import { query, stream } from './api.js';
import { asyncButton, button, dialog, errorMessage, field, h, render } from './dom.js';
import { number } from './format.js';
import { destinations, jobPanel, newJobId, skipNotes } from './job-panel.js';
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

/** @param {RedriveUpdate} update */
function summary(update) {
  const sent = destinations(update.to, 'would be sent'), { withheld, share } = update.progress;
  const none = update.done ? 'No messages to send' : 'No messages so far';
  return [
    h('p', { class: sent.length ? 'note good' : 'note' }, sent.length ? sent : none, '.'),
    skipNotes(update.skipped),
    withheld ? h('p', { class: 'note' }, `Up to ${number(withheld)} held back by an open transaction.`) : null,
    !update.done && h('progress', { max: 1, value: share, 'aria-label': 'Preview progress' }),
  ];
}

/**
 * Explains the letters that do not name their topic. It offers a topic only if no other one can be their origin.
 * @param {Sink[]} sinks @param {string[]} named The destinations of the other letters.
 * @param {(topic: string) => void} choose
 */
function originHints(sinks, named, choose) {
  const topics = new Set([...sinks.flatMap((sink) => sink.topics), ...named]), [only] = topics;
  const isCertain = topics.size === 1 && sinks.every((sink) => sink.topics.length > 0);
  return [
    sinks.map((sink) => h('p', null, `The connector ${sink.name} writes its dead letters here, and reads `,
      sink.topics.join(', ') || 'the topics that match a pattern', '.')),
    isCertain && only ? button(`Use ${only}`, () => choose(only), { class: 'plain' }) : h('p', null,
      'The letters can come from several topics, and a target topic receives all of them. Enter one only with a ',
      'filter that selects its letters. For future letters, set errors.deadletterqueue.context.headers.enable=true.'),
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
  const rate = h('input', { type: 'number', min: 1, placeholder: 'Unlimited' });
  const remove = h('input', { type: 'checkbox', onchange: changed });
  const status = h('div', { class: 'wrap', 'aria-live': 'polite' });
  const preview = button('Dry run', dryRun), send = asyncButton('Redrive', start, { class: 'main' });
  const hints = h('div', { class: 'wrap muted' }), content = h('div', { class: 'stack' });
  let running = new AbortController(), timer = 0, jobId = '', closeDialog = () => {};
  /** @type {Record<string, number>} What the last preview showed. */
  let shown = {};

  function cancel() {
    clearTimeout(timer);
    running.abort();
    running = new AbortController();
    send.disabled = true;
  }

  function changed() {
    cancel();
    timer = setTimeout(dryRun, typingPauseMs);
  }

  /** @param {string} topic */
  function choose(topic) {
    target.value = topic;
    changed();
  }

  function scope() {
    if (message) return { one: true, from: 'offset', at: message.offset, partition: message.partition };
    return { from: 'oldest', q: filter.value, tz: zoneOf(filter.value), ...pageFormats() };
  }

  async function dryRun() {
    cancel();
    const current = running, to = target.value.trim();
    /** @param {RedriveUpdate} update */
    const onUpdate = (update) => {
      render(status, summary(update));
      if (!update.done) return;
      shown = update.to;
      jobId = newJobId();
      send.disabled = !Object.keys(shown).length && (!remove.checked || update.unknown > 0);
      if (to) return; // The hints still apply to the target that the user has entered.
      const lacksOrigin = Object.keys(update.skipped ?? {}).some((reason) => reason.startsWith('no header names'));
      render(hints, lacksOrigin && [
        problem && `No target topic can be suggested: ${problem}`,
        sinks.length > 0 && originHints(sinks, Object.keys(shown), choose),
      ]);
    };
    render(status, h('p', { class: 'note' }, 'Finding the destinations…'));
    try {
      await stream(apiUrl(c, `${path}/redrive${query({ ...scope(), dry: true })}`), current.signal, onUpdate, { to });
    } catch (err) {
      if (current === running) render(status, h('p', { class: 'note bad', role: 'alert' }, errorMessage(err)));
    }
  }

  async function start() {
    if (!rate.reportValidity()) return;
    /** @type {Job} */
    const job = await c.send('POST', `${path}/redrive${query({ ...scope(), job: jobId })}`, {
      to: target.value.trim(), only: Object.keys(shown), total: Object.values(shown).reduce((a, b) => a + b, 0),
      rate: Number(rate.value), remove: remove.checked,
    });
    const onChange = (/** @type {Job} */ now) => now.removed && dispatchEvent(new Event('messages-changed'));
    const panel = jobPanel(c, job, { onChange });
    render(content, panel.element, h('div', { class: 'buttons' }, button('Close', closeDialog)));
    content.dispatchEvent(new Event('submitted', { bubbles: true }));
  }

  dialog(message ? 'Redrive message' : 'Redrive dead letters', (close) => {
    closeDialog = close;
    render(content, status, hints,
      h('p', null, 'Each message is produced once, with a new timestamp and without the error headers. Every consumer ',
        'of the destination receives it, including those that have already processed the original.'),
      field('Target topic', target),
      message ? null : [
        field('Filter', filter, 'Uses the same syntax as the message search.'), field('Rate limit (messages/s)', rate),
        c.may('topic:delete')
          && h('label', { class: 'check' }, remove, 'Delete the messages from this topic after all are sent'),
      ],
      h('div', { class: 'buttons' }, button('Close', close), preview, send));
    return content;
  }).addEventListener('close', cancel);
  dryRun();
}
