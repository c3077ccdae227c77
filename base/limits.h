#pragma once

#include <cstddef>
#include <cstdint>

// All limits of the system, in one place. Where etcd has a limit, Strata uses
// the same default. Comments name the flag that changes a limit.
namespace strata::limits {

// A client's request, without gRPC's own 512 KiB. --max-request-bytes
inline constexpr uint64_t kMaxRequestBytes = 1536 * 1024;
inline constexpr uint64_t kGrpcOverheadBytes = 512 * 1024;
// Operations in one transaction; nested ones share the remainder. --max-txn-ops
inline constexpr uint64_t kMaxTxnOps = 128;

// Unary calls in progress per poller of the gRPC server. Beyond this it stops
// reading, which applies backpressure to the clients.
inline constexpr uint64_t kMaxCallsPerPoller = 16384;
// The output queued on one stream before its handler has to wait. A backup or a
// list may queue more while memory is plentiful.
inline constexpr uint64_t kStreamQueueBytes = 64 << 10;
inline constexpr uint64_t kStreamQueueMessages = 64;
// Watchers of one member.
inline constexpr uint64_t kMaxWatchers = 10'000'000;
// Events buffered for all watchers together. A watcher that falls further
// behind reads from the store.
inline constexpr uint64_t kWatchWindowEvents = 65536;
inline constexpr uint64_t kWatchWindowBytes = 16 << 20;
// Events queued for one watcher, plus the rest of the last revision. It may
// queue more while all watchers together hold little.
inline constexpr uint64_t kWatchPendingEvents = 256;
// Lagging watchers of one stream that are served in one step.
inline constexpr uint64_t kWatchersPerStep = 512;
// A response with events is closed at the first revision boundary after this
// size. This bounds the memory for a client that has stopped reading.
inline constexpr uint64_t kWatchResponseBytes = 64 << 10;
// Queued responses to the requests of one watch stream; beyond this, the stream
// is not read.
inline constexpr uint64_t kWatchControls = 128;
// Proposals waiting for the log; one more is "too many requests".
inline constexpr uint64_t kMaxPendingProposals = 5000;
inline constexpr uint64_t kMaxPendingProposalBytes = 256 << 20;
// One write and fdatasync of the log; a batch is closed when it reaches either.
inline constexpr uint64_t kMaxLogBatchBytes = 4 << 20;
inline constexpr uint64_t kMaxLogBatchEntries = 4096;

// A log segment, as etcd cuts it.
inline constexpr uint64_t kLogSegmentBytes = 64 * 1000 * 1000;
// A log record: an entry can hold one request.
inline constexpr uint64_t kMaxLogRecordBytes = 64 << 20;

// The memtable is frozen at either, or after 100 ms
// (--backend-batch-limit, --backend-batch-interval).
inline constexpr uint64_t kMemtableChanges = 10000;
inline constexpr uint64_t kMemtableBytes = 16 << 20;
// With this many bytes not yet in the backend, requests are refused before they
// are proposed.
inline constexpr uint64_t kMemtableBytesMax = 256 << 20;
// The names that programs which embed the store may use.
inline constexpr uint64_t kTailChanges = kMemtableChanges;
inline constexpr uint64_t kTailBytes = kMemtableBytes;
inline constexpr uint64_t kTailBytesMax = kMemtableBytesMax;

// Seconds a lease lasts at least, with etcd's default election timeout of 1 s,
// and at most: 285 years.
inline constexpr int64_t kMinLeaseTtlSeconds = 2;
inline constexpr int64_t kMaxLeaseTtlSeconds = 9'000'000'000;

// Revocations of expired leases in flight.
inline constexpr int kMaxPendingRevokes = 1000;

// Keys that a range examines before it briefly releases the index.
inline constexpr uint64_t kRangeChunkKeys = 1000;
// Revisions that a compaction has in memory at a time, at least: see
// engine/background/compactor.h.
inline constexpr uint64_t kCompactionStage = 256 << 10;

// Applied entries between raft snapshots. --snapshot-count
inline constexpr uint64_t kSnapshotCount = 10000;
// Entries kept in the log behind a snapshot for slow followers.
inline constexpr uint64_t kSnapshotCatchUpEntries = 5000;
// Log files and snapshots kept. --max-wals, --max-snapshots
inline constexpr uint64_t kMaxWals = 5;
inline constexpr uint64_t kMaxSnapshots = 5;

// The size of one append to a peer, and the unacknowledged appends in flight.
inline constexpr uint64_t kMaxAppendBytes = 1 << 20;
inline constexpr uint64_t kMaxInflightAppends = 512;
inline constexpr uint64_t kMaxInflightAppendBytes = 64 << 20;
// A leader's entries that are not yet committed; one more is refused.
inline constexpr uint64_t kMaxUncommittedBytes = 256 << 20;
// Committed entries handed out and not yet applied.
inline constexpr uint64_t kMaxApplyingBytes = 16 << 20;
// Durable entries that raft keeps in memory for followers that keep up.
inline constexpr uint64_t kRaftCacheBytes = 16 << 20;
// Linearizable reads that wait for a round of heartbeats, and such rounds.
inline constexpr uint64_t kMaxPendingReads = 65536;
inline constexpr uint64_t kMaxReadRounds = 8;

// --- `stratad grpc-proxy` ---

// Watch responses buffered for clients that have not read them yet, per range
// and in total. A client that falls further behind gets its own upstream
// watcher.
inline constexpr uint64_t kProxyKeptBatches = 64;
inline constexpr uint64_t kProxyKeptBytes = 1 << 20;
inline constexpr uint64_t kProxyKeptBytesOfAll = 256 << 20;
// Cached responses to serializable reads.
inline constexpr uint64_t kProxyCacheAnswers = 2048;
inline constexpr uint64_t kProxyCacheBytes = 64 << 20;
inline constexpr uint64_t kProxyCacheAnswerBytes = 1 << 20;
// Tokens whose user the proxy remembers.
inline constexpr uint64_t kProxyTokens = 65536;
// Requests of one client's stream that wait for a member; beyond this, the
// stream is not read.
inline constexpr uint64_t kProxyPendingRequests = 128;

static_assert(kMaxRequestBytes < kMaxLogBatchBytes);
static_assert(kMaxAppendBytes <= kMaxInflightAppendBytes);
static_assert(kMaxInflightAppendBytes <= kMaxUncommittedBytes);
static_assert(kMaxLogBatchBytes < kLogSegmentBytes);
static_assert(kMemtableBytes < kMemtableBytesMax);
static_assert(kSnapshotCatchUpEntries <= kSnapshotCount);
// A group's buffer must hold a whole watch response of a member.
static_assert(kWatchResponseBytes <= kProxyKeptBytes);
static_assert(kProxyKeptBytes < kProxyKeptBytesOfAll);
static_assert(kProxyCacheAnswerBytes < kProxyCacheBytes);

}  // namespace strata::limits
