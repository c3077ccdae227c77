// What a key was before, and what each change changed.

import * as api from './api.js';
import {toBase64} from './bytes.js';
import {showCommand} from './command.js';
import {button, checkbox, h, note} from './dom.js';
import {moment, whole} from './format.js';
import {claimOf, originOf, showPatch, userOf} from './patch.js';

// Loading pauses once it has found this many changes to list, or after this many requests.
const PAGE_CHANGES = 10;
const PAGE_STEPS = 20;

export class History {
  // `read(path, revision)` requests the key's value or patch.
  constructor(key, read) {
    this.key = key;
    this.read = read;
    this.list = h('ul', {class: 'changes', 'aria-label': 'Changes, newest first'});
    this.shown = h('div', {'aria-live': 'polite'});
    this.gap = h('small', {class: 'hint'});
    this.status = h('div', {class: 'switches', hidden: true, onchange: () => this.fold()},
                    'Also show:', checkbox('status', 'Changes of status'));
    this.element = h('section', {'aria-label': 'History'}, h('h2', {}, 'History'), this.status,
                     h('div', {class: 'history'}, this.list, this.shown), this.gap);
    this.changes = [];
    // The key's facts need only the first page.
    this.loaded = new Promise((resolve) => {
      this.onPage = resolve;
      this.load('0').then(resolve);
    });
  }

  async load(revision) {
    try {
      const listed = () => this.changes.filter((change) => !this.folds(change)).length;
      const enough = listed() + PAGE_CHANGES;
      for (let steps = 1;; ++steps) {
        const page = await api.post('history', {key: toBase64(this.key), revision, classify: 'on'});
        this.gap.textContent = page.gap ? `Note: ${page.gap}.` : '';
        this.add(page.changes);
        if (!page.more) return;
        revision = String(BigInt(page.changes.at(-1).revision) - 1n);
        if (listed() >= enough || steps === PAGE_STEPS) return this.addMore(revision);
      }
    } catch (error) {
      this.shown.replaceChildren(note('error', error.message));
    }
  }

  add(changes) {
    const items = changes.map((change, i) => this.item(change, this.changes.length + i));
    this.changes.push(...changes);
    this.list.append(...items);
    this.fold();
    this.onPage();
  }

  folds(change) {
    return change.status_only && !this.status.querySelector('input').checked;
  }

  fold() {
    this.status.hidden = !this.changes.some((change) => change.status_only);
    for (const each of this.list.querySelectorAll('button[data-at]')) {
      each.parentElement.hidden = this.folds(this.changes[each.dataset.at]);
    }
    if (this.wanted && !this.folds(this.wanted)) return;
    this.wanted = null;
    const first = this.list.querySelector('li:not([hidden]) button[data-at]');
    this.shown.replaceChildren(first || this.status.hidden ? '' : note('empty', 'Only the status has changed.'));
    first?.click();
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
      await this.load(revision);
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
        showPatch(change), showCommand(this.key, change));
  }
}
