// What the plots show, each value made of /metrics alone.

import * as format from './format.js';
import {quantile, rate, sum} from './metrics.js';

const REQUESTS = 'etcd_server_request_duration_seconds';
const isRead = ({type}) => type === 'Range' || type === 'ReadonlyTxn';
const isWrite = ({type}) => ['Put', 'Txn', 'DeleteRange'].includes(type);
const method = (...names) => ({grpc_method}) => names.includes(grpc_method);

const gauge = (name, metric) => ({name, value: (_, now) => sum(now, metric)});
const perSecond = (name, metric, match) =>
    ({name, value: (before, now) => rate(before, now, metric, match)});
// The median and the slowest hundredth.
const spread = (metric, match) => [
  {name: 'median', value: (before, now) => quantile(before, now, 0.5, metric, match)},
  {name: '99 %', value: (before, now) => quantile(before, now, 0.99, metric, match)},
];

// The live data's part of what it may be; the file may be larger.
export function quotaUsed(now) {
  const quota = sum(now, 'etcd_server_quota_backend_bytes');
  return quota > 0 ? sum(now, 'etcd_mvcc_db_total_size_in_use_in_bytes') / quota : null;
}

export const CHARTS = [
  {
    id: 'calls', title: 'Requests per second', format: format.count,
    series: [
      perSecond('reads', 'grpc_server_handled_total', method('Range')),
      perSecond('writes', 'grpc_server_handled_total', method('Put', 'Txn', 'DeleteRange')),
      perSecond('failed', 'grpc_server_handled_total',
                ({grpc_code, grpc_type}) => grpc_type === 'unary' && grpc_code !== 'OK'),
    ],
  },
  {id: 'reads', title: 'Read latency', format: format.took, series: spread(REQUESTS, isRead)},
  {id: 'writes', title: 'Write latency', format: format.took, series: spread(REQUESTS, isWrite)},
  {
    id: 'log', title: 'WAL fsync latency', format: format.took,
    series: spread('etcd_disk_wal_fsync_duration_seconds'),
  },
  {
    id: 'commits', title: 'Commit latency', format: format.took,
    series: spread('etcd_disk_backend_commit_duration_seconds'),
  },
  {
    id: 'size', title: 'Database size', format: format.size,
    series: [
      gauge('in use', 'etcd_mvcc_db_total_size_in_use_in_bytes'),
      gauge('file', 'etcd_mvcc_db_total_size_in_bytes'),
    ],
  },
  {
    id: 'quota', title: 'Quota', format: format.percent, top: 1,
    series: [{name: 'used', value: (_, now) => quotaUsed(now)}],
  },
  {
    id: 'keys', title: 'Keys', format: format.count,
    series: [gauge('keys', 'etcd_debugging_mvcc_keys_total')],
  },
  {
    id: 'watches', title: 'Watchers', format: format.count,
    series: [
      gauge('watchers', 'etcd_debugging_mvcc_watcher_total'),
      gauge('slow', 'etcd_debugging_mvcc_slow_watcher_total'),
    ],
  },
  {
    id: 'traffic', title: 'Client bytes per second', format: format.size,
    series: [
      perSecond('in', 'etcd_network_client_grpc_received_bytes_total'),
      perSecond('out', 'etcd_network_client_grpc_sent_bytes_total'),
    ],
  },
  {
    id: 'memory', title: 'Memory', format: format.size,
    series: [gauge('resident', 'process_resident_memory_bytes')],
  },
  {
    id: 'processor', title: 'CPU', format: format.percent,
    series: [perSecond('of one core', 'process_cpu_seconds_total')],
  },
  {
    id: 'peers', title: 'Peer round-trip time', format: format.took,
    series: spread('etcd_network_peer_round_trip_time_seconds'),
    needs: 'etcd_network_peer_round_trip_time_seconds_bucket',
  },
];

// The values of all charts: {id: [value of each series]}.
export function measure(before, now) {
  return Object.fromEntries(CHARTS.map(
      ({id, series}) => [id, series.map(({value}) => value(before, now))]));
}
