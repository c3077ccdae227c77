// Colors the JSON that the member has indented.

import {h} from './dom.js';

const TOKEN = /("(?:[^"\\]|\\.)*"|[^\s[\]{}:,"]+)/;

export function show(text) {
  const parts = text.split(TOKEN);
  const kindOf = (i) => parts[i][0] !== '"' ? 'json-other' : parts[i + 1][0] === ':' ? 'json-name' : 'json-text';
  const element = h('pre');
  parts.forEach((part, i) => element.append(i % 2 ? h('span', {class: kindOf(i)}, part) : part));
  return element;
}
