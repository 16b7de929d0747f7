// The connection of a live tail, which resumes after a failure without a gap or a repeat.
/** @import { Params } from './api.js' */
/** @import { Progress, SearchUpdate } from './types.js' */
import { ApiError, query, stream } from './api.js';
import { errorMessage } from './dom.js';

const retryMs = 1000;
const interruptedKey = 'moldau.tail';

/** LiveTail follows a topic. It keeps its position when it stops. */
export class LiveTail {
  /** @param {string} url @param {Params} params @param {string} start A position, or empty for the topic's end. */
  constructor(url, params, start) {
    this.url = url;
    this.params = params;
    this.start = start;
    this.position = start;
    /** @type {Map<number, number>} The last offset of each partition. Messages arrive before their position. */
    this.received = new Map();
    this.totals = { found: 0, undecided: 0, deleted: 0, doubt: '' };
  }

  /**
   * Reports new messages until the signal aborts, or until an error that no retry can overcome.
   * @param {AbortSignal} signal @param {(update: SearchUpdate) => void} onUpdate
   * @param {(cause: string) => void} onInterrupt
   */
  async follow(signal, onUpdate, onInterrupt) {
    const remember = () => sessionStorage.setItem(interruptedKey, JSON.stringify([location.href, this.start]));
    addEventListener('signed-out', remember, { signal }); // A restart of the console can end the session.
    for (;;) {
      const before = { ...this.totals };
      try {
        await stream(this.url + query({ ...this.params, resume: this.position }), signal,
          (/** @type {SearchUpdate} */ update) => onUpdate(this.accept(update, before)));
        onInterrupt('');
      } catch (err) {
        const rejected = err instanceof ApiError && err.status >= 400 && err.status < 500;
        if (signal.aborted || rejected) throw err;
        onInterrupt(err instanceof ApiError && err.status ? errorMessage(err) : '');
      }
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }

  /**
   * Removes the messages that an earlier connection has delivered, and adds its totals to the progress.
   * @param {SearchUpdate} update @param {LiveTail['totals']} before
   * @returns {SearchUpdate}
   */
  accept({ records = [], progress, ended }, before) {
    if (ended) throw new ApiError(409, ended);
    const fresh = records.filter((m) => m.offset > (this.received.get(m.partition) ?? -1));
    for (const m of fresh) this.received.set(m.partition, m.offset);
    this.position = progress.position ?? this.position;
    this.start ||= this.position;
    this.totals = {
      found: this.totals.found + fresh.length, doubt: before.doubt || progress.doubt || '',
      undecided: before.undecided + (progress.undecided ?? 0), deleted: before.deleted + (progress.deleted ?? 0),
    };
    return { records: fresh, progress: /** @type {Progress} */ ({ ...progress, ...this.totals }) };
  }

  /** Returns the parameters that select the received messages for an export. */
  range() {
    const offsets = this.position.split('.'); // The format is described in console/records/position.go.
    for (const [partition, last] of this.received) {
      const covered = parseInt(offsets[partition + 1], 36) > last;
      if (!covered) offsets[partition + 1] = (last + 1).toString(36);
    }
    return { resume: this.start, position: offsets.join('.') };
  }
}

/** Returns the start of the tail that a sign-in has interrupted on this page, or an empty string. */
export function interruptedTail() {
  /** @type {string[]} */
  const [page, start] = JSON.parse(sessionStorage.getItem(interruptedKey) ?? '[]');
  sessionStorage.removeItem(interruptedKey);
  return page === location.href ? start : '';
}
