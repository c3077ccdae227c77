#include "library/embedded/store_quota.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/posix/stderr_logger.h"
#include "engine/history/state/kept_state.h"
#include "engine/read/keyspace.h"
#include "engine/store/pinned_reader.h"
#include "node/limits/tenants/history_sample.h"
#include "node/limits/tenants/usage.h"
#include "node/quota_room.h"

namespace strata::embed {
namespace {

// The default quota takes this fraction of the free space.
constexpr uint64_t kFreeSpaceShare = 4;
// A store is measured again when it has changed by this fraction.
constexpr uint64_t kRemeasureShare = 16;
constexpr int64_t kHistorySpans = 64;
constexpr int64_t kMeasuredPageKeys = 16;
constexpr uint64_t kMeasuredKeysMax = 20'000;
constexpr uint64_t kMeasuredBytesMax = 64 << 20;

constexpr char kSetRetention[] =
    "set keep_age, keep_revisions or keep_bytes for automatic compaction, or "
    "compact";

uint64_t UsedBytes(const engine::Store& store) {
  return node::QuotaRoom::Used(store, store.memtable_bytes());
}

int64_t ChooseQuota(const DbOptions& options, const engine::Store& store,
                    const std::string& directory) {
  if (options.quota_bytes != DbOptions::kDefaultQuota) {
    return node::QuotaRoom(options.quota_bytes, &store).bytes();
  }
  const StatusOr<uint64_t> free = options.env->FreeBytes(directory);
  if (!free.ok()) return node::kDefaultQuotaBytes;
  return std::max(
      node::kDefaultQuotaBytes,
      static_cast<int64_t>(UsedBytes(store) + *free / kFreeSpaceShare));
}

uint64_t SampleHistoryBytes(const engine::Store& store) {
  node::HistorySample sample(&store, kHistorySpans);
  for (StatusOr<bool> done = false; done.ok() && !*done;) done = sample.Step();
  const node::HistorySample::Size size = sample.SizeOf("");
  const int64_t saved_by_purges =
      engine::KeptState(*store.Pin()->keyspace()).progress().UsageOf(0).bytes;
  return static_cast<uint64_t>(saved_by_purges + size.bytes +
                               size.rows * node::kRowOverheadBytes);
}

struct FirstRecords {
  uint64_t keys = 0;
  uint64_t bytes = 0;
  bool are_all = false;
};

FirstRecords MeasureFirstRecords(const engine::Store& store) {
  constexpr std::string_view kOpenEnd("\0", 1);
  FirstRecords first;
  std::string from(kOpenEnd);
  while (!first.are_all && first.keys < kMeasuredKeysMax &&
         first.bytes < kMeasuredBytesMax) {
    const StatusOr<RangeResult> page = store.Range({.range = {from, kOpenEnd},
                                                    .limit = kMeasuredPageKeys,
                                                    .uncounted = true});
    if (!page.ok()) break;
    for (const KeyValue& kv : *page) {
      ++first.keys;
      first.bytes += kv.key.size() + kv.value.size() + node::kRowOverheadBytes;
      from.assign(kv.key).push_back('\0');
    }
    first.are_all = std::ssize(page->kvs) < kMeasuredPageKeys;
  }
  return first;
}

bool AreNear(uint64_t a, uint64_t b) {
  return std::max(a, b) - std::min(a, b) <= a / kRemeasureShare;
}

std::string HistoryRemedy(const AutoCompactionOptions& keep) {
  if (!HasRetention(keep)) {
    return Format("Nothing discards the history: {}", kSetRetention);
  }
  if (keep.keep_bytes > 0) {
    return "The history is being discarded: try again, or lower keep_bytes";
  }
  std::string options = keep.keep_age > Duration::zero() ? "keep_age" : "";
  if (keep.keep_revisions > 0) {
    options += options.empty() ? "keep_revisions" : " and keep_revisions";
  }
  return Format(
      "The retention still needs that history: lower {}, or set keep_bytes",
      options);
}

}  // namespace

bool HasRetention(const AutoCompactionOptions& keep) {
  return keep.keep_age > Duration::zero() || keep.keep_revisions > 0 ||
         keep.keep_bytes > 0;
}

bool IsCompactionHeld(const engine::Store& store) {
  const auto reader = store.Pin();
  return !reader->keyspace()->pins.MayCompact(reader->compacted());
}

StoreQuota::StoreQuota(const DbOptions* options, const engine::Store* store,
                       std::string directory)
    : options_(options),
      store_(store),
      directory_(std::move(directory)),
      bytes_(ChooseQuota(*options, *store, directory_)) {
  if (bytes_ > 0 && !HasRetention(options->auto_compaction)) {
    warn_below_ = static_cast<uint64_t>(bytes_) / 2;
  }
}

StoreQuota::Usage StoreQuota::Measure() {
  Usage usage = {.used_bytes = UsedBytes(*store_),
                 .keys = store_->stats().keys,
                 .compacted = store_->compact_revision(),
                 .held = IsCompactionHeld(*store_)};
  {
    const MutexLock lock(&mutex_);
    if (last_ && last_->compacted == usage.compacted &&
        last_->held == usage.held && AreNear(last_->keys, usage.keys) &&
        AreNear(last_->used_bytes, usage.used_bytes)) {
      return *last_;
    }
  }
  usage.history_bytes = std::min(SampleHistoryBytes(*store_), usage.used_bytes);
  // The rest includes the unused parts of pages, and what a view holds. Where
  // those could outweigh the data, the first records are the better estimate.
  usage.data_bytes = usage.used_bytes - usage.history_bytes;
  const FirstRecords first = MeasureFirstRecords(*store_);
  if (first.are_all) {
    usage.data_bytes = std::min(first.bytes, usage.used_bytes);
  } else if (first.keys > 0 &&
             (usage.held || usage.history_bytes > usage.data_bytes)) {
    usage.data_bytes =
        std::min(usage.data_bytes, first.bytes / first.keys * usage.keys);
  }
  // No page is that empty, so the sample has missed a few large values.
  const bool missed = 4 * (usage.data_bytes + usage.history_bytes) + (1 << 20) <
                      usage.used_bytes;
  if (usage.held || missed) {
    usage.history_bytes = usage.used_bytes - usage.data_bytes;
  }
  const MutexLock lock(&mutex_);
  return last_.emplace(usage);
}

void StoreQuota::WarnOfHistory() {
  if (warn_below_.exchange(0) == 0) return;  // another thread is measuring
  const Usage usage = Measure();
  if (usage.history_bytes <= usage.data_bytes) {
    const auto quota = static_cast<uint64_t>(bytes_);
    warn_below_ =
        quota - std::min(quota, UsedBytes(*store_) + quota / kRemeasureShare);
    return;
  }
  // Python shows a warning with the field "advice" even if it shows no others.
  OrStderr(options_->logger)
      ->Warn(
          "the store has passed half of its quota, and is mostly history; "
          "writes will fail when it is full",
          {{"path", directory_},
           {"data-bytes", usage.data_bytes},
           {"history-bytes", usage.history_bytes},
           {"quota-bytes", bytes_},
           {"advice", kSetRetention}});
}

std::string StoreQuota::Explain(const Usage& usage) {
  std::string text =
      Format("about {} bytes of current data and {} bytes of history",
             usage.data_bytes, usage.history_bytes);
  if (store_->Sizes().saved_bytes > 0) text += ", counted before compression";
  if (usage.history_bytes <= usage.data_bytes / 2) {
    text += ". Delete keys and compact";
    if (usage.held) text += ", with no iterator or view open";
  } else if (usage.held) {
    text +=
        ". An open iterator, view or transaction holds history that is "
        "compacted: close it";
  } else {
    text += ". " + HistoryRemedy(options_->auto_compaction);
  }
  return text;
}

std::string StoreQuota::ExplainFull(uint64_t quota_bytes, uint64_t cost) {
  const std::string quota = Format("DbOptions::quota_bytes is {}", quota_bytes);
  if (cost >= quota_bytes) {
    return Format(
        "{}, and this write alone counts as {} bytes; raise the quota, or "
        "write less",
        quota, cost);
  }
  return Format(
      "{}, and a write of {} bytes does not fit beside {}; or raise the quota",
      quota, cost, Explain(Measure()));
}

std::string StoreQuota::ExplainFullDisk() {
  return Format("the store has {}", Explain(Measure()));
}

}  // namespace strata::embed
