// Keys in which a text occurs. The server looks at a bounded number of them at
// a time; this continues until there is enough to show.

import * as api from './api.js';
import {fromBase64, toBase64} from './bytes.js';
import {button, h, note} from './dom.js';
import {whole} from './format.js';
import {keyName} from './show.js';

const SHOWN = 100;

export class Search {
  constructor(prefix, text, choose) {
    this.question = {prefix: toBase64(prefix), text: toBase64(text), from: '', revision: '0'};
    this.choose = choose;
    this.looked = 0;
    this.found = 0;
    this.closed = false;
    this.list = h('ul', {class: 'tree', 'aria-label': 'Keys found'});
    this.state = h('p', {class: 'tree-head', role: 'status'});
    this.element = h('div', {}, this.state, this.list);
    this.go();
  }

  async go() {
    const enough = this.found + SHOWN;
    while (!this.closed && this.found < enough) {
      this.tell('searching …', button('Stop', () => this.closed = true));
      let step;
      try {
        step = await api.post('search', this.question);
      } catch (error) {
        this.list.append(h('li', {}, note('error', error.message)));
        return this.tell('stopped');
      }
      this.looked += step.looked_at;
      this.found += step.keys.length;
      this.list.append(...step.keys.map((key) => this.item(fromBase64(key))));
      this.question.from = step.next;
      this.question.revision = step.revision;
      if (!step.next) return this.tell('search complete');
    }
    this.closed = false;
    this.tell('', button('Continue', () => this.go()));
  }

  tell(state, ...more) {
    this.state.replaceChildren(
        `${whole(this.found)} found in ${whole(this.looked)} keys${state && ', ' + state}`, ...more);
  }

  item(key) {
    return h('li', {}, h('button', {type: 'button', class: 'row', onclick: () => this.choose(key)},
                         h('span', {class: 'name'}, keyName(key))));
  }

  close() {
    this.closed = true;
  }
}
