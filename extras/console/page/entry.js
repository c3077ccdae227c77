// One line of the Changes page, which opens to the diff and its command.

import {fromBase64, toAddress} from './bytes.js';
import {showCommand} from './command.js';
import {h} from './dom.js';
import {clock, whole} from './format.js';
import {parsePatch} from './marks.js';
import {claimOf, managerOf, originOf, showPatch, userOf} from './patch.js';
import {keyName} from './show.js';

const SUBJECT_CHARS_MAX = 60;
const CONTEXT_CHARS = 12;
// Fields that change along with every edit or release of a Kubernetes object.
const BOOKKEEPING =
    /^\s*(generation:|helm\.sh\/chart:|app\.kubernetes\.io\/version:|checksum\/|\S+last-applied-conf|\{"apiVersion")/;

function verbOf({version, expired, undo}) {
  if (version === 0) return expired ? 'expired' : 'deleted';
  if (undo === 'before_deletion') return 'deleting';
  return version === 1 ? 'added' : 'changed';
}

function shortened(text) {
  const bare = text.trim().replace(/^- |,$/g, '');
  return bare.length > SUBJECT_CHARS_MAX ? bare.slice(0, SUBJECT_CHARS_MAX) + '…' : bare;
}

// A long common beginning, such as an image's registry, would hide the difference.
function replacement(old, now) {
  const label = old.label === now.label ? old.label : '';
  const [a, b] = [old, now].map(({text}) => text.slice(label.length).trim());
  let same = 0;
  while (same < a.length && a[same] === b[same]) ++same;
  const rest = (text) => shortened(same > 2 * CONTEXT_CHARS ? '…' + text.slice(same - CONTEXT_CHARS) : text);
  return `${shortened(label)} ${rest(a)} → ${rest(b)}`.trim();
}

// One edit stands for the change: "image: web:1 → web:2".
function subjectOf(change, lines) {
  const edits = lines.filter(({kind}) => kind === 'added' || kind === 'removed');
  if (edits.length === 0) return lines[0]?.text;  // it says why there is no diff
  if (change.version < 2 || change.before_unknown) return edits.length === 1 && shortened(edits[0].text);
  const telling = edits.filter(({text}) => !/[:{[]$/.test(text) && !(change.object && BOOKKEEPING.test(text)));
  const line = telling.find(({partner}) => partner) ?? telling[0] ?? edits[0];
  if (!line.partner) return `${line.sign} ${shortened(line.text)}`;
  return line.kind === 'removed' ? replacement(line, line.partner) : replacement(line.partner, line);
}

function lineCounts(change, lines) {
  if (change.more_lines > 0 || change.before_unknown) return [];
  return [['added', 'put', '+'], ['removed', 'delete', '−']].map(([wanted, color, sign]) => {
    const count = lines.filter(({kind}) => kind === wanted).length;
    return count > 0 && h('span', {class: `kind ${color}`}, ` ${sign}${whole(count)}`);
  });
}

function summary(key, change) {
  const lines = parsePatch(change.patch);
  const verb = verbOf(change);
  return h('summary', {},
      h('span', {class: `verb kind ${{added: 'put', changed: 'edit'}[verb] ?? 'delete'}`}, verb),
      h('span', {class: 'what'},
        change.namespace ? h('span', {class: 'space'}, keyName(fromBase64(change.namespace))) : null,
        h('span', {class: 'name'}, keyName(change.object ? fromBase64(change.object) : key)), ' ',
        h('span', {class: 'subject'}, subjectOf(change, lines))),
      h('span', {class: 'counts'}, lineCounts(change, lines)),
      h('span', {class: 'who'},
        change.manager && [managerOf(change), ' '], change.user && ['by ', userOf(change), ' '],
        change.by && claimOf(change)),
      h('time', {}, change.time && clock(new Date(change.time))),
      h('code', {class: 'revision', title: 'Revision'}, change.revision));
}

// `opened` is the set of the open entries, which outlasts a reload of the list.
export function entry(change, opened) {
  const key = fromBase64(change.key);
  const id = `${change.revision} ${change.key}`;
  const element = h('details', {open: opened.has(id)}, summary(key, change));
  // Most entries are never opened, so the diff is built on demand.
  const fill = () => {
    if (!element.open) return opened.delete(id);
    opened.add(id);
    if (element.children.length > 1) return;
    element.append(h('div', {class: 'opened'},
        h('p', {class: 'hint'}, h('a', {href: '#keys/' + toAddress(key)}, keyName(key)), ' at ', originOf(change)),
        showPatch(change), showCommand(key, change)));
  };
  element.addEventListener('toggle', fill);
  fill();
  return element;
}
