// A value, as whatever it can be read as.

import {runs, toText} from './bytes.js';
import {choice, h, note} from './dom.js';
import {size} from './format.js';
import * as json from './json.js';

// More than this is shown only on request. Until then, much longer JSON is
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
  kubernetes: {label: 'Kubernetes', show: (value, rendered) => h('pre', {}, rendered.text)},
  json: {label: 'JSON', show: (value, rendered) => json.show(rendered.text)},
  text: {label: 'Text', show: showText},
  hex: {label: 'Hex', show: (value) => h('pre', {class: 'hex'}, hexDump(value))},
};

function object(found) {
  if (!found) return null;
  const facts = [['Kind', `${found.kind} (${found.apiVersion})`], ['Name', found.name],
                 ['Namespace', found.namespace], ['UID', found.uid], ['Created', found.creationTimestamp]];
  return h('div', {class: 'object'}, h('dl', {}, facts.filter(([, text]) => text).map(
      ([name, text]) => [h('dt', {}, name), h('dd', {}, text)])));
}

// `rendered` is the member's description of the value.
export function show(value, rendered) {
  const body = h('div', {});
  const put = (format, whole) => {
    const cut = !whole && value.length > SHOWN;
    body.replaceChildren(
        FORMATS[format].show(cut ? value.slice(0, SHOWN) : value, rendered),
        cut ? h('p', {class: 'hint'}, `The first ${size(SHOWN)} of ${size(value.length)}. `,
                h('button', {type: 'button', onclick: () => put(format, true)}, 'Show all')) : '');
  };
  if (value === '') return note('empty', 'The value is empty.');
  const isLaidOut = (name) => name === 'json' || name === 'kubernetes';
  const formats = [rendered.form, toText(value) !== null && 'text', 'hex'].filter(Boolean);
  const first = formats.find((name) => value.length <= LAID_OUT || name !== 'json');
  put(first, isLaidOut(first));
  return h('div', {},
      h('div', {class: 'value-head'}, h('h2', {}, 'Value'),
        choice('Shown as', formats.map((name) => [name, FORMATS[name].label]), first,
               (name) => put(name, isLaidOut(name)))),
      object(rendered.object), body);
}
