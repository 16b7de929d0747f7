// The Jobs page: the user's imports and redrives.
/** @import { Context } from './page.js' */
/** @import { Job } from './types.js' */
import { h } from './dom.js';
import { count, time } from './format.js';
import { jobPanel } from './job-panel.js';
import { empty, link, poll } from './page.js';

const pollMs = 1000;

/** @param {Context} c @param {Job} job */
function titleOf(c, job) {
  const params = new URLSearchParams(job.query);
  const action = job.kind === 'import' ? `Import of ${params.get('name') ?? 'a file'} into ` : 'Redrive of ';
  return [
    h('b', { class: 'wrap' }, action, h('a', { href: link(c.cluster, 'topics', job.topic) }, job.topic)),
    params.get('q') && h('code', { class: 'wrap' }, params.get('q')),
    h('small', null, time(job.started)),
  ];
}

/** @param {Context} c */
export function show(c) {
  const list = h('div', { class: 'stack' });
  /** @type {Map<string, ReturnType<typeof jobPanel>>} */
  let panels = new Map();

  /** @param {Job[]} jobs The panels that remain are not replaced, because that would swallow a click. */
  function updateList(jobs) {
    panels = new Map(jobs.map((job) => {
      const key = `${job.topic} ${job.id}`, panel = panels.get(key) ?? jobPanel(c, job, { title: titleOf(c, job) });
      panel.update(job);
      return [key, panel];
    }));
    const elements = [...panels.values()].map((panel) => panel.element);
    for (const old of [...list.children]) if (!elements.some((e) => e === old)) old.remove();
    elements.forEach((e, i) => e.parentNode === list || list.insertBefore(e, list.children[i] ?? null));
  }

  const load = async () => {
    /** @type {{jobs: Job[], omitted: number, problem: string}} */
    const { jobs, omitted, problem } = await c.get('/jobs');
    updateList(jobs);
    return { isEmpty: !jobs.length, omitted, problem };
  };
  const { box } = poll(c, load, ({ isEmpty, omitted, problem }) => [
    problem && h('p', { class: 'note unknown wrap', role: 'alert' }, `The list may be incomplete: ${problem}`),
    omitted > 0 && h('p', { class: 'note' }, `Dismiss some jobs to see ${count(omitted, 'older job')}.`),
    isEmpty && !problem && empty('No jobs. Start an import or a redrive on the Messages tab of a topic.'),
  ], pollMs);
  return [h('div', { class: 'page' }, h('h1', null, 'Jobs'), h('small', null, 'Your imports and redrives')), box, list];
}
