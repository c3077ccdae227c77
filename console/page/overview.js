// The first page: how the cluster is, its members, and the plots.

import * as api from './api.js';
import {CHARTS, quotaUsed} from './charts.js';
import {h, note} from './dom.js';
import {count, percent, size, took, whole} from './format.js';
import {sum} from './metrics.js';
import {Plot} from './plot.js';
import * as sampler from './sampler.js';
import {problems} from './problems.js';

const MEMBERS_PERIOD_MS = 5000;

const tile = (name, value, more = '') =>
    h('div', {class: 'tile'}, h('dt', {}, name), h('dd', {}, value, more && h('small', {}, more)));

function tiles(cluster, sample) {
  const leader = cluster.members.find(({id}) => id === cluster.leader);
  const used = quotaUsed(sample);
  const compacted = sum(sample, 'etcd_debugging_mvcc_compact_revision');
  return [
    tile('Leader', leader ? leader.name || leader.id : 'none', `term ${cluster.term}`),
    tile('Revision', whole(sum(sample, 'etcd_debugging_mvcc_current_revision')),
         compacted > 0 ? `compacted at ${whole(compacted)}` : 'never compacted'),
    tile('Keys', whole(sum(sample, 'etcd_debugging_mvcc_keys_total'))),
    tile('Database', size(sum(sample, 'etcd_mvcc_db_total_size_in_use_in_bytes')),
         used === null ? '' : `${percent(used)} of the quota`),
    tile('Watchers', count(sum(sample, 'etcd_debugging_mvcc_watcher_total'))),
    tile('Version', cluster.version, cluster.cluster_version && `cluster ${cluster.cluster_version}`),
  ];
}

function roleOf(member, cluster) {
  if (member.learner) return 'learner';
  return member.id === cluster.leader ? 'leader' : 'follower';
}

// Only http and https lead anywhere.
function address(url) {
  const safe = /^https?:\/\/[^/]/.test(url);
  return safe ? h('a', {href: url.replace(/\/$/, '') + '/console', rel: 'noreferrer'}, url) : url;
}

function row(member, cluster) {
  const self = member.id === cluster.self;
  const behind = self ? cluster.committed - cluster.applied :
      member.match === undefined ? null : Math.max(0, cluster.last - member.match);
  return h('tr', {class: self ? 'self' : ''},
      h('th', {scope: 'row'}, member.name || '(not started yet)', self && h('small', {}, 'this member')),
      h('td', {class: 'id'}, member.id),
      h('td', {}, roleOf(member, cluster)),
      h('td', {class: member.reached ? '' : 'bad'}, member.reached ? 'yes' : 'no'),
      h('td', {class: 'number'}, behind === null ? '–' : whole(behind)),
      h('td', {class: 'number'}, self || !member.round_trip ? '–' : took(member.round_trip)),
      h('td', {}, member.version || '–'),
      h('td', {}, member.client_urls.map((url) => h('div', {}, address(url)))));
}

function table(cluster) {
  const heads = ['Name', 'ID', 'Role', 'Reachable', 'Entries behind', 'Round trip', 'Version', 'Client URLs'];
  const leads = cluster.self === cluster.leader;
  const members = cluster.members.toSorted((a, b) => a.name.localeCompare(b.name));
  return [
    h('div', {class: 'scroll'}, h('table', {},
      h('thead', {}, h('tr', {}, heads.map((head, i) =>
        h('th', {scope: 'col', class: i === 4 || i === 5 ? 'number' : ''}, head)))),
      h('tbody', {}, members.map((member) => row(member, cluster))))),
    !leads && cluster.leader && cluster.members.length > 1 && h('p', {class: 'hint'},
      'Open the leader’s console to see the replication lag and version of the other members.'),
  ];
}

export class Overview {
  constructor(main) {
    this.trouble = h('ul', {class: 'problems', 'aria-label': 'Problems'});
    this.tiles = h('dl', {class: 'tiles'});
    this.members = h('section', {class: 'members', 'aria-label': 'Members'},
                     note('wait', 'Loading members …'));
    this.plots = CHARTS.map((chart) => new Plot(chart));
    main.append(h('h1', {class: 'hidden'}, 'Overview'), this.trouble, this.tiles,
                h('h2', {}, 'Members'), this.members,
                h('h2', {}, 'This member'),
                h('section', {class: 'plots', 'aria-label': 'Plots'},
                  this.plots.map((plot) => plot.element)));
    this.cluster = null;
    this.stop = sampler.follow(() => this.draw());
    this.resized = new ResizeObserver(() => this.draw());
    this.resized.observe(main);
    this.timer = setInterval(() => this.ask(), MEMBERS_PERIOD_MS);
    this.ask();
  }

  async ask() {
    try {
      this.cluster = await api.get('members');
      this.members.replaceChildren(...table(this.cluster).filter(Boolean));
      this.draw();
    } catch (error) {
      this.members.replaceChildren(note('error', error.message));
    }
  }

  draw() {
    const sample = sampler.latest;
    for (const plot of this.plots) {
      const {needs} = plot.chart;
      plot.element.hidden = Boolean(needs && sample && sum(sample, needs) === null);
      plot.draw();
    }
    if (!sample || !this.cluster) return;
    this.tiles.replaceChildren(...tiles(this.cluster, sample));
    this.trouble.replaceChildren(...problems(this.cluster, sample).map(
        ({text, todo}) => h('li', {}, h('strong', {}, text), ' ', todo)));
  }

  close() {
    this.stop();
    this.resized.disconnect();
    clearInterval(this.timer);
  }
}
