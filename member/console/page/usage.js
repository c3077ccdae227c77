// What fills the store and what keeps it busy: the largest prefixes and the
// busiest clients.

import * as api from './api.js';
import {fromBase64} from './bytes.js';
import * as cluster from './cluster.js';
import {button, choice, h, note, table, update} from './dom.js';
import {count, percent, size, whole} from './format.js';
import {keyName} from './show.js';

const CLIENTS_PERIOD_MS = 5000;
const SHOWN_PREFIXES = 30;
const SHOWN_CLIENTS = 50;

const refusal = (error, what) => error.status === 403 ?
    note('empty', `Only users with the root role may see ${what}.`) : note('error', error.message);

function share(part) {
  const bar = h('span', {});
  bar.style.width = `${Math.min(100, part * 100)}%`;
  return h('span', {class: 'share', title: percent(part)}, bar);
}

// The largest by `measure` as a tree: each row is followed by those below it.
function prefixRows(all, measure) {
  const largest = all.toSorted((a, b) => b[measure] - a[measure] || a.prefix.length - b.prefix.length)
      .slice(0, SHOWN_PREFIXES + 1);
  const parentOf = ({prefix}) => largest.filter((other) => other.prefix !== prefix && prefix.startsWith(other.prefix))
      .sort((a, b) => b.prefix.length - a.prefix.length)[0];
  const parents = new Map(largest.map((each) => [each, parentOf(each)]));
  const below = (parent, depth) => largest.filter((each) => parents.get(each) === parent)
      .flatMap((each) => [{...each, depth}, ...below(each, depth + 1)]);
  return below(undefined, 0).map((row) => {
    const name = h('div', {class: 'nested'}, row.prefix ? keyName(row.prefix) : 'All keys');
    name.style.setProperty('--depth', row.depth);
    return [name, whole(row.keys), (row.estimated ? '≈ ' : '') + size(row.bytes),
            share(row[measure] / all[0][measure])];
  });
}

// Adds up the members' tables; each member's counts cover its own `seconds`.
function clientRows(reports) {
  const clients = new Map();
  for (const {member, seconds, clients: listed, others} of reports) {
    for (const client of [...listed, {...others, host: '', user: '', certificate: ''}]) {
      if (client.reads + client.writes + client.streams === 0) continue;
      const key = JSON.stringify([client.host, client.user, client.certificate]);
      if (!clients.has(key)) clients.set(key, {...client, reads: 0, writes: 0, streams: 0, members: []});
      const sum = clients.get(key);
      sum.reads += client.reads / seconds;
      sum.writes += client.writes / seconds;
      sum.streams += client.streams;
      sum.members.push(cluster.nameOf(member));
    }
  }
  const rate = (value) => value > 0 && value < 0.1 ? '< 0.1' : count(value);
  return [...clients.values()]
      .sort((a, b) => !a.host - !b.host || b.reads + b.writes - a.reads - a.writes).slice(0, SHOWN_CLIENTS)
      .map(({host, user, certificate, reads, writes, streams, members}) => [
        host === '@' ? 'Unix socket' : host || 'Others', user || '–', certificate || '–',
        rate(reads), rate(writes), whole(streams), members.join(', ')]);
}

export class Usage {
  constructor(main) {
    this.clients = h('section', {class: 'clients', 'aria-label': 'Busiest clients'}, note('wait', 'Loading …'));
    this.prefixes = h('section', {class: 'prefixes', 'aria-label': 'Largest prefixes'}, note('wait', 'Measuring …'));
    this.measure = 'bytes';
    const measures = choice('Order', [['bytes', 'By size'], ['keys', 'By keys']], 'bytes', (measure) => {
      this.measure = measure;
      this.drawPrefixes();
    });
    main.append(h('h1', {class: 'hidden'}, 'Usage'),
                h('div', {class: 'section-head'}, h('h2', {}, 'Busiest clients'), h('small', {}, 'in the last minute')),
                this.clients,
                h('div', {class: 'section-head'}, h('h2', {}, 'Largest prefixes'), measures,
                  button('Refresh', () => this.loadPrefixes())),
                this.prefixes);
    this.askedAt = -Infinity;
    this.stop = cluster.follow(() => this.loadClients());
    this.loadClients();
    this.loadPrefixes();
  }

  async loadPrefixes() {
    try {
      this.sizes = (await api.get('prefixes')).prefixes.map((each) => ({...each, prefix: fromBase64(each.prefix)}));
      this.drawPrefixes();
    } catch (error) {
      this.prefixes.replaceChildren(refusal(error, 'the prefixes'));
    }
  }

  drawPrefixes() {
    if (!this.sizes) return;
    if (this.sizes[0].keys === 0) return this.prefixes.replaceChildren(note('empty', 'There are no keys.'));
    this.prefixes.replaceChildren(
        table(['Prefix', '#Keys', '#Size', 'Share'], prefixRows(this.sizes, this.measure)),
        h('p', {class: 'hint'}, 'Sizes count the keys and their current values, without history.',
          this.sizes[0].estimated && ' Those marked ≈ are estimated from a sample.'));
  }

  async loadClients() {
    if (!cluster.view || this.refused || performance.now() - this.askedAt < CLIENTS_PERIOD_MS) return;
    this.askedAt = performance.now();
    const results = await Promise.all(cluster.view.members.map(({id, silent}) => silent ?
        {member: id, error: new Error('the member is unreachable')} :
        api.get(`clients?member=${id}`).then((report) => ({member: id, ...report}), (error) => ({member: id, error}))));
    this.refused = results.find(({error}) => error?.status === 403)?.error;
    if (this.refused) return update(this.clients, [refusal(this.refused, 'the clients')]);
    const rows = clientRows(results.filter(({error}) => !error));
    update(this.clients, [
      rows.length === 0 ? note('empty', 'No client has sent a request.') :
          table(['Address', 'User', 'Certificate', '#Reads/s', '#Writes/s', '#New streams', 'Members'], rows, 'cards'),
      ...results.filter(({error}) => error).map(({member, error}) =>
        h('p', {class: 'hint'}, `Without the clients of ${cluster.nameOf(member)}: ${error.message}.`)),
    ]);
  }

  close() {
    this.stop();
  }
}
