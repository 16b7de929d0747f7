// Shows one import or redrive, with the buttons that stop, continue and dismiss it.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Job } from './types.js' */
import { asyncButton, errorMessage, h, render } from './dom.js';
import { number } from './format.js';
import { link } from './page.js';

const pollMs = 400;

/** @type {Record<Job['state'], [label: string, tone: string]>} */
const states = {
  waiting: ['Waiting', 'warn'], running: ['Running', 'on'], stopped: ['Stopped', 'warn'],
  interrupted: ['Interrupted', 'warn'], failed: ['Failed', 'bad'], done: ['Done', 'on'],
};

/** Returns an ID for a job. A request that is repeated with the same ID starts no second job. */
export const newJobId = () => `${Date.now()}-${crypto.getRandomValues(new Uint32Array(1))[0]?.toString(16)}`;

/** @param {Job} job */
export const isActive = (job) => job.state === 'running' || job.state === 'waiting';

/** @param {Record<string, number>} to @param {string} verb @returns {Child[]} */
export const destinations = (to, verb) => Object.entries(to).map(([topic, n], i) => (
  [i ? '; ' : '', `${number(n)} ${verb} to `, h('b', null, topic)]));

/** @param {Record<string, number>} [skipped] */
export const skipNotes = (skipped = {}) => Object.entries(skipped).map(([reason, n]) => (
  h('p', { class: 'note' }, `${number(n)} skipped because ${reason}.`)));

/** @param {Job} job */
function details(job) {
  const sent = destinations(job.to, 'sent');
  /** @param {string} text */
  const remark = (text) => h('p', { class: 'muted' }, text);
  const canContinue = job.stored && !isActive(job) && job.state !== 'done';
  return [
    h('p', null, sent.length ? sent : 'Nothing sent', '.',
      job.removed && ' The messages were deleted from this topic.'),
    job.state === 'waiting' && remark('Another job on this topic must end first.'),
    job.error && h('p', { class: 'note bad', role: 'alert' }, job.error.replace(/^./, (first) => first.toUpperCase())),
    job.state === 'interrupted' && !job.error && remark('Its console ended abruptly. Consumers with read_uncommitted '
      + 'may have received up to 1,000 further messages, which are aborted and will be sent again.'),
    canContinue && job.kind === 'import' && remark('To continue, choose the same file again.'),
    skipNotes(job.skipped),
  ];
}

/**
 * Creates the panel of a job. Its buttons stay in place while the job proceeds.
 * @param {Context} c @param {Job} job
 * @param {{title?: Child, file?: File, onChange?: (job: Job) => void}} [options]
 *   A panel with a title is part of a list, which updates it. Any other panel polls while it is in the document.
 */
export function jobPanel(c, job, { title, file, onChange } = {}) {
  const topicPath = `/topics/${encodeURIComponent(job.topic)}`, path = `${topicPath}/jobs/${job.id}`;
  const state = h('span', { role: 'status' }), counter = h('small'), body = h('div', { class: 'wrap' });
  const bar = h('progress', { 'aria-label': 'Progress' }), problem = h('p', { class: 'error', role: 'alert' });
  const picker = h('input', { type: 'file', hidden: true, 'aria-label': 'File to continue with' });
  const stop = asyncButton('Stop', () => c.send('POST', path + '/stop'));
  const resume = asyncButton('Continue', async () => {
    const upload = job.kind === 'import' ? file ?? await chooseFile() : job.body;
    if (!upload) return;
    update(await c.send('POST', `${topicPath}/${job.kind}?${job.query}&continue=1`, upload));
    if (!title) watch();
  });
  const dismiss = asyncButton('Dismiss', () => c.send('DELETE', path));
  const hint = h('p', { class: 'muted' }, 'The job continues if you close this dialog. You find it on the ',
    h('a', { href: link(c.cluster, 'jobs') }, 'Jobs page'), '.');
  const element = h('section', { class: 'card job' },
    h('div', { class: 'job-head' }, state, title, h('span', { class: 'job-actions' }, picker, dismiss, resume, stop)),
    h('div', { class: 'progress' }, bar, counter), body, hint, problem);
  let shown = '', timer = 0;

  /** @returns {Promise<File | undefined>} */
  const chooseFile = () => new Promise((resolve) => {
    picker.value = '';
    picker.onchange = picker.oncancel = () => resolve(picker.files?.[0]);
    picker.click();
  });

  /** @param {Job} next */
  function update(next) {
    job = next;
    if (JSON.stringify(job) === shown) return;
    shown = JSON.stringify(job);
    const [label, tone] = states[job.state];
    if (state.textContent !== label) Object.assign(state, { textContent: label, className: 'tag ' + tone });
    const total = Math.max(job.total, job.sent);
    bar.hidden = !job.total;
    Object.assign(bar, { max: total || 1, value: job.sent });
    counter.textContent = job.total ? `${number(job.sent)} of ${number(total)}` : '';
    stop.hidden = c.readOnly || !isActive(job);
    dismiss.hidden = c.readOnly || isActive(job) || !title;
    resume.hidden = c.readOnly || isActive(job) || job.state === 'done' || !job.stored;
    if (job.state === 'failed') file = undefined; // The user may have to correct it.
    hint.hidden = !!title || !isActive(job);
    render(body, details(job));
    onChange?.(job);
  }

  function watch() {
    clearTimeout(timer);
    timer = setTimeout(async () => {
      if (!element.isConnected || c.signal.aborted) return;
      try {
        update(await c.get(path));
        problem.textContent = '';
      } catch (err) {
        problem.textContent = `The state of the job is unknown. ${errorMessage(err)}`;
      }
      if (isActive(job)) watch();
    }, pollMs);
  }

  update(job);
  if (!title) watch();
  return { element, update };
}
