// What fills the store and what keeps it busy: the largest prefixes, the
// busiest callers, and their limits.

import * as api from './api.js';
import {fromBase64, fromText} from './bytes.js';
import * as cluster from './cluster.js';
import {button, choice, h, note, table, update} from './dom.js';
import {count, percent, size, took, whole} from './format.js';
import {keyName, refusal, share} from './show.js';

const CLIENTS_PERIOD_MS = 5000;
const SHOWN_PREFIXES = 30;
const SHOWN_CALLERS = 50;
const SHOWN_LIMITED = 100;
const ORDERS = [['total_bytes', 'By size'], ['keys', 'By keys'], ['kept_bytes', 'By kept']];

const about = ({estimated}, bytes) => (estimated ? '≈ ' : '') + size(bytes);

const counted = (count, noun) => `${whole(count)} ${noun}${Number(count) === 1 ? '' : 's'}`;

// The member's sample leaves out the keys that follow a longer rule, but a row
// of the tree includes all rows below it.
function withKept(usage, rules) {
  const below = rules.filter(({prefix}) => prefix.startsWith(usage.prefix));
  const sampled = below.some(({prefix}) => prefix === usage.prefix) ? 0 : usage.kept_bytes;
  const kept = below.reduce((sum, {bytes}) => sum + bytes, sampled);
  return {...usage, kept_bytes: kept, total_bytes: usage.used_bytes + kept};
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
    return [name, whole(row.keys), about(row, row.bytes), about(row, row.history_bytes),
            row.kept_bytes > 0 ? `≈ ${size(row.kept_bytes)}` : '–', share(row[measure] / (all[0][measure] || 1))];
  });
}

function limitText(parts, reportOnly) {
  const text = parts.filter(([max]) => max > 0).map(([max, format]) => format(max)).join(', ');
  return text ? text + (reportOnly ? ' (report only)' : '') : 'unlimited';
}

// The fullest first.
function limitedRows(limited) {
  const part = (used, max) => max > 0 ? used / max : 0;
  return limited.map((each) => ({...each, full: Math.max(part(each.used_bytes, each.max_bytes),
                                                         part(each.keys, each.max_keys))}))
      .sort((a, b) => b.full - a.full).slice(0, SHOWN_LIMITED)
      .map((row) => [
        keyName(row.prefix), whole(row.keys), about(row, row.bytes), about(row, row.history_bytes),
        about(row, row.used_bytes),
        limitText([[row.max_bytes, size], [row.max_keys, (max) => counted(max, 'key')]], row.report_only),
        percent(row.full), whole(row.exceeded)]);
}

function callerLimitRows(limits) {
  return limits.slice(0, SHOWN_LIMITED).map((each) => [keyName(fromText(each.caller)), limitText([
    [each.requests_per_second, (max) => `${counted(max, 'request')}/s`],
    [each.written_bytes_per_second, (max) => `${size(max)}/s written`],
    [each.read_bytes_per_second, (max) => `${size(max)}/s read`],
    [each.watchers, (max) => counted(max, 'watcher')],
    [each.leases, (max) => counted(max, 'lease')]], each.report_only)]);
}

// Adds up the members' tables. Each member counts all leases of a user.
function callerRows(reports) {
  const summed = ['requests', 'requests_per_second', 'written_bytes_per_second', 'sent_bytes_per_second', 'seconds',
                  'watchers', 'refused', 'over_limit', 'delayed'];
  const sums = new Map();
  for (const {member, callers} of reports) {
    for (const each of callers) {
      const sum = sums.get(each.caller) ?? {caller: each.caller, address: '', leases: 0, members: []};
      sums.set(each.caller, sum);
      for (const name of summed) sum[name] = (sum[name] ?? 0) + each[name];
      sum.leases = each.caller.startsWith('user:') ? Math.max(sum.leases, each.leases) : sum.leases + each.leases;
      sum.address ||= each.address;
      if (each.requests > 0) sum.members.push(cluster.nameOf(member));
    }
  }
  const rate = (value) => value > 0 && value < 0.1 ? '< 0.1' : count(value);
  const others = ({caller}) => caller === 'others';
  return [...sums.values()]
      .sort((a, b) => others(a) - others(b) || Math.round(b.requests_per_second) - Math.round(a.requests_per_second) ||
          b.watchers + b.leases - a.watchers - a.leases || b.requests - a.requests)
      .slice(0, SHOWN_CALLERS)
      .map((sum) => [
        others(sum) ? 'Others' : keyName(fromText(sum.caller)), sum.address === '@' ? 'Unix socket' : sum.address || '–',
        rate(sum.requests_per_second), size(sum.written_bytes_per_second), size(sum.sent_bytes_per_second),
        took(sum.seconds), whole(sum.watchers), whole(sum.leases),
        whole(sum.refused + sum.over_limit + (sum.delayed || 0)),
        sum.members.join(', ') || '–']);
}

