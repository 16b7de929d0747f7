// The sign-in page.
/** @import { Child } from './dom.js' */
/** @import { SignInMethods } from './types.js' */
import { apiRoot, base } from './address.js';
import { ApiError, request } from './api.js';
import { field, form, h } from './dom.js';

/**
 * Replaces the document's content with the sign-in page.
 * @param {Child} logo
 */
export async function signIn(logo) {
  /** @type {SignInMethods} */
  const methods = await request('GET', apiRoot + '/sign-in');
  const error = new URLSearchParams(location.search).get('sign-in');
  const returnTo = error ? base : location.pathname + location.search + location.hash;
  const user = h('input', { required: true, autofocus: true, autocomplete: 'username' });
  const password = h('input', { type: 'password', required: true, autocomplete: 'current-password' });
  const submit = async () => {
    await request('POST', apiRoot + '/sign-in', { user: user.value, password: password.value });
    try {
      await request('GET', apiRoot + '/clusters'); // The first request verifies the password.
    } catch (err) {
      await request('POST', apiRoot + '/sign-out', {});
      throw err instanceof ApiError && err.status === 401 ? new Error('Invalid username or password.') : err;
    }
    history.replaceState(null, '', returnTo);
    location.reload();
  };
  document.title = 'Sign in · Moldau';
  document.body.replaceChildren(h('main', { class: 'sign-in' }, h('div', { class: 'card' },
    h('h1', { class: 'brand' }, logo, 'Moldau'),
    error ? h('div', { class: 'note bad', role: 'alert' }, error) : null,
    methods.password ? form('Sign in', [field('Username', user), field('Password', password, 'Use your SASL credentials for the cluster.')], submit) : null,
    methods.provider ? [
      methods.password ? h('p', { class: 'muted or' }, 'or') : null,
      h('a', { class: 'button main', href: apiRoot + '/sign-in/provider?to=' + encodeURIComponent(returnTo) }, `Sign in with ${new URL(methods.provider).host}`),
    ] : null)));
  (methods.password ? user : document.querySelector('a'))?.focus();
}
