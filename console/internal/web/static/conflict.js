// Changes that apply only to the state that the user saw.
/** @import { Difference } from './api.js' */
/** @import { Context } from './page.js' */
import { ApiError } from './api.js';

/** @typedef {Record<string, string>} State Values by the names that users see. An absent value is empty. */

/**
 * Basis is the state that a dialog has shown. After a conflict, which the form displays, the current state
 * becomes the basis. The next submission is therefore a decision about that state.
 */
export class Basis {
  /** @param {State} seen */
  constructor(seen) {
    this.seen = { ...seen };
  }

  /**
   * Runs a request that passes the state to the console, which compares it.
   * @template T
   * @param {(seen: State) => Promise<T>} send
   */
  async send(send) {
    try {
      return await send(this.seen);
    } catch (err) {
      if (err instanceof ApiError) for (const { name, current } of err.conflict) this.seen[name] = current;
      throw err;
    }
  }

  /**
   * Throws a conflict if a state that was just read differs. It suits services that cannot compare it themselves.
   * @param {string} what @param {State} current
   * @param {(name: string) => boolean} [isSecret]
   */
  check(what, current, isSecret = () => false) {
    const [before, after] = [this.seen, current].map((state) => new Map(Object.entries(state)));
    this.seen = { ...current };
    /** @type {Difference[]} */
    const differences = [...new Set([...before.keys(), ...after.keys()])].sort()
      .map((name) => ({ name, seen: before.get(name) ?? '', current: after.get(name) ?? '' }))
      .filter((d) => d.seen !== d.current)
      .map((d) => (isSecret(d.name) ? { name: d.name, seen: '(hidden)', current: '(changed)' } : d));
    const text = `${what} changed in the meantime, so nothing was applied; review the difference, and submit again`;
    if (differences.length) throw new ApiError(409, text, differences);
  }
}

/**
 * Reads a state while its dialog opens, and returns a function that sends a change that is based on it.
 * @param {Context} c @param {string} statePath
 * @returns {(method: string, path: string, body?: object) => Promise<unknown>}
 */
export function basedOn(c, statePath) {
  const load = async () => new Basis(await c.get(statePath));
  let basis = load();
  basis.catch(() => {}); // The change reads it again, and reports the error.
  return async (method, path, body) => {
    basis = basis.catch(load);
    return (await basis).send((seen) => c.send(method, path, { ...body, seen }));
  };
}
