// Leases, and how long they still last.

import * as api from './api.js';
import {fromBase64, toAddress} from './bytes.js';
import {button, h, note} from './dom.js';
import {span, whole} from './format.js';
import {keyName} from './show.js';

const PERIOD_MS = 5000;

export class Leases {
  constructor(main, session) {
    this.session = session;
    this.list = h('section', {class: 'leases', 'aria-label': 'All leases'}, note('wait', 'Loading …'));
    this.one = h('section', {'aria-label': 'Lease details'});
    main.append(h('h1', {class: 'hidden'}, 'Leases'), this.one, this.list);
    this.timers = [setInterval(() => this.load(), PERIOD_MS), setInterval(() => this.count(), 1000)];
    this.load();
  }

  async load() {
    try {
      const answer = await api.get('leases');
      this.read = performance.now();
      this.list.replaceChildren(...this.table(answer));
    } catch (error) {
      this.list.replaceChildren(note('error', error.message));
    }
  }

  table({total, leases}) {
    if (total === 0) {
      return [note('empty', 'There are no leases. Keys attached to a lease are deleted when it expires.')];
    }
    const known = leases.some(({left}) => left !== undefined);
    return [
      h('div', {class: 'scroll'}, h('table', {},
        h('thead', {}, h('tr', {}, h('th', {scope: 'col'}, 'Lease'),
          ['Remaining', 'Granted TTL', 'Keys'].map((name) => h('th', {scope: 'col', class: 'number'}, name)))),
        h('tbody', {}, leases.map((lease) => this.row(lease))))),
      h('p', {class: 'hint'},
        total > leases.length && `${whole(leases.length)} of ${whole(total)} are shown. `,
        !known && 'Only the leader knows the remaining TTLs. Select a lease to query it.'),
    ];
  }

  row({id, ttl, left, keys}) {
    return h('tr', {},
        h('th', {scope: 'row'}, h('a', {class: 'id', href: `#leases/${id}`}, BigInt(id).toString(16))),
        h('td', {class: 'number', 'data-left': left ?? null}, left === undefined ? '–' : span(left)),
        h('td', {class: 'number'}, span(ttl)),
        h('td', {class: 'number'}, whole(keys)));
  }

  // Between two looks the page counts by itself.
  count() {
    const passed = (performance.now() - this.read) / 1000;
    for (const cell of this.list.querySelectorAll('[data-left]')) {
      cell.textContent = span(Number(cell.dataset.left) - passed);
    }
  }

  // What the page's address says after "#leases/".
  async show(id) {
    this.one.replaceChildren();
    if (!/^-?\d+$/.test(id)) return;
    try {
      const lease = await api.post('v3/lease/timetolive', {ID: id, keys: true});
      this.one.replaceChildren(this.describe(lease));
    } catch (error) {
      this.one.replaceChildren(note('error', error.message));
    }
  }

  describe({ID: id, TTL: left, grantedTTL: ttl, keys = []}) {
    const name = BigInt(id).toString(16);
    if (Number(left) < 0) return note('empty', `Lease ${name} has expired or was revoked.`);
    const trouble = h('div', {});
    return h('div', {class: 'object'},
        h('h2', {}, 'Lease ', h('span', {class: 'id'}, name)),
        h('p', {}, `${span(left)} left of ${span(ttl)}. `,
          keys.length === 0 ? 'No keys are attached.' :
              `${whole(keys.length)} ${keys.length === 1 ? 'key is' : 'keys are'} attached:`),
        keys.length > 0 && h('ul', {class: 'changes'}, keys.slice(0, 1000).map((key) => fromBase64(key)).map(
            (key) => h('li', {}, h('a', {class: 'row', href: '#keys/' + toAddress(key)}, keyName(key))))),
        this.session.writes && h('p', {class: 'bar'},
            button('Revoke and delete its keys', () => this.revoke(id, trouble), {class: 'danger'})),
        trouble);
  }

  async revoke(id, trouble) {
    try {
      await api.post('v3/lease/revoke', {ID: id});
      await Promise.all([this.show(id), this.load()]);
    } catch (error) {
      trouble.replaceChildren(note('error', error.message));
    }
  }

  close() {
    this.timers.forEach(clearInterval);
  }
}
