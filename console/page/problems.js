// What is wrong with the cluster, and what to do about it: the alerts of
// docs/alerts.md, as far as one member sees them.

import {quotaUsed} from './charts.js';
import {percent} from './format.js';
import {sum} from './metrics.js';

const ALARMS = {
  NOSPACE: ['The quota is exceeded: puts are rejected.',
            'Compact, delete or raise --quota-backend-bytes, then: stratactl alarm disarm'],
  CORRUPT: ['The members have inconsistent data: writes are rejected.',
            'stratactl endpoint hashkv --cluster shows which member differs; replace it.'],
};

export function problems(cluster, sample) {
  const nameOf = (id) => cluster.members.find((member) => member.id === id)?.name || id;
  const found = cluster.alarms.map(({type, member}) => {
    const [text, todo] = ALARMS[type] || [`Alarm ${type}.`, ''];
    return {text: `${text} (${nameOf(member)})`, todo};
  });
  if (!cluster.leader) {
    found.push({text: 'This member has no leader and cannot accept writes.',
                todo: 'Check the other members and the network between them.'});
  }
  for (const member of cluster.members.filter(({reached}) => !reached)) {
    found.push({text: `${member.name || member.id} is unreachable.`,
                todo: 'Check that it is running, and read its log.'});
  }
  const used = quotaUsed(sample);
  if (used > 0.8) {
    found.push({text: `${percent(used)} of the quota is used.`,
                todo: 'Puts are rejected at 100%. Compact, delete keys, or raise the quota.'});
  }
  if (sum(sample, 'strata_checksum_failures_total') > 0) {
    found.push({text: 'The database has a checksum mismatch.',
                todo: 'The log has the location. Replace this member, on another disk.'});
  }
  return found;
}
