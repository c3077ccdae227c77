// One key: its value, what is known of it, and its history.

import * as api from './api.js';
import {fromBase64, printable, toAddress, toBase64} from './bytes.js';
import {button, h, note, valuesOf} from './dom.js';
import {DeleteKey, Edit} from './edit.js';
import {dateAndTime, size, whole} from './format.js';
import {History} from './history.js';
import {claimOf, hidesValues, revealInputs, userOf} from './patch.js';
import * as show from './show.js';
import * as value from './value.js';

const fact = (name, text) => h('div', {}, h('dt', {}, name), h('dd', {}, text));

export class Detail {
  // `again` reloads the key; `changed` is called after an edit.
  constructor(key, session, {again, changed, showFolder}) {
    this.key = key;
    this.session = session;
    this.again = again;
    this.changed = changed;
    this.actions = h('div', {class: 'bar'},
        button('Refresh', again),
        // Browsers have it only for pages by TLS or of this machine.
        navigator.clipboard &&
            button('Copy name', () => navigator.clipboard.writeText(printable(key, Infinity))),
        button('Folder', showFolder, {title: 'Show the keys in the same folder'}),
        h('a', {class: 'button', href: '#watch/' + toAddress(key)}, 'Watch'));
    this.reveal = h('form', {class: 'switches', onchange: () => {
      this.showValue();
      this.history.show();
    }});
    this.value = h('div');
    this.history = new History(key, (path, revision) => this.read(path, revision));
    this.body = h('div', {}, note('wait', 'Loading …'));
    this.element = h('article', {'data-key': toBase64(key)},
        h('div', {class: 'key-head'}, h('h1', {}, show.bytes(key)), this.actions),
        this.body, this.reveal, this.history.element);
    this.load();
  }

  async read(path, revision) {
    const answer = await api.post(path, {key: toBase64(this.key), revision, classify: 'on', ...valuesOf(this.reveal)});
    const hides = answer.object || hidesValues(answer);  // a deleted Secret has only patches
    if (hides && !this.reveal.firstChild) this.reveal.append('Also show:', ...revealInputs());
    return answer;
  }

  async showValue() {
    const {kv} = this;
    if (!kv) return;
    // The history may have a gap at the revision of a value that is still current.
    const described = this.read('value', kv.mod_revision).catch(() => this.read('value', '0'));
    this.value.replaceChildren(await described.then(
        (rendered) => value.show(fromBase64(kv.value), rendered), (error) => note('error', error.message)));
  }

  async load() {
    try {
      const answer = await api.post('v3/kv/range', {key: toBase64(this.key), serializable: true});
      this.kv = answer.kvs?.[0];
      await Promise.all([this.history.loaded, this.showValue()]);
      this.fill(this.kv);
    } catch (error) {
      this.body.replaceChildren(note('error', error.message));
    }
  }

  fill(kv) {
    if (!kv) {
      this.body.replaceChildren(note('empty', 'This key does not exist at the current revision.'));
      return;
    }
    const found = fromBase64(kv.value);
    const change = this.history.changes.find((each) => each.revision === kv.mod_revision) ?? {};
    this.body.replaceChildren(
        h('dl', {class: 'facts'},
          fact('Changed at', whole(kv.mod_revision)),
          change.time && fact('Changed on', dateAndTime(new Date(change.time))),
          change.user && fact('Changed by', userOf(change)),
          change.by && fact('Author', claimOf(change)),
          change.deadline && fact('Expires', dateAndTime(new Date(change.deadline))),
          fact('Created at', whole(kv.create_revision)),
          fact('Version', whole(kv.version)),
          fact('Size', size(found.length)),
          kv.lease && kv.lease !== '0' &&
              fact('Lease', h('a', {href: `#leases/${kv.lease}`}, BigInt(kv.lease).toString(16)))),
        this.value);
    if (!this.session.writes) return;
    this.actions.append(
        button('Edit', () => this.body.replaceChildren(new Edit(kv, this.changed, this.again).element)),
        button('Delete', () => this.body.prepend(new DeleteKey(kv, this.changed).element), {class: 'danger'}));
  }
}
