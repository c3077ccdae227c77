// Elements that several pages use. In bytes, text stays text, and invisible
// characters are escaped.

import {printable, runs} from './bytes.js';
import {h, note} from './dom.js';
import {percent} from './format.js';

export function bytes(value, max) {
  return h('span', {class: 'bytes'}, runs(value, max).map(
      ([text, escaped]) => escaped ? h('span', {class: 'esc'}, text) : text));
}

// Of a key in a tree or a table, where long ones are cut; all of it, or much,
// stands in the title.
export function keyName(value, max = 160) {
  const shown = bytes(value, max);
  if (value.length > max) shown.title = printable(value, 2000);
  return shown;
}

export const refusal = (error, what) => error.status === 403 ?
    note('empty', `Only users with the root role may see ${what}.`) : note('error', error.message);

export function share(part) {
  const bar = h('span', {});
  bar.style.width = `${Math.min(100, part * 100)}%`;
  return h('span', {class: 'share', title: percent(part)}, bar);
}
