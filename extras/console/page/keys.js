// The keys: to the left a tree or what a search has found, to the right one key.

import {fromAddress, parse, printable, toAddress} from './bytes.js';
import {Detail} from './detail.js';
import {button, h, note} from './dom.js';
import {NewKey} from './edit.js';
import {whole} from './format.js';
import {Search} from './search.js';
import {Tree} from './tree.js';

export class Keys {
  constructor(main, session) {
    this.session = session;
    this.prefix = h('input', {type: 'text', name: 'prefix', placeholder: 'all', spellcheck: 'false',
                              autocapitalize: 'off', autocomplete: 'off'});
    this.text = h('input', {type: 'search', name: 'text', placeholder: 'part of a name', spellcheck: 'false',
                            autocapitalize: 'off', autocomplete: 'off'});
    this.list = h('div', {class: 'tree-box'});
    this.detail = h('div', {class: 'pane detail'});
    this.panes = h('div', {class: 'panes'},
        h('section', {class: 'pane browse', 'aria-label': 'Browse'},
          h('form', {class: 'bar', role: 'search', onsubmit: (event) => {
            event.preventDefault();
            this.browse();
          }},
            h('label', {}, 'Key prefix', this.prefix),
            h('label', {}, 'Name contains', this.text),
            h('button', {type: 'submit'}, 'Show')),
          this.list),
        this.detail);
    main.append(h('h1', {class: 'hidden'}, 'Keys'), this.panes);
    this.browse();
  }

  // Reloads the keys, and reopens the folders that were open.
  browse() {
    this.results?.close?.();
    const {opened} = this.results || {};
    const [prefix, text] = [parse(this.prefix.value), parse(this.text.value)];
    if (text) {
      this.results = new Search(prefix, text, (key) => this.open(key));
      this.list.replaceChildren(this.results.element);
      return;
    }
    const state = h('span', {});
    this.results = new Tree(prefix, {
      choose: (key) => this.open(key),
      read: (revision) => state.textContent = `as of revision ${whole(revision)}`,
      opened,
    });
    this.results.select(this.key);
    this.list.replaceChildren(
        h('div', {class: 'tree-head'}, state,
          this.session.writes && button('New key', () => this.create()),
          button('Refresh', () => this.browse())),
        this.results.element);
  }

  // Shows the folder that contains a key.
  showFolder(key) {
    this.prefix.value = printable(key.slice(0, key.lastIndexOf('/') + 1), Infinity);
    this.text.value = '';
    location.hash = '#keys';
    this.browse();
  }

  open(key) {
    const address = '#keys/' + toAddress(key);
    if (location.hash === address) {
      this.show(toAddress(key));
    } else {
      location.hash = address;
    }
  }

  create() {
    this.panes.classList.add('open');
    this.detail.replaceChildren(this.back(),
        new NewKey(parse(this.prefix.value), (key) => {
          this.browse();
          this.open(key);
        }).element);
  }

  back() {
    return h('a', {class: 'back', href: '#keys'}, '← All keys');
  }

  // What the page's address says after "#keys/".
  show(address) {
    const key = fromAddress(address);
    this.panes.classList.toggle('open', key !== '');
    this.key = key;
    this.results.select?.(key);
    if (!key) {
      this.detail.replaceChildren(note('empty', 'Choose a key to see its value and its history.'));
      return;
    }
    document.title = `${printable(key, 80)} – Strata`;
    const detail = new Detail(key, this.session, {
      again: () => this.show(address),
      changed: () => {
        this.browse();
        this.show(address);
      },
      showFolder: () => this.showFolder(key),
    });
    this.detail.replaceChildren(this.back(), detail.element);
  }

  close() {
    this.results?.close?.();
  }
}
