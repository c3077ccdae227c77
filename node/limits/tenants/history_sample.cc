#include "node/limits/tenants/history_sample.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/key_value.h"
#include "node/limits/tenants/prefix_scan.h"
#include "node/limits/tenants/usage.h"

namespace strata::node {
namespace {

constexpr int64_t kSampledRevisions = 8;  // of each span
constexpr size_t kSampledChanges = 1 << 17;
// Beyond that many in one revision, only one change in this many is even read.
constexpr uint32_t kSparseStride = 251;
constexpr size_t kSampleStepWork = 1000;  // in changes, or 4 KiB
constexpr size_t kMaxSampledFolders = 20'000;
constexpr size_t kMaxSampledKeyBytes = 128;

uint32_t StrideAt(engine::ChangeId id) {
  return id.sub < kSampledChanges ? 1 : kSparseStride;
}

double SpaceOf(const HistorySample::Size& size) {
  return size.bytes + size.rows * kRowOverheadBytes;
}

}  // namespace

HistorySample::HistorySample(const engine::Store* store, int64_t spans)
    : store_(store),
      compacted_(std::max(store->compact_revision(), Revision(0))),
      newest_(store->revision()),
      next_(compacted_ + 1) {
  const int64_t revisions = std::max<int64_t>(newest_ - compacted_, 1);
  span_ = std::max(kSampledRevisions, (revisions + spans - 1) / spans);
  max_changes_ = kSampledChanges / static_cast<size_t>(revisions / span_ + 1);
}

StatusOr<bool> HistorySample::Step() {
  for (size_t work = 0; work < kSampleStepWork && next_ <= newest_;) {
    const Revision end = std::min(next_ + span_, newest_ + 1);
    const StatusOr<size_t> read = ReadSpan(next_, end);
    // What has been compacted in the meantime is no history any more.
    if (read.status().reason() != Reason::kCompacted)
      RETURN_IF_ERROR(read.status());
    work += 1 + (read.ok() ? *read : 0);
    next_ = end;
  }
  return next_ > newest_;
}

// A limit in bytes would end the sample after large rows, and overrate them.
StatusOr<size_t> HistorySample::ReadSpan(Revision from, Revision end) {
  const Revision sampled = std::min(from + kSampledRevisions, end);
  const auto wanted = [](const engine::Change& change) {
    return change.id.sub % StrideAt(change.id) == 0;
  };
  ASSIGN_OR_RETURN(const engine::ChangeList list,
                   store_->ReadChanges({.from = from,
                                        .end = sampled,
                                        .max_changes = UINT64_MAX,
                                        .max_bytes = UINT64_MAX,
                                        .wanted = wanted}));
  const size_t count = list.changes.size();
  const size_t stride =
      std::max<size_t>(1, (count + max_changes_ - 1) / max_changes_);
  const double weight = static_cast<double>(stride) *
                        static_cast<double>(end - from) /
                        static_cast<double>(sampled - from);
  estimated_ = estimated_ || weight > 1;
  size_t work = count;
  for (size_t i = 0; i < count; i += stride) {
    const engine::Change& change = list.changes[i];
    RETURN_IF_ERROR(Visit(change, weight * StrideAt(change.id)));
    work += change.kv.size() >> 12;
  }
  return work;
}

Status HistorySample::Visit(const engine::Change& change, double weight) {
  ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(change.kv));
  const Revision revision = change.id.main;
  const auto last = store_->KeyChanges(kv.key, newest_, 1);
  if (change.tombstone || (!last.empty() && last.front().revision > revision)) {
    Add(kv.key, kv.key.size() + kv.value.size(), weight);
  }
  // The value that the compaction has kept is in no span, so it counts with the
  // change that replaced it.
  if (compacted_ == Revision(0) || kv.version == 1) return Status::Ok();
  const auto before = store_->KeyChanges(kv.key, revision - 1, 1);
  if (before.empty() || before.front().revision > compacted_)
    return Status::Ok();
  ASSIGN_OR_RETURN(const std::optional<std::string> row,
                   store_->ReadBefore(kv.key, revision, /*held=*/false));
  if (!row) return Status::Ok();
  ASSIGN_OR_RETURN(const KeyValue old, engine::DecodeKeyValue(*row));
  Add(kv.key, kv.key.size() + old.value.size(), weight);
  return Status::Ok();
}

void HistorySample::Add(std::string_view key, size_t bytes, double weight) {
  const auto add = [&](std::string_view prefix) {
    auto found = sizes_.find(prefix);
    if (found == sizes_.end()) found = sizes_.emplace(prefix, Size()).first;
    found->second.rows += weight;
    found->second.bytes += weight * static_cast<double>(bytes);
  };
  add("");
  std::string_view folder = NextFolder(key, "");
  if (folder.empty()) add(key.substr(0, kMaxSampledKeyBytes));
  for (size_t depth = 0; depth < kMaxPrefixDepth && !folder.empty(); ++depth) {
    add(folder);
    folder = NextFolder(key, folder);
  }
  if (sizes_.size() > kMaxSampledFolders) ForgetSmallest();
}

void HistorySample::ForgetSmallest() {
  std::vector<double> spaces;
  spaces.reserve(sizes_.size());
  for (const auto& [prefix, size] : sizes_) spaces.push_back(SpaceOf(size));
  const auto middle = spaces.begin() + std::ssize(spaces) / 2;
  std::ranges::nth_element(spaces, middle);
  std::erase_if(sizes_, [&](const auto& each) {
    return SpaceOf(each.second) <= *middle;
  });
  estimated_ = true;
}

HistorySample::Size HistorySample::SizeOf(std::string_view prefix) const {
  const auto found = sizes_.find(prefix);
  return found == sizes_.end() ? Size() : found->second;
}

std::vector<std::string> HistorySample::Largest(size_t max) const {
  const double all = SpaceOf(SizeOf(""));
  std::vector<std::pair<double, std::string_view>> ranked;
  for (auto at = sizes_.begin(); at != sizes_.end();) {
    const auto& [prefix, size] = *at++;
    const bool is_all_below = at != sizes_.end() &&
                              at->first.starts_with(prefix) &&
                              at->second.rows == size.rows;
    const bool is_listed =
        prefix.ends_with('/') ? !is_all_below : SpaceOf(size) >= all / 10;
    if (is_listed && !prefix.empty())
      ranked.emplace_back(-SpaceOf(size), prefix);
  }
  std::ranges::sort(ranked);
  std::vector<std::string> largest;
  for (size_t i = 0; i < std::min(max, ranked.size()); ++i) {
    largest.emplace_back(ranked[i].second);
  }
  return largest;
}

}  // namespace strata::node
