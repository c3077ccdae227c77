// What a key was before, and what each change changed.

import * as api from './api.js';
import {fromBase64, fromText, toBase64} from './bytes.js';
import {diff} from './diff.js';
import {button, h, note} from './dom.js';
import {dateAndTime, moment, whole} from './format.js';
import * as show from './show.js';
import {comparable} from './value.js';

const LINES = 2000;  // of differences

const SIGNS = {added: '+ ', removed: '- ', same: '  ', skipped: '  … '};

export const userOf = (change) => show.bytes(fromText(change.user));

export class History {
  constructor(key) {
    this.key = key;
    this.list = h('ul', {class: 'changes', 'aria-label': 'Changes, newest first'});
    this.shown = h('div', {'aria-live': 'polite'});
    this.gap = h('small', {class: 'hint'});
    this.element = h('section', {'aria-label': 'History'}, h('h2', {}, 'History'),
                     h('div', {class: 'history'}, this.list, this.shown), this.gap);
    this.changes = [];
    this.earlier = null;  // loads the next page, if there is one
    this.loaded = this.load('0');
  }

  async load(revision) {
    try {
      const page = await api.post('history', {key: toBase64(this.key), revision});
      this.gap.textContent = page.gap ? `Note: ${page.gap}.` : '';
      this.add(page.changes);
      this.earlier = page.more ? this.addMore(page.changes.at(-1).revision) : null;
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
      this.show(at);
    };
    press.button = h('button', {type: 'button', 'data-at': at, 'aria-pressed': 'false', onclick: press},
        h('span', {}, whole(change.revision)),
        h('small', {}, change.version ? `version ${whole(change.version)}` : change.expired ? 'expired' : 'deleted'),
        change.time && h('small', {class: 'when'}, moment(new Date(change.time))),
        change.user && h('small', {class: 'who'}, userOf(change)));
    return h('li', {}, press.button);
  }

  addMore(revision) {
    const load = async () => {
      await this.load(String(BigInt(revision) - 1n));
      item.remove();
    };
    const item = h('li', {}, button('Earlier changes', load));
    this.list.append(item);
    return load;
  }

  // The value after a change.
  async valueOf(change) {
    if (!change || change.version === 0) return '';
    return fromBase64((await api.post('value', {key: toBase64(this.key), revision: change.revision})).value);
  }

  async show(at) {
    const change = this.changes[at];
    this.wanted = change;
    if (at + 1 === this.changes.length) await this.earlier?.();
    const next = this.changes[at + 1];
    // The versions between two changes may have been lost.
    const follows = change.version <= 1 || (next?.created === change.created && next.version + 1 === change.version);
    const earlier = follows ? next : undefined;
    try {
      const [before, after] = await Promise.all([this.valueOf(earlier), this.valueOf(change)]);
      if (this.wanted === change) this.compare(change, earlier, before, after);
    } catch (error) {
      this.shown.replaceChildren(note('error', error.message));
    }
  }

  compare(change, earlier, before, after) {
    const forgotten = !earlier && change.version > 1;
    const what = change.version === 0 ? 'Deleted at' : change.version === 1 ? 'Created at' : 'Changed at';
    const text = forgotten ? ': the previous value has been compacted.' :
        before === after && change.version > 1 ? ': the value did not change.' : '.';
    const lines = before === after ? [] :
        diff(...(forgotten ? comparable('', after) : comparable(before, after)));
    const more = lines.length - LINES;
    this.shown.replaceChildren(
        h('p', {class: 'hint'}, `${what} revision ${whole(change.revision)}`,
          change.time && ` on ${dateAndTime(new Date(change.time))}`,
          change.user && [' by ', userOf(change)], text),
        lines.length === 0 ? '' : h('pre', {class: 'diff'}, lines.slice(0, LINES).map(
            ([kind, line]) => h('span', {class: kind}, SIGNS[kind] + line))),
        more > 0 ? h('p', {class: 'hint'}, `${whole(more)} more lines.`) : '');
  }
}
