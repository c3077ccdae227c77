// The first page: the cluster's problems, members and timeline, and the plots.

import * as api from './api.js';
import {CHARTS} from './charts.js';
import * as cluster from './cluster.js';
import {button, choice, h, note, update} from './dom.js';
import {count, percent, size, span, whole} from './format.js';
import {membersTable} from './members.js';
import {Plot} from './plot.js';
import {archiveOf, problems, quotaUsed} from './problems.js';
import {keepsHistory} from './rules.js';
import {Samples} from './samples.js';
import {eventList, mergedEvents} from './timeline.js';

const PLOTS_PERIOD_MS = 2500;
const FEW_EVENTS = 5;
const SPANS = [['300', '5 min'], ['900', '15 min'], ['3600', '1 hour']];

const tile = (name, value, more = '') =>
    h('div', {class: 'tile'}, h('dt', {}, name), h('dd', {}, value, more && h('small', {}, more)));

// "Compacted" alone would suggest that all earlier history is gone.
function compaction(compacted, rules) {
  const oldest = Math.min(...rules.filter(keepsHistory).map((rule) => Number(rule.oldest_revision)));
  return [`compacted at ${whole(compacted)}`,
          oldest < compacted && ['; ', h('a', {href: '#rules'}, `rules reach back to ${whole(oldest)}`)]];
}

function tiles(view, own, rules) {
  const used = quotaUsed(own);
  const level = view.cluster_version.replace(/\d+$/, '');  // "3.5."
  return [
    tile('Leader', view.leader ? cluster.nameOf(view.leader) : 'none', `term ${view.term}`),
    tile('Revision', whole(own.revision),
         own.compacted > 0 ? compaction(own.compacted, rules) : 'never compacted'),
    tile('Keys', whole(own.keys)),
    tile('Database', size(own.in_use), used === null ? '' : `${percent(used)} of the quota`),
    tile('Watchers', count(view.members.reduce((sum, {status}) => sum + (status?.watchers ?? 0), 0))),
    tile('Version', `Strata ${own.strata}`,
         `commit ${own.git_sha}, as etcd ${own.version}` +
         (own.version.startsWith(level) ? '' : `, cluster ${view.cluster_version}`)),
  ];
}

const ago = (seconds) => seconds === null ? 'never' : `${span(seconds)} ago`;

function backupTiles(archive) {
  const restorable = archive.base_age !== null;
  return [
    tile('Last archived entry', ago(archive.entry_age), restorable && `revision ${whole(archive.revision)}`),
    tile('Archive lag', archive.lag > 0 ? span(Math.ceil(archive.lag)) : 'none',
         archive.lag > 0 ? 'newer changes are not archived yet' : 'every change is archived'),
    tile('Last base', ago(archive.base_age), archive.gaps > 0 && `gaps since the start: ${whole(archive.gaps)}`),
    tile('Last verified restore', ago(archive.verified_age), 'by stratautl archive verify'),
  ];
}

export class Overview {
  constructor(main) {
    this.trouble = h('ul', {class: 'problems', 'aria-label': 'Problems'});
    this.tiles = h('dl', {class: 'tiles'});
    this.backupTiles = h('dl', {class: 'tiles'});
    this.backup = h('section', {class: 'backup', 'aria-label': 'Backup', hidden: true},
                    h('h2', {}, 'Backup'), this.backupTiles);
    this.members = h('section', {class: 'members', 'aria-label': 'Members'}, note('wait', 'Loading members …'));
    this.events = h('section', {'aria-label': 'Timeline'});
    this.allEvents = false;
    this.more = button('', () => {
      this.allEvents = !this.allEvents;
      this.draw();
    }, {hidden: true});
    this.plotted = h('select', {'aria-label': 'Plotted member', onchange: () => this.plot(this.plotted.value)});
    this.plotTrouble = h('p', {class: 'hint', role: 'status', hidden: true});
    this.plots = CHARTS.map((chart) => new Plot(chart));
    this.spanMs = 3_600_000;
    const spans = choice('Time span', SPANS, '3600', (seconds) => {
      this.spanMs = seconds * 1000;
      this.drawPlots();
    });
    main.append(h('h1', {class: 'hidden'}, 'Overview'), this.trouble, this.tiles,
                h('h2', {}, 'Members'), this.members, this.backup,
                h('div', {class: 'section-head'}, h('h2', {}, 'Timeline'), this.more), this.events,
                h('div', {class: 'section-head'}, h('h2', {}, 'Metrics'), this.plotted, spans), this.plotTrouble,
                h('section', {class: 'plots', 'aria-label': 'Plots'}, this.plots.map((plot) => plot.element)));
    this.samples = null;
    this.rules = [];
    this.stop = cluster.follow(() => this.draw());
    this.resized = new ResizeObserver(() => this.drawPlots());
    this.resized.observe(main);
    this.timer = setInterval(() => this.refreshPlots(), PLOTS_PERIOD_MS);
    this.draw();
  }

  draw() {
    const {view} = cluster;
    if (!view) return;
    const own = view.members.find(({id}) => id === view.self)?.status;
    if (own?.compacted > 0 && own.compacted !== this.rulesAt) this.loadRules(own.compacted);
    if (own) update(this.tiles, tiles(view, own, this.rules));
    update(this.trouble, problems(view).map(({text, todo}) => h('li', {}, h('strong', {}, text), ' ', todo)));
    update(this.members, [membersTable(view)]);
    const archive = archiveOf(view);
    this.backup.hidden = !archive;
    if (archive) update(this.backupTiles, backupTiles(archive));
    const events = mergedEvents();
    update(this.events, [eventList(events, this.allEvents ? Infinity : FEW_EVENTS)]);
    this.more.hidden = events.length <= FEW_EVENTS;
    this.more.textContent = this.allEvents ? 'Show fewer' : `Show all ${events.length}`;
    update(this.plotted, view.members.map(({id, name}) => h('option', {value: id}, name || id)));
    this.plotted.hidden = view.members.length === 1;
    const known = view.members.some(({id}) => id === this.samples?.member);
    if (!known && this.samples?.member !== view.self) this.plot(view.self);
    if (this.plotted.value !== this.samples.member) this.plotted.value = this.samples.member;
  }

  async loadRules(compacted) {
    this.rulesAt = compacted;
    this.rules = await api.get('rules').then(({rules}) => rules, () => []);  // only root may read them
    this.draw();
  }

  plot(member) {
    this.samples = new Samples(member);
    this.drawPlots();
    this.refreshPlots();
  }

  async refreshPlots() {
    await this.samples?.refresh();
    this.drawPlots();
  }

  drawPlots() {
    if (!this.samples || !cluster.view) return;
    const {member, points, failure} = this.samples;
    this.plotTrouble.hidden = !failure;
    this.plotTrouble.textContent = failure ? `No new metrics from ${cluster.nameOf(member)}: ${failure.message}.` : '';
    const shown = points.filter(({time}) => time >= points.at(-1).time - this.spanMs);
    for (const plot of this.plots) {
      plot.element.hidden = Boolean(plot.chart.needsPeers) && cluster.view.members.length === 1;
      plot.show(shown);
    }
  }

  close() {
    this.stop();
    this.resized.disconnect();
    clearInterval(this.timer);
  }
}
