// What changed under a prefix, or in a Kubernetes namespace, in a time span.

import * as api from './api.js';
import {fromBase64, parse, toAddress, toBase64} from './bytes.js';
import {button, checkbox, h, note, valuesOf} from './dom.js';
import {whole} from './format.js';
import {originOf, revealInputs, showPatch} from './patch.js';
import {keyName} from './show.js';

// A search pauses after this many changes, or this many requests.
const PAGE_CHANGES = 50;
const PAGE_STEPS = 200;

const field = (name, label, placeholder, value = '') => h('label', {}, label, h('input', {
  type: 'text', name, placeholder, value, spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off'}));

// Only the browser knows its time zone. The member reads all other forms.
function withZone(text, defaultTime) {
  const [, day, time = defaultTime] = /^\s*(\d{4}-\d\d-\d\d)(?:[ T]([\d:.]+))?\s*$/.exec(text) ?? [];
  return (day && new Date(`${day}T${time}`).toJSON()) ?? text.trim();
}

function verbOf({version, expired}) {
  if (version === 0) return expired ? 'expired' : 'deleted';
  return version === 1 ? 'added' : 'changed';
}

// A whole value would push the edits out of sight, so a long one starts closed.
function entry(change) {
  const key = fromBase64(change.key);
  return h('details', {open: change.version > 1 || change.patch.split('\n').length < 10},
      h('summary', {},
        h('span', {class: `kind ${change.version ? 'put' : 'delete'}`}, verbOf(change)), ' ',
        h('a', {href: '#keys/' + toAddress(key)}, keyName(key)), ' ',
        h('span', {class: 'hint'}, originOf(change))),
      showPatch(change));
}

export class Changes {
  constructor(main) {
    const submit = (event) => {
      event.preventDefault();
      this.start();
    };
    this.form = h('form', {onsubmit: submit},
        h('div', {class: 'bar'},
          field('prefix', 'Key prefix', 'all'), field('namespace', 'Kubernetes namespace', ''),
          field('object', 'Object in it', 'kind/name'), field('since', 'Since', '2h, or 2026-03-01 14:00', '1h'),
          field('until', 'Until', 'now'), h('button', {type: 'submit', class: 'primary'}, 'Show')),
        h('div', {class: 'switches', onchange: submit},
          'Also show:', checkbox('status', 'Changes of status'), revealInputs()));
    this.list = h('div', {class: 'log'});
    this.state = h('div', {role: 'status'});
    main.append(h('h1', {class: 'hidden'}, 'What changed'), this.form, this.list, this.state);
  }

  // The address holds only the text fields, so that no link reveals a Secret.
  get fields() {
    return [...this.form.querySelectorAll('input[type=text]')];
  }

  show(address) {
    const given = new URLSearchParams(address);
    this.form.reset();
    for (const input of this.fields) input.value = given.get(input.name) ?? input.defaultValue;
    this.start();
  }

  start() {
    const typed = this.fields.filter((input) => input.value !== input.defaultValue);
    history.replaceState(null, '', '#changes/' + new URLSearchParams(typed.map(({name, value}) => [name, value])));
    const values = valuesOf(this.form);
    this.request = {...values, prefix: toBase64(parse(values.prefix)), now: new Date().toJSON(),
                    since: withZone(values.since, '00:00'), until: withZone(values.until, '23:59:59.999')};
    this.folded = 0;
    this.list.replaceChildren();
    this.load();
  }

  async load() {
    const {request, list} = this;
    const enough = list.children.length + PAGE_CHANGES;
    this.state.replaceChildren(note('wait', 'Loading …'));
    try {
      for (let steps = 1;; ++steps) {
        const step = await api.post('changes', request);
        if (this.request !== request) return;
        list.append(...step.changes.map(entry));
        this.folded += step.folded;
        Object.assign(request, step.next);
        if (!step.next || list.children.length >= enough || steps === PAGE_STEPS) return this.summarize(step);
      }
    } catch (error) {
      if (this.request !== request) return;
      this.state.replaceChildren(
          note('error', error.message, error.status === 403 && '. Enter a prefix that you may read.'));
    }
  }

  summarize({next, gaps}) {
    const count = this.list.children.length;
    this.state.replaceChildren(
        h('p', {class: 'hint'}, `${whole(count)} ${count === 1 ? 'change' : 'changes'} `,
          next ? `back to revision ${whole(next.until)}.` : 'in this time span.',
          this.folded > 0 && ` Changes of status left out: ${whole(this.folded)}.`),
        next ? button('Earlier changes', () => this.load()) : '',
        ...gaps.map((gap) => h('p', {class: 'hint'}, `Note: ${gap}.`)));
  }

  close() {
    this.request = null;
  }
}
