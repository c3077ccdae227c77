// The keys as a tree. Each level is read when it is opened, page by page, and
// all of them at one revision, so that nothing moves under the reader's eyes.

import * as api from './api.js';
import {fromBase64, printable, toBase64} from './bytes.js';
import {h, note} from './dom.js';
import {whole} from './format.js';
import {keyName} from './show.js';

// The further pages that the tree loads to reach a linked key.
const REVEAL_PAGES = 100;

export class Tree {
  // `choose` is called with a key; `read` with the revision once it is known.
  // `opened` has the folders that are to be open from the beginning.
  constructor(prefix, {choose, read, opened}) {
    this.prefix = prefix;
    this.choose = choose;
    this.read = read;
    this.opened = new Set(opened);
    this.revision = '0';
    this.element = h('ul', {class: 'tree', role: 'tree', 'aria-label': 'Keys'});
    this.element.addEventListener('click', (event) => this.press(event.target.closest('li')));
    this.element.addEventListener('keydown', (event) => this.onKey(event));
    this.load(this.element, prefix, '', 0);
  }

  // Appends the page of the level below `prefix` that begins at `from`.
  async load(list, prefix, from, depth) {
    const waiting = h('li', {role: 'none'}, note('wait', 'Loading …'));
    list.append(waiting);
    let level;
    try {
      level = await api.post('keys', {
        prefix: toBase64(prefix), from: toBase64(from), revision: this.revision});
    } catch (error) {
      waiting.replaceChildren(note('error', this.explain(error)));
      return;
    }
    if (this.revision === '0') {
      this.revision = level.revision;
      this.read(level.revision);
    }
    const items = level.entries.map((entry) => this.item(entry, prefix, depth));
    if (level.next) {
      items.push(this.more(() => this.load(list, prefix, fromBase64(level.next), depth), depth));
    }
    if (items.length === 0 && from === '') {
      items.push(h('li', {role: 'none'}, note('empty', 'No keys.')));
    }
    const hadFocus = list.contains(document.activeElement);
    waiting.replaceWith(...items);
    if (hadFocus) this.focus(items[0]);
    this.keepOneReachable();
    this.reveal();
    // A folder that is the only entry of its level is opened immediately.
    if (items.length === 1 && level.entries[0]?.folder) this.opened.add(items[0].bytes);
    await Promise.all(items.filter(({bytes}) => this.opened.has(bytes)).map((item) => this.open(item)));
  }

  explain(error) {
    if (error.status === 403) {
      return 'Permission denied for this range. Enter a prefix that you have permission to read.';
    }
    if (/compacted/.test(error.message)) {
      return 'This revision has been compacted. Press Refresh to see the current keys.';
    }
    return error.message;
  }

  item(entry, prefix, depth) {
    const key = fromBase64(entry.key);
    const name = key.slice(prefix.length);
    const row = h('span', {class: 'row'},
        h('span', {class: 'name'}, name ? keyName(name) : h('small', {}, '(the prefix itself)')),
        entry.folder && h('span', {class: 'keys', title: 'Current number of keys in this folder'}, whole(entry.keys)));
    row.style.setProperty('--depth', depth);
    const item = h('li', {
      role: 'treeitem', tabindex: '-1', 'aria-level': depth + 1,
      'aria-label': printable(name, 160) + (entry.folder ? `, ${whole(entry.keys)} keys` : ''),
      'aria-expanded': entry.folder ? 'false' : null,
      'aria-selected': entry.folder ? null : String(key === this.chosen),
    }, row);
    item.press = entry.folder ? () => this.toggle(item) : () => this.choose(key);
    item.bytes = key;  // of a folder they end with "/"
    item.depth = depth;
    return item;
  }

  more(load, depth) {
    const row = h('span', {class: 'row'}, 'Show more');
    row.style.setProperty('--depth', depth);
    const item = h('li', {
      class: 'more', role: 'treeitem', tabindex: '-1', 'aria-level': depth + 1}, row);
    item.press = () => {
      load();
      item.remove();
    };
    return item;
  }

  toggle(item) {
    if (item.getAttribute('aria-expanded') === 'false') return this.open(item);
    item.setAttribute('aria-expanded', 'false');
    item.querySelector('ul').hidden = true;
    this.opened.delete(item.bytes);
  }

  async open(item) {
    item.setAttribute('aria-expanded', 'true');
    this.opened.add(item.bytes);
    const list = item.querySelector('ul') || h('ul', {role: 'group'});
    list.hidden = false;
    if (list.parentElement) return;
    item.append(list);
    await this.load(list, item.bytes, '', item.depth + 1);
  }

  // Marks the key whose details are shown, and opens the folders above it.
  select(key) {
    this.chosen = this.sought = key;
    this.pagesLeft = REVEAL_PAGES;
    this.reveal();
    for (const item of this.element.querySelectorAll('li[aria-selected]')) {
      item.setAttribute('aria-selected', item.bytes === key);
    }
  }

  // Descends toward the sought key as far as the tree is loaded. Each page that
  // arrives resumes the descent.
  reveal(list = this.element) {
    const key = this.sought;
    if (!key || !key.startsWith(this.prefix)) return;
    const items = [...list.children];
    const isFolder = (item) => item.hasAttribute('aria-expanded');
    const found = items.find((item) => isFolder(item) ? key.startsWith(item.bytes) : key === item.bytes);
    if (found && isFolder(found)) {
      this.open(found);
      return this.reveal(found.querySelector('ul'));
    }
    const last = items.at(-1);
    if (!found && last?.querySelector(':scope > .wait')) return;
    if (!found && last?.matches('.more') && items.at(-2)?.bytes < key && this.pagesLeft-- > 0) return last.press();
    this.sought = null;
    found?.scrollIntoView({block: 'nearest'});
  }

  press(item) {
    if (!item?.press) return;
    this.focus(item);
    item.press();
  }

  // --- by keyboard: one item is reached by Tab, the arrows go to the others ---

  items() {
    return [...this.element.querySelectorAll('li[role="treeitem"]')].filter(
        (item) => !item.parentElement.closest('ul[hidden]'));
  }

  keepOneReachable() {
    if (this.element.querySelector('li[tabindex="0"]')) return;
    this.items()[0]?.setAttribute('tabindex', '0');
  }

  focus(item) {
    if (!item || item.getAttribute('role') !== 'treeitem') return;
    this.element.querySelector('li[tabindex="0"]')?.setAttribute('tabindex', '-1');
    item.setAttribute('tabindex', '0');
    item.focus();
  }

  onKey(event) {
    const item = event.target.closest('li[role="treeitem"]');
    const todo = item && !event.ctrlKey && !event.altKey && !event.metaKey && this.keys(item)[event.key];
    if (!todo) return;
    event.preventDefault();
    todo();
  }

  keys(item) {
    const items = this.items();
    const at = items.indexOf(item);
    const expanded = item.getAttribute('aria-expanded');
    return {
      ArrowDown: () => this.focus(items[at + 1]),
      ArrowUp: () => this.focus(items[at - 1]),
      Home: () => this.focus(items[0]),
      End: () => this.focus(items.at(-1)),
      ArrowRight: () => expanded === 'false' ? item.press() : expanded && this.focus(items[at + 1]),
      ArrowLeft: () => expanded === 'true' ? item.press() :
          this.focus(item.parentElement.closest('li[role="treeitem"]')),
      Enter: () => this.press(item),
      ' ': () => this.press(item),
    };
  }
}
