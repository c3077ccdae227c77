// A value, as whatever it can be read as.

import {runs, toText} from './bytes.js';
import {choice, h, note} from './dom.js';
import {size} from './format.js';
import * as json from './json.js';
import * as kubernetes from './kubernetes.js';

// More than this is shown only on request. Until then, much longer values are
// not formatted.
const SHOWN = 64 * 1024;
const LAID_OUT = 4 * SHOWN;

function hexDump(value, from = 0) {
  let text = '';
  for (let at = 0; at < value.length; at += 16) {
    const line = value.slice(at, at + 16);
    const codes = [...line].map((char) => char.charCodeAt(0).toString(16).padStart(2, '0'));
    const plain = line.replace(/[^\x20-\x7e]/g, '.');
    text += `${(from + at).toString(16).padStart(8, '0')}  ${codes.join(' ').padEnd(47)}  ${plain}\n`;
  }
  return text;
}

// Line ends and tabs do what they do, all else that cannot be seen is written
// out.
function showText(value) {
  const lines = value.split(/([\n\t]+)/);
  return h('pre', {}, lines.flatMap((part, i) => i % 2 ? [part] : runs(part, Infinity).map(
      ([text, escaped]) => escaped && text !== '\\\\' ? h('span', {class: 'esc'}, text) :
          text.replaceAll('\\\\', '\\'))));
}

const FORMATS = {
  kubernetes: {
    label: 'Kubernetes',
    fits: (value) => kubernetes.layOut(value) !== null,
    show: (value) => h('pre', {}, kubernetes.layOut(value)),
    lines: kubernetes.layOut,
  },
  json: {
    label: 'JSON',
    fits: (value) => '{['.includes(value.trimStart()[0]) && json.layOut(toText(value) ?? '') !== null,
    show: (value) => json.show(toText(value)),
    lines: (value) => json.layOut(toText(value)),
    // An element that is not the last any more is still the same.
    alike: (a, b) => a.replace(/,$/, '') === b.replace(/,$/, ''),
  },
  text: {
    label: 'Text',
    fits: (value) => toText(value) !== null,
    show: showText,
    lines: (value) => toText(value),
  },
  hex: {
    label: 'Hex',
    fits: () => true,
    show: (value) => h('pre', {class: 'hex'}, hexDump(value)),
    lines: (value) => hexDump(value),
  },
};

const fitting = (...values) => Object.keys(FORMATS).filter(
    (name) => values.every((value) => FORMATS[name].fits(value)));

// What diff() wants: both values as lines of text, in the first format that fits
// both.
export function comparable(before, after) {
  const [name] = fitting(...[before, after].filter((value) => value !== ''));
  const {lines, alike} = FORMATS[name];
  return [...[before, after].map((value) => value === '' ? [] : lines(value).split('\n')), alike];
}

function object(value) {
  const found = kubernetes.identify(value);
  if (!found) return null;
  const facts = [['Kind', `${found.kind} (${found.apiVersion})`], ['Name', found.name],
                 ['Namespace', found.namespace], ['UID', found.uid], ['Created', found.created]];
  return h('div', {class: 'object'}, h('dl', {}, facts.filter(([, text]) => text).map(
      ([name, text]) => [h('dt', {}, name), h('dd', {}, text)])));
}

export function show(value) {
  const body = h('div', {});
  const put = (format, whole) => {
    const cut = !whole && value.length > SHOWN;
    body.replaceChildren(
        FORMATS[format].show(cut ? value.slice(0, SHOWN) : value),
        cut ? h('p', {class: 'hint'}, `The first ${size(SHOWN)} of ${size(value.length)}. `,
                h('button', {type: 'button', onclick: () => put(format, true)}, 'Show all')) : '');
  };
  if (value === '') return note('empty', 'The value is empty.');
  const isLaidOut = (name) => name === 'json' || name === 'kubernetes';
  const formats = fitting(value);
  const first = formats.find((name) => value.length <= LAID_OUT || !isLaidOut(name));
  put(first, isLaidOut(first));
  return h('div', {},
      h('div', {class: 'value-head'}, h('h2', {}, 'Value'),
        choice('Shown as', formats.map((name) => [name, FORMATS[name].label]), first,
               (name) => put(name, isLaidOut(name)))),
      object(value), body);
}
