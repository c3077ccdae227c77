// What is wrong with the cluster, and what to do about it: the alerts of
// docs/alerts.md, as far as one member sees them.

import {quotaUsed} from './charts.js';
import {percent} from './format.js';
import {sum} from './metrics.js';

const ALARMS = {
  NOSPACE: ['The quota is used: puts are refused.',
            'Compact, delete or raise --quota-backend-bytes, then: stratactl alarm disarm'],
  CORRUPT: ['The members do not have the same data: writes are refused.',
            'stratactl endpoint hashkv --cluster shows which one differs: replace it.'],
};

export function problems(cluster, sample) {
  const nameOf = (id) => cluster.members.find((member) => member.id === id)?.name || id;
  const found = cluster.alarms.map(({type, member}) => {
    const [text, todo] = ALARMS[type] || [`Alarm ${type}.`, ''];
    return {text: `${text} (${nameOf(member)})`, todo};
  });
  if (!cluster.leader) {
    found.push({text: 'This member knows no leader: nothing can be written here.',
                todo: 'Look at the other members, and at the network between them.'});
  }
  for (const member of cluster.members.filter(({reached}) => !reached)) {
    found.push({text: `${member.name || member.id} is not reached.`,
                todo: 'Look at its process and the end of its log.'});
  }
  const used = quotaUsed(sample);
  if (used > 0.8) {
    found.push({text: `${percent(used)} of the quota is used.`,
                todo: 'At 100 % puts are refused: compact, delete, or raise the quota.'});
  }
  if (sum(sample, 'strata_checksum_failures_total') > 0) {
    found.push({text: 'A checksum in the database was wrong.',
                todo: 'The log says where: replace this member, on another disk.'});
  }
  return found;
}
