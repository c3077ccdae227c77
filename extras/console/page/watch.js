// Changes as they happen.

import * as api from './api.js';
import {fromAddress, fromBase64, parse, printable, toAddress, toBase64} from './bytes.js';
import {h, note} from './dom.js';
import {clock, size, whole} from './format.js';
import {bytes, keyName} from './show.js';

const KEPT = 500;

// The first key behind all that begin with `prefix`; "\0": there is none.
function endOf(prefix) {
  const stem = prefix.replace(/\xff+$/, '');
  return stem ? stem.slice(0, -1) + String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1) : '\0';
}

// An object of Kubernetes may be a Secret, and its key names it.
function summary(value) {
  const isObject = /^(k8s\0|k8s:enc:|\xd9\xd9\xf7)|"apiVersion"\s*:/.test(value);
  return isObject ? `Kubernetes object, ${size(value.length)}` : bytes(value, 300);
}

export class Watch {
  constructor(main) {
    this.prefix = h('input', {type: 'text', name: 'prefix', placeholder: 'all', spellcheck: 'false',
                              autocapitalize: 'off', autocomplete: 'off'});
    this.toggle = h('button', {type: 'submit', class: 'primary'}, 'Watch');
    this.state = h('p', {class: 'hint', role: 'status'});
    this.rows = h('tbody', {});
    this.table = h('div', {class: 'scroll', hidden: true}, h('table', {class: 'events'},
        h('thead', {}, h('tr', {}, ['Time', 'Revision', 'Change', 'Key', 'Value'].map(
            (name) => h('th', {scope: 'col'}, name)))),
        this.rows));
    main.append(h('h1', {class: 'hidden'}, 'Watch'),
        h('form', {class: 'bar narrow', onsubmit: (event) => {
          event.preventDefault();
          this.control ? this.stop() : this.start();
        }}, h('label', {}, 'Key prefix', this.prefix), this.toggle,
          h('button', {type: 'button', onclick: () => this.clear()}, 'Clear')),
        this.state, this.table);
    this.seen = 0;
  }

  show(address) {
    this.prefix.value = printable(fromAddress(address), Infinity);
    if (!this.control) this.start();
  }

  async start() {
    const prefix = parse(this.prefix.value);
    history.replaceState(null, '', '#watch/' + toAddress(prefix));
    const control = this.control = new AbortController();
    this.toggle.textContent = 'Stop';
    this.prefix.disabled = true;
    this.state.textContent = 'Connecting …';
    const request = {key: toBase64(prefix || '\0'), range_end: toBase64(endOf(prefix)), prev_kv: false};
    let why = 'The member closed the watch.';
    try {
      await api.stream('v3/watch', {create_request: request}, control.signal, (answer) => this.take(answer));
    } catch (error) {
      why = control.signal.aborted ? 'Stopped.' : error.message;
    }
    if (this.control === control) this.ended(why);
  }

  take(answer) {
    if (answer.canceled) throw new api.ApiError(answer.cancel_reason || 'The watch was rejected.', 403);
    if (answer.created) this.state.textContent = 'Watching: changes appear here as they happen.';
    const events = (answer.events || []).slice(-KEPT);
    if (events.length === 0) return;
    this.seen += answer.events.length;
    this.table.hidden = false;
    this.rows.prepend(...events.map((event) => this.row(event)).reverse());
    while (this.rows.children.length > KEPT) this.rows.lastChild.remove();
    this.state.textContent = `Watching: ${whole(this.seen)} changes` +
        (this.seen > KEPT ? `, of which the last ${KEPT} are shown.` : '.');
  }

  row({type, kv}) {
    const isDelete = type === 'DELETE';
    const key = fromBase64(kv.key);
    return h('tr', {},
        h('td', {}, clock(new Date())),
        h('td', {class: 'number'}, whole(kv.mod_revision)),
        h('td', {}, h('span', {class: `kind ${isDelete ? 'delete' : 'put'}`}, isDelete ? 'delete' : 'put')),
        h('td', {}, h('a', {href: '#keys/' + toAddress(key)}, keyName(key))),
        h('td', {}, isDelete ? '' : summary(fromBase64(kv.value))));
  }

  stop() {
    this.control.abort();
  }

  ended(why) {
    this.control = null;
    this.toggle.textContent = 'Watch';
    this.prefix.disabled = false;
    this.state.textContent = why;
  }

  clear() {
    this.rows.replaceChildren();
    this.seen = 0;
    this.table.hidden = true;
  }

  close() {
    this.control?.abort();
  }
}
