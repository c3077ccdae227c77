// What the plots show. Each series is [label, its name in /console/plots].

import {count, percent, size, took} from './format.js';

const spread = (name) => [['median', `${name}.p50`], ['99 %', `${name}.p99`]];

export const CHARTS = [
  {
    id: 'calls', title: 'Requests per second', format: count,
    series: [['reads', 'reads'], ['writes', 'writes'], ['failed', 'failed']],
  },
  {id: 'reads', title: 'Read latency', format: took, series: spread('read')},
  {id: 'writes', title: 'Write latency', format: took, series: spread('write')},
  {id: 'log', title: 'WAL fsync latency', format: took, series: spread('log')},
  {id: 'commits', title: 'Commit latency', format: took, series: spread('commit')},
  {id: 'size', title: 'Database size', format: size, series: [['in use', 'in_use'], ['file', 'file']]},
  {id: 'quota', title: 'Quota', format: percent, top: 1, series: [['used', 'quota']]},
  {id: 'keys', title: 'Keys', format: count, series: [['keys', 'keys']]},
  {id: 'watches', title: 'Watchers', format: count, series: [['watchers', 'watchers'], ['slow', 'slow_watchers']]},
  {id: 'traffic', title: 'Client bytes per second', format: size, series: [['in', 'received'], ['out', 'sent']]},
  {id: 'memory', title: 'Memory', format: size, series: [['resident', 'memory']]},
  {id: 'processor', title: 'CPU', format: percent, series: [['of one core', 'cpu']]},
  {id: 'peers', title: 'Peer round-trip time', format: took, series: spread('peers'), needsPeers: true},
];
