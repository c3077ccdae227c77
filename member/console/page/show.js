// Bytes as elements: text stays text, and what has no shape is written out.

import {printable, runs} from './bytes.js';
import {h} from './dom.js';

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
