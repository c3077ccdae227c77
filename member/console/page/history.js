// What a key was before, and what each change changed.

import * as api from './api.js';
import {toBase64} from './bytes.js';
import {button, h, note} from './dom.js';
import {moment, whole} from './format.js';
import {claimOf, originOf, showPatch, userOf} from './patch.js';

export class History {
  // `read(path, revision)` requests the key's value or patch.
  constructor(key, read) {
    this.key = key;
    this.read = read;
    this.list = h('ul', {class: 'changes', 'aria-label': 'Changes, newest first'});
    this.shown = h('div', {'aria-live': 'polite'});
    this.gap = h('small', {class: 'hint'});
    this.element = h('section', {'aria-label': 'History'}, h('h2', {}, 'History'),
                     h('div', {class: 'history'}, this.list, this.shown), this.gap);
    this.changes = [];
    this.loaded = this.load('0');
  }

  async load(revision) {
    try {
      const page = await api.post('history', {key: toBase64(this.key), revision});
      this.gap.textContent = page.gap ? `Note: ${page.gap}.` : '';
      this.add(page.changes);
      if (page.more) this.addMore(page.changes.at(-1).revision);
    } catch (error) {
      this.shown.replaceChildren(note('error', error.message));
    }
  }

  add(changes) {
    const first = this.changes.length === 0;
    const items = changes.map((change, i) => this.item(change, this.changes.length + i));
    this.changes.push(...changes);
    this.list.append(...items);
    if (first) items[0]?.firstChild.click();
  }

  item(change, at) {
    const press = () => {
      for (const each of this.list.querySelectorAll('button[data-at]')) {
        each.setAttribute('aria-pressed', each === press.button);
      }
      this.show(change);
    };
    press.button = h('button', {type: 'button', 'data-at': at, 'aria-pressed': 'false', onclick: press},
        h('span', {}, whole(change.revision)),
        h('small', {}, change.version ? `version ${whole(change.version)}` : change.expired ? 'expired' : 'deleted'),
        change.time && h('small', {class: 'when'}, moment(new Date(change.time))),
        change.user && h('small', {class: 'who'}, userOf(change)),
        change.by && h('small', {class: 'who'}, claimOf(change)));
    return h('li', {}, press.button);
  }

  addMore(revision) {
    const load = async () => {
      await this.load(String(BigInt(revision) - 1n));
      item.remove();
    };
    const item = h('li', {}, button('Earlier changes', load));
    this.list.append(item);
  }

  // Without an argument, it reloads the change that is shown.
  async show(change = this.wanted) {
    if (!change) return;
    const wanted = this.wanted = {...change};
    try {
      const described = await this.read('patch', change.revision);
      if (this.wanted === wanted) this.fill({...change, ...described});
    } catch (error) {
      this.shown.replaceChildren(note('error', error.message));
    }
  }

  fill(change) {
    const what = change.version === 0 ? 'Deleted at' : change.version === 1 ? 'Created at' : 'Changed at';
    this.shown.replaceChildren(
        h('p', {class: 'hint'}, what, ' ', originOf(change), '.'),
        showPatch(change));
  }
}
