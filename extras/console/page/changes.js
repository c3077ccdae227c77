// What changed in a time span: under a prefix, by an author, or in a Kubernetes namespace.

import * as api from './api.js';
import {parse, toBase64} from './bytes.js';
import {button, checkbox, h, note, valuesOf} from './dom.js';
import {entry} from './entry.js';
import {whole} from './format.js';
import {hidesValues, revealInputs} from './patch.js';

// A search pauses after this many changes, or this many requests.
const PAGE_CHANGES = 50;
const PAGE_STEPS = 200;
// Only its values tell a cordon from a heartbeat. After this many folded changes, the busy kinds stay unread.
const FOLDED_MAX = 1000;
// More notes on gaps start closed.
const OPEN_GAPS = 2;
// The default --etcd-prefix of Kubernetes' API server.
const KUBERNETES_ROOT = '/registry/';

const field = (name, label, placeholder, value = '') => h('label', {}, label, h('input', {
  type: 'text', name, placeholder, value, spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off'}));

// Only the browser knows its time zone. The member reads all other forms.
function withZone(text, defaultTime) {
  const [, day, time = defaultTime] = /^\s*(\d{4}-\d\d-\d\d)(?:[ T]([\d:.]+))?\s*$/.exec(text) ?? [];
  return (day && new Date(`${day}T${time}`).toJSON()) ?? text.trim();
}

// Outside the default root, an object is known by its manager, or by the hidden values of a Secret.
const isObject = (change) => Boolean(change.object || change.manager) || hidesValues(change);

const dayOf = ({time}) => time ? new Date(time).toLocaleDateString('en', {dateStyle: 'full'}) : 'Time unknown';

function gapNotes(gaps) {
  const notes = gaps.map((gap) => h('p', {class: 'hint'}, `Note: ${gap}.`));
  if (notes.length <= OPEN_GAPS) return notes;
  return [h('details', {class: 'gaps'},
      h('summary', {class: 'hint'}, `The history of ${whole(notes.length)} key ranges does not reach back so far`), notes)];
}

export class Changes {
  constructor(main) {
    const submit = (event) => {
      event.preventDefault();
      this.start();
    };
    const objectFields = [field('namespace', 'Kubernetes namespace', ''), field('object', 'Object', 'kind/name')];
    const objectSwitches = [h('span', {}, 'Also show:'), checkbox('status', 'What controllers did'), ...revealInputs()];
    this.kubernetesFilters = [...objectFields, ...objectSwitches];
    for (const each of this.kubernetesFilters) each.hidden = true;
    this.form = h('form', {onsubmit: submit},
        h('div', {class: 'bar'},
          field('prefix', 'Key prefix', 'all'), field('by', 'Author', 'anyone'), objectFields,
          field('since', 'Since', '2h, or 2026-03-01 14:00', '1h'), field('until', 'Until', 'now'),
          h('button', {type: 'submit', class: 'primary'}, 'Show')),
        h('div', {class: 'switches', onchange: submit}, objectSwitches,
          button('Open all', () => this.openAll(true)), button('Close all', () => this.openAll(false))));
    this.opened = new Set();
    this.list = h('div', {class: 'log'});
    this.state = h('div', {role: 'status'});
    main.append(h('h1', {class: 'hidden'}, 'What changed'), this.form, this.list, this.state);
  }

  // The address holds only the text fields, so that no link reveals a Secret.
  get fields() {
    return [...this.form.querySelectorAll('input[type=text]')];
  }

  get entries() {
    return this.list.querySelectorAll('details');
  }

  get isWholeCluster() {
    const {namespace, object, prefix} = this.request;
    return !object && (namespace ? namespace === '*' : KUBERNETES_ROOT.startsWith(atob(prefix)));
  }

  openAll(open) {
    for (const each of this.entries) each.open = open;
  }

  showKubernetesFilters() {
    for (const each of this.kubernetesFilters) each.hidden = false;
  }

  // The store may have objects that did not change in the time span. A filter that is in force is never hidden.
  async lookForKubernetes({namespace, object}) {
    if (!this.kubernetesFilters[0].hidden) return;
    if (namespace || object) return this.showKubernetesFilters();
    // A user who may not read the whole root gets the filters once the list has an object.
    const level = await api.post('keys', {prefix: btoa(KUBERNETES_ROOT)}).catch(() => null);
    if (level?.entries.length > 0) this.showKubernetesFilters();
  }

  show(address) {
    const given = new URLSearchParams(address);
    this.form.reset();
    this.opened = new Set();
    for (const input of this.fields) input.value = given.get(input.name) ?? input.defaultValue;
    this.start();
  }

  start() {
    const typed = this.fields.filter((input) => input.value !== input.defaultValue);
    history.replaceState(null, '', '#changes/' + new URLSearchParams(typed.map(({name, value}) => [name, value])));
    const values = valuesOf(this.form);
    this.request = {...values, classify: 'on', prefix: toBase64(parse(values.prefix)),
                    by: toBase64(parse(values.by)), now: new Date().toJSON(),
                    since: withZone(values.since, '00:00'), until: withZone(values.until, '23:59:59.999')};
    this.folded = 0;
    this.day = null;
    this.list.replaceChildren();
    this.load(this.lookForKubernetes(values));
  }

  add(change) {
    const day = dayOf(change);
    if (day !== this.day) this.list.append(h('h2', {}, day));
    this.day = day;
    this.list.append(entry(change, this.opened));
  }

  // The list waits for `formReady`, so that new filters do not push it down the page.
  async load(formReady) {
    const {request} = this;
    const enough = this.entries.length + PAGE_CHANGES;
    this.state.replaceChildren(note('wait', 'Loading …'));
    try {
      for (let steps = 1;; ++steps) {
        const [step] = await Promise.all([api.post('changes', request), formReady]);
        if (this.request !== request) return;
        if (step.folded > 0 || step.changes.some(isObject)) this.showKubernetesFilters();
        for (const change of step.changes) this.add(change);
        this.folded += step.folded;
        Object.assign(request, step.next);
        if (step.next && this.folded > FOLDED_MAX && this.isWholeCluster) request.skip_churn ??= step.next.until;
        if (!step.next || this.entries.length >= enough || steps === PAGE_STEPS) return this.summarize(step);
      }
    } catch (error) {
      if (this.request !== request) return;
      this.state.replaceChildren(
          note('error', error.message, error.status === 403 && '. Enter a prefix that you may read.'));
    }
  }

  summarize({next, gaps}) {
    const count = this.entries.length;
    this.state.replaceChildren(
        h('p', {class: 'hint'}, `${whole(count)} ${count === 1 ? 'change' : 'changes'} `,
          next ? `back to revision ${whole(next.until)}.` : 'in this time span.',
          // The member skips Leases and Events without counting them.
          this.folded > 0 && ` Changes by controllers left out: at least ${whole(this.folded)}.`,
          this.request.skip_churn !== undefined && ' Nodes, Pods, ReplicaSets and endpoints were not read up to ' +
              `revision ${whole(this.request.skip_churn)}; enter one under Object.`),
        next ? button('Earlier changes', () => this.load()) : '',
        ...gapNotes(gaps));
  }

  close() {
    this.request = null;
  }
}
