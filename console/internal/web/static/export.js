// Downloads the results of a search.
/** @import { Params } from './api.js' */
import { query } from './api.js';
import { button, errorMessage, h, render } from './dom.js';
import { streamSearch } from './search-status.js';

/** Exporter checks an export before the download, because a browser does not show why a download has failed. */
export class Exporter {
  /** @param {string} url @param {AbortSignal} leaving */
  constructor(url, leaving) {
    this.url = url;
    this.element = h('div');
    this.current = new AbortController();
    leaving.addEventListener('abort', () => this.cancel());
  }

  cancel() {
    this.current.abort();
    render(this.element);
  }

  /** @param {Params} params */
  async download(params) {
    this.cancel();
    const { signal } = this.current = new AbortController();
    const bar = h('progress', { max: 1, 'aria-label': 'Export progress' });
    render(this.element, h('div', { class: 'note unknown progress' },
      button('Cancel export', () => this.cancel()), 'Preparing the export…', bar));
    try {
      await streamSearch(this.url + query({ ...params, check: true }), signal,
        (update) => (bar.value = update.progress.share));
      render(this.element);
      h('a', { href: this.url + query(params), download: true }).click();
    } catch (err) {
      const failure = h('div', { class: 'note bad wrap', role: 'alert' }, `Nothing was exported: ${errorMessage(err)}`);
      if (!signal.aborted) render(this.element, failure);
    }
  }
}
