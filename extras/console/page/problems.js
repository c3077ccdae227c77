// What is wrong with the cluster, and what to do about it: the alerts of
// docs/alerts.md, as far as the members report them.

import {nameOf} from './cluster.js';
import {percent, span} from './format.js';
import {healthOf} from './members.js';

const ALARMS = {
  NOSPACE: ['The quota is exceeded: puts are rejected.',
            'Compact, delete or raise --quota-backend-bytes, then: stratactl alarm disarm'],
  CORRUPT: ['The members have inconsistent data: writes are rejected.',
            'stratactl endpoint hashkv --cluster shows which member differs; replace it.'],
};

// A member's health -> [what follows its name, the remedy]
const HEALTH = {
  'unreachable': ['is unreachable.', 'Check that it is running, and read its log.'],
  'waiting': ['runs, but waits to rejoin.', 'It needs a leader to admit it. Its log says more.'],
  'not started': ['was added, but has not started.', 'Start it, or remove it with: stratactl member remove'],
  'damaged': ['has found damage in its database.', 'Its log has the location. Replace the member, on another disk.'],
  'disk full': ['rejects puts because a disk is full.', 'Free some space; its log names the disk.'],
  'no leader': ['has no leader and cannot accept writes.', 'Check the other members and the network between them.'],
  'disconnected': ['responds, but has no raft connection to this member.', 'Read the logs of both.'],
};

export const quotaUsed = (status) => (status?.quota > 0 ? status.quota_used / status.quota : null);

const MAX_LAG_S = 60;
const MAX_VERIFIED_AGE_S = 50 * 3600;

// The archive's state, preferably from the member that writes it; undefined if
// no member has one.
export function archiveOf(view) {
  const all = view.members.map(({status}) => status?.archive).filter(Boolean);
  all.sort((a, b) => b.uploading - a.uploading || b.revision - a.revision);
  return all[0] && {...all[0], gaps: all.reduce((sum, {gaps}) => sum + gaps, 0)};
}

function archiveProblems(view) {
  const found = [];
  const failing = view.members.filter(({status}) => status?.archive?.failing).map(({name}) => name);
  if (failing.length > 0) {
    found.push({text: `${failing.join(', ')} cannot use the archive.`,
                todo: 'The log says why. Writes are not affected.'});
  }
  const reported = (field) => view.members.some(({status}) => status?.archive?.[field]);
  if (reported('replaced')) {
    found.push({text: 'A restore or a promotion has replaced this cluster.',
                todo: 'Its writes do not reach the new cluster. For details: stratactl endpoint status'});
  }
  if (reported('broken')) {
    found.push({text: 'The archive is broken, so the latest changes may not be restorable.',
                todo: 'A new base is being taken. The log names the bad object.'});
  }
  if (reported('verify_failed')) {
    found.push({text: 'The last verification of the archive has failed.',
                todo: 'To see which points are lost: stratautl archive verify'});
  }
  const archive = archiveOf(view);
  if (archive?.lag > MAX_LAG_S) {
    found.push({text: `The changes of the last ${span(archive.lag)} are not archived.`,
                todo: 'A restore would lose them. Check the destination and the network to it.'});
  }
  if (archive?.verified_age > MAX_VERIFIED_AGE_S) {
    found.push({text: `No restore has been verified for ${span(archive.verified_age)}.`,
                todo: 'Run this daily: stratautl archive verify'});
  }
  return found;
}

function quorumProblems(view) {
  const voters = view.members.filter(({learner}) => !learner);
  const running = voters.filter(({silent}) => !silent).length;
  if (view.leader || 2 * running > voters.length) return [];
  return [{text: `The quorum is lost: only ${running} of ${voters.length} voters can vote.`,
           todo: 'Start the missing members. If a majority is permanently lost: stratactl cluster recover'}];
}

export function problems(view) {
  const found = view.alarms.map(({type, member}) => {
    const [text, todo] = ALARMS[type] || [`Alarm ${type}.`, ''];
    return {text: `${text} (${nameOf(member)})`, todo};
  });
  if (view.trouble) {
    return [{text: 'This instance cannot use its replication log.', todo: view.trouble}, ...found];
  }
  for (const member of view.members) {
    const [text, todo] = HEALTH[healthOf(member, view)] || [];
    if (text) found.push({text: `${member.name || member.id} ${text}`, todo});
  }
  const used = Math.max(...view.members.map(({status}) => quotaUsed(status)));
  if (used > 0.8) {
    found.push({text: `${percent(used)} of the quota is used.`,
                todo: 'Puts are rejected at 100%. Compact, delete keys, or raise the quota.'});
  }
  return [...quorumProblems(view), ...found, ...archiveProblems(view)];
}
