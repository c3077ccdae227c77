// One change, as the member describes it (extras/console/key_change.h).

import {fromText} from './bytes.js';
import {checkbox, h} from './dom.js';
import {dateAndTime, whole} from './format.js';
import {markedRuns, parsePatch} from './marks.js';
import {bytes} from './show.js';

export const userOf = (change) => bytes(fromText(change.user));

// Any writer can give any name, so it must not look like the user.
export const claimOf = (change) => h('span', {class: 'claim', title: 'The author that the program named; not verified'},
                                     '(claimed: ', bytes(fromText(change.by)), ')');

export const managerOf = (change) => h(
    'span', {class: 'manager', title: 'The name that the program gave itself in managedFields'},
    bytes(fromText(change.manager)));

export const originOf = (change) => [
  `revision ${whole(change.revision)}`,
  change.time && ` on ${dateAndTime(new Date(change.time))}`,
  change.user && [' by ', userOf(change)],
  change.by && [' ', claimOf(change)],
  change.manager && [' (manager: ', managerOf(change), ')'],
];

export const hidesValues = (change) => Boolean(change.patch?.includes(': (hidden'));

// The inputs for the parts of Kubernetes' objects that are hidden by default.
export const revealInputs = () =>
    [checkbox('managed_fields', 'managedFields'), checkbox('secrets', 'Values of Secrets')];

function showLine(line) {
  return h('span', {class: line.kind}, line.sign && `${line.sign} `,
           markedRuns(line).map(({text, marked}) => marked ? h('mark', {}, text) : text));
}

export function showPatch(change) {
  return h('div', {},
      change.before_unknown && change.version !== 1 &&
          h('p', {class: 'hint'}, 'The previous value has been compacted.'),
      change.patch && h('pre', {class: 'diff'}, parsePatch(change.patch).map(showLine)),
      change.more_lines > 0 &&
          h('p', {class: 'hint'}, `${whole(change.more_lines)} more lines; stratactl history -p shows all.`));
}
