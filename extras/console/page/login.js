// The login form, for clusters with authentication.

import * as api from './api.js';
import {h, note} from './dom.js';

// `done` is called after a successful login.
export function login(done) {
  const name = h('input', {name: 'name', autocomplete: 'username', required: true, autocapitalize: 'off'});
  const password = h('input', {name: 'password', type: 'password', autocomplete: 'current-password'});
  const press = h('button', {type: 'submit', class: 'primary'}, 'Log in');
  const trouble = h('div', {});
  const submit = async (event) => {
    event.preventDefault();
    press.disabled = true;
    try {
      await api.logIn(name.value, password.value);
      await done();
    } catch (error) {
      trouble.replaceChildren(note('error', error.message));
      password.value = '';
      password.focus();
    } finally {
      press.disabled = false;
    }
  };
  return h('form', {class: 'login', onsubmit: submit},
           h('h1', {}, 'Log in'),
           h('p', {class: 'hint'}, 'Authentication is enabled. Closing or reloading this page logs you out.'),
           h('label', {}, 'User', name), h('label', {}, 'Password', password), trouble, press);
}
