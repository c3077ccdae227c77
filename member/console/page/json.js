// Reformats JSON without changing any token: a number keeps all its
// digits, and duplicate names are kept.

import {h} from './dom.js';

const TOKEN = /"(?:[^"\\]|\\.)*"|[[\]{}:,]|[^\s[\]{}:,"]+/g;

const isJson = (text) => {
  try {
    const value = JSON.parse(text);
    return typeof value === 'object' && value !== null;
  } catch {
    return false;
  }
};

// [kind, text] of each token, with the blanks between them; null if the text is
// not a JSON object or array.
function tokens(text) {
  if (!isJson(text)) return null;
  const found = text.match(TOKEN);
  const laid = [];
  let depth = 0;
  const line = () => laid.push(['', '\n' + '  '.repeat(depth)]);
  found.forEach((token, i) => {
    const next = found[i + 1];
    const isEmpty = '{['.includes(token) && '}]'.includes(next);
    if ('}]'.includes(token) && !'{['.includes(found[i - 1])) {
      --depth;
      line();
    }
    if (token[0] === '"') {
      laid.push([next === ':' ? 'json-name' : 'json-text', token]);
    } else {
      laid.push(['{}[]:,'.includes(token) ? '' : 'json-other', token]);
    }
    if ('{['.includes(token) && !isEmpty) {
      ++depth;
      line();
    } else if (token === ',') {
      line();
    } else if (token === ':') {
      laid.push(['', ' ']);
    }
  });
  return laid;
}

export function layOut(text) {
  return tokens(text)?.map(([, token]) => token).join('') ?? null;
}

export function show(text) {
  return h('pre', {}, tokens(text).map(
      ([kind, token]) => kind ? h('span', {class: kind}, token) : token));
}
