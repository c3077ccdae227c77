// The rules for kept history: their budgets, and how far back they reach.

import * as api from './api.js';
import {fromBase64, printable} from './bytes.js';
import {button, h, note, table} from './dom.js';
import {dateAndTime, size, span, whole} from './format.js';
import {keyName, refusal, share} from './show.js';

export const keepsHistory = ({age}) => age !== 0;

function ageText(seconds) {
  if (seconds === null) return 'forever';
  const [length, unit] = [[86400, 'd'], [3600, 'h'], [60, 'min']].find(([each]) => seconds % each === 0) ?? [1, 's'];
  return `${seconds / length} ${unit}`;
}

function changesLink(rule) {
  const prefix = fromBase64(rule.prefix);
  const query = new URLSearchParams({prefix: printable(prefix, Infinity), since: rule.oldest_revision});
  return h('a', {href: `#changes/${query}`}, prefix ? keyName(prefix) : 'All keys');
}

function reach({oldest_time: time, oldest_revision: revision}) {
  if (!time) return `to revision ${whole(revision)}`;
  return [span((Date.now() - time) / 1000), ' ',
          h('small', {}, `to ${dateAndTime(new Date(time))}, revision ${whole(revision)}`)];
}

// From this size on, a rule has no budget: see kKeepBytesUnlimited.
const UNLIMITED_BYTES = 2 ** 62;

function budget(rule) {
  const used = `${rule.counted ? '' : '≈ '}${size(rule.bytes)}`;
  if (rule.max_bytes >= UNLIMITED_BYTES) return `${used}, unlimited`;
  return [`${used} of ${size(rule.max_bytes)}`, share(rule.bytes / rule.max_bytes)];
}

function row(rule) {
  const faults = [rule.cut_short && 'cut short', rule.lost && 'gap'].filter(Boolean).join(', ');
  return [changesLink(rule), ageText(rule.age), reach(rule), whole(rule.versions), budget(rule),
          h('span', {class: `health ${faults ? 'bad' : 'good'}`}, faults || 'ok')];
}

function describe({rules, compacted}) {
  const hint = (...text) => h('p', {class: 'hint'}, text);
  const keeping = rules.filter(keepsHistory);
  const exempt = rules.filter((rule) => !keepsHistory(rule));
  return [
    keeping.length === 0 ? note('empty', 'No rule keeps history past a compaction.') :
        table(['Prefix', 'Keeps', 'Reaches back', '#Versions', 'Budget', 'State'], keeping.map(row), 'cards'),
    keeping.some((rule) => rule.cut_short) &&
        hint('Cut short: the budget or a full disk has discarded versions before their age. ',
             h('a', {href: '#usage'}, 'Usage'), ' shows what fills the rule; --max-bytes raises its budget.'),
    keeping.some((rule) => rule.lost) &&
        hint('Gap: this member has lost versions to a full disk, damage, or a compaction by etcd or an older Strata.'),
    keeping.some((rule) => !rule.counted) && hint('Sizes marked ≈ are being counted again.'),
    hint('A key follows the rule with the longest prefix. ',
         Number(compacted) > 0 ? `Without a rule, its history begins at revision ${whole(compacted)}. ` :
             'Nothing has been compacted yet. ',
         'Set rules with ', h('code', {}, 'stratactl keep set'), '.'),
    exempt.length > 0 && h('div', {class: 'exempt'}, h('h2', {}, 'Not kept past a compaction'),
                           h('ul', {}, exempt.map((rule) => h('li', {}, changesLink(rule))))),
  ].filter(Boolean);
}

export class Rules {
  constructor(main) {
    this.rules = h('section', {class: 'rules', 'aria-label': 'Rules'}, note('wait', 'Loading …'));
    main.append(h('h1', {class: 'hidden'}, 'Rules'),
                h('div', {class: 'section-head'}, h('h2', {}, 'Kept history'), button('Refresh', () => this.load())),
                this.rules);
    this.load();
  }

  async load() {
    this.rules.replaceChildren(...await api.get('rules').then(describe, (error) => [refusal(error, 'the rules')]));
  }

  close() {}
}