export class Usage {
  constructor(main) {
    this.clients = h('section', {class: 'clients', 'aria-label': 'Busiest callers'}, note('wait', 'Loading …'));
    this.prefixes = h('section', {class: 'prefixes', 'aria-label': 'Largest prefixes'}, note('wait', 'Measuring …'));
    this.limits = h('section', {class: 'limits', 'aria-label': 'Limits'});
    this.measure = 'total_bytes';
    const measures = choice('Order', ORDERS, this.measure, (measure) => {
      this.measure = measure;
      this.drawPrefixes();
    });
    main.append(h('h1', {class: 'hidden'}, 'Usage'),
                h('div', {class: 'section-head'}, h('h2', {}, 'Busiest callers'), h('small', {}, 'rates of the last 10 s')),
                this.clients,
                h('div', {class: 'section-head'}, h('h2', {}, 'Largest prefixes'), measures,
                  button('Refresh', () => this.loadPrefixes())),
                this.prefixes, this.limits);
    this.askedAt = -Infinity;
    this.stop = cluster.follow(() => this.loadClients());
    this.loadClients();
    this.loadPrefixes();
  }

  async loadPrefixes() {
    try {
      const {prefixes, limited, caller_limits: callerLimits} = await api.get('prefixes');
      const decoded = (each) => ({...each, prefix: fromBase64(each.prefix)});
      const rules = (await api.get('rules')).rules.map(decoded);
      // A prefix with a limit is counted, not sampled.
      const counted = new Map(limited.map((each) => [each.prefix, each]));
      this.sizes = prefixes.map((each) => withKept(decoded({...each, ...counted.get(each.prefix)}), rules));
      this.drawPrefixes();
      this.drawLimits(limited.map(decoded), callerLimits);
    } catch (error) {
      this.prefixes.replaceChildren(refusal(error, 'the prefixes'));
    }
  }

  drawPrefixes() {
    if (!this.sizes) return;
    if (this.sizes[0].total_bytes === 0) return this.prefixes.replaceChildren(note('empty', 'There are no keys.'));
    this.prefixes.replaceChildren(
        table(['Prefix', '#Keys', '#Size', '#History', '#Kept', 'Share'], prefixRows(this.sizes, this.measure), 'cards'),
        h('p', {class: 'hint'}, 'Size counts the keys and their current values; History the older ones, until they ',
          'are compacted; Kept what ', h('a', {href: '#rules'}, 'rules'), ' hold after that, compressed.',
          this.sizes.some((each) => each.estimated || each.kept_bytes > 0) && ' Those marked ≈ are estimates.'));
  }

  drawLimits(limited, callerLimits) {
    const hidden = Math.max(0, limited.length - SHOWN_LIMITED) + Math.max(0, callerLimits.length - SHOWN_LIMITED);
    this.limits.replaceChildren(...[
      h('div', {class: 'section-head'}, h('h2', {}, 'Limits')),
      limited.length > 0 && table(['Prefix', '#Keys', '#Size', '#History', '#Used', 'Limit', '#Full', '#Over, here'],
                                  limitedRows(limited), 'cards'),
      callerLimits.length > 0 && table(['Caller', 'Limit'], callerLimitRows(callerLimits), 'cards'),
      h('p', {class: 'hint'}, hidden > 0 ? `${whole(hidden)} more are not shown: see stratactl limit list.` :
        'Set limits with stratactl limit set.'),
    ].filter(Boolean));
  }

  async loadClients() {
    if (!cluster.view || this.refused || performance.now() - this.askedAt < CLIENTS_PERIOD_MS) return;
    this.askedAt = performance.now();
    const results = await Promise.all(cluster.view.members.map(({id, silent}) => silent ?
        {member: id, error: new Error('the member is unreachable')} :
        api.get(`clients?member=${id}`)
            .then((report) => ({member: id, ...report}), (error) => ({member: id, error}))));
    this.refused = results.find(({error}) => error?.status === 403)?.error;
    if (this.refused) return update(this.clients, [refusal(this.refused, 'the clients')]);
    const rows = callerRows(results.filter(({error}) => !error));
    update(this.clients, [
      rows.length === 0 ? note('empty', 'No client has sent a request.') :
          table(['Caller', 'Address', '#Requests/s', '#Written/s', '#Read/s', '#Time', '#Watchers', '#Leases',
                 '#Over a limit', 'Members'], rows, 'cards'),
      ...results.filter(({error}) => error).map(({member, error}) =>
        h('p', {class: 'hint'}, `Without the clients of ${cluster.nameOf(member)}: ${error.message}.`)),
    ]);
  }

  close() {
    this.stop();
  }
}
