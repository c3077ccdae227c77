// One change, as the member describes it (member/console/key_change.h).

import {fromText} from './bytes.js';
import {checkbox, h} from './dom.js';
import {dateAndTime, whole} from './format.js';
import {bytes} from './show.js';

const KINDS = {'+': 'added', '-': 'removed', ' ': 'same'};

export const userOf = (change) => bytes(fromText(change.user));

// Any writer can give any name, so it must not look like the user.
export const claimOf = (change) => h('span', {class: 'claim', title: 'The author that the program named; not verified'},
                                     '(claimed: ', bytes(fromText(change.by)), ')');

export const originOf = (change) => [
  `revision ${whole(change.revision)}`,
  change.time && ` on ${dateAndTime(new Date(change.time))}`,
  change.user && [' by ', userOf(change)],
  change.by && [' ', claimOf(change)],
  change.manager && h('span', {title: 'The name that the program gave itself in managedFields'},
                      ' (manager: ', bytes(fromText(change.manager)), ')'),
];

// The inputs for the parts of Kubernetes' objects that are hidden by default.
export const revealInputs = () =>
    [checkbox('managed_fields', 'managedFields'), checkbox('secrets', 'Values of Secrets')];

function showLine(line) {
  const kind = KINDS[line[0]];
  return h('span', {class: kind ?? 'skipped'}, kind ? `${line[0]} ${line.slice(1)}` : line);
}

export function showPatch(change) {
  return h('div', {},
      change.before_unknown && change.version !== 1 &&
          h('p', {class: 'hint'}, 'The previous value has been compacted.'),
      change.patch && h('pre', {class: 'diff'}, change.patch.slice(0, -1).split('\n').map(showLine)),
      change.more_lines > 0 &&
          h('p', {class: 'hint'}, `${whole(change.more_lines)} more lines; stratactl history -p shows all.`));
}
