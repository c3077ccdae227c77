// The table of members: role, health, lag and version.

import {h, table} from './dom.js';
import {size, took, whole} from './format.js';

function roleOf(member, view) {
  if (member.learner) return 'learner';
  if (member.id === view.leader) return 'leader';
  return member.silent ? 'voter' : 'follower';
}

// docs/console-reference.md explains the names. Empty: not known yet.
export function healthOf(member, view) {
  const {status} = member;
  if (member.waiting) return 'waiting';
  if (member.silent) return member.name ? 'unreachable' : 'not started';
  if (member.no_peer_port) return 'running';
  if (!status) return '';
  if (status.damaged) return 'damaged';
  if (status.disk_full) return 'disk full';
  if (status.leader === '') return 'no leader';
  if (status.rejoining) return 'rejoining';
  if (status.installing) return 'restoring';
  if (!member.reached) return 'disconnected';
  if (view.alarms.some((alarm) => alarm.member === member.id)) return 'alarm';
  return status.strata ? 'healthy' : 'responds';
}

// The log entries that a member lacks or has not applied; null if unknown.
function lagOf(member, view) {
  const own = member.status?.strata ? member.status : null;
  const unapplied = own ? Math.max(0, own.committed - own.applied) : 0;
  const leader = view.members.find(({id, status}) => id === view.leader && status?.leader === id)?.status;
  if (member.id === view.leader) return member.status ? unapplied : null;
  // A new leader has 0 for a member that it has not heard from.
  const match = leader?.match[member.id];
  if (match) return Math.max(0, leader.last - match) + unapplied;
  if (!own) return null;
  return Math.max(own.applied, ...view.members.map(({status}) => status?.committed ?? 0)) - own.applied;
}

function versionOf({status}) {
  if (!status) return '–';
  if (status.etcd) return `etcd ${status.version}`;
  return h('span', {title: `commit ${status.git_sha ?? 'unknown'}`}, `Strata ${status.strata ?? ''} `,
           h('small', {}, `as etcd ${status.version}`));
}

// Only http and https lead anywhere.
function address(url) {
  const safe = /^https?:\/\/[^/]/.test(url);
  return safe ? h('a', {href: url.replace(/\/$/, '') + '/console', rel: 'noreferrer'}, url) : url;
}

// A long step, such as a transfer or a compaction.
function stepOf({text, done, total}) {
  const bar = done <= total && total > 0 && h('progress', {max: total, value: done, 'aria-label': text});
  return h('div', {class: 'step muted'}, bar, text);
}

function cells(member, view) {
  const health = healthOf(member, view);
  const lag = lagOf(member, view);
  const tone = {healthy: 'good', responds: 'good', running: 'good', restoring: 'busy', rejoining: 'busy',
                '': ''}[health] ?? 'bad';
  return [
    [member.name || '(no name yet)', member.id === view.self && h('small', {}, 'this member'),
     h('div', {class: 'id muted'}, member.id)],
    roleOf(member, view),
    h('div', {}, h('span', {class: `health ${tone}`}, health || '…'), (member.status?.steps ?? []).map(stepOf)),
    lag === null ? '–' : whole(lag),
    member.round_trip && !member.silent ? took(member.round_trip) : '–',
    member.status?.strata ? size(member.status.in_use) : '–',
    versionOf(member),
    h('div', {}, member.client_urls.map((url) => h('div', {}, member.status?.etcd ? url : address(url)))),
  ];
}

export function membersTable(view) {
  return table(['Member', 'Role', 'Health', '#Entries behind', '#Round trip', '#Database', 'Version', 'Client URLs'],
               view.members.map((member) => cells(member, view)), 'cards');
}
