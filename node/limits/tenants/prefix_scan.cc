#include "node/limits/tenants/prefix_scan.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/strings.h"
#include "engine/key_value.h"

namespace strata::node {
namespace {

constexpr int kPartsPerStep = 32;
constexpr size_t kMaxPrefixBytes = 512;
// Folders down to this depth get parts of their own, however small they are.
constexpr int kSeparatedDepth = 3;
// Shared among the parts by their number of keys.
constexpr double kSampleBytes = 256 << 20;
constexpr double kMinPartBytes = 128 << 10;

// Like PinnedReader::Range, but does not count as a request in the metrics.
StatusOr<RangeResult> ReadQuietly(const engine::PinnedReader& reader,
                                  const RangeRequest& request) {
  const auto scan = reader.Scan(request, std::nullopt);
  size_t work = SIZE_MAX;
  RETURN_IF_ERROR(scan->Step(&work).status());
  return scan->Take();
}

StatusOr<int64_t> CountKeys(const engine::PinnedReader& reader,
                            const KeyRange& range) {
  ASSIGN_OR_RETURN(const RangeResult result,
                   ReadQuietly(reader, {.range = range, .count_only = true}));
  return result.count;
}

// Empty if the range has no key.
StatusOr<std::string> EdgeKey(const engine::PinnedReader& reader,
                              const KeyRange& range, SortOrder order) {
  ASSIGN_OR_RETURN(const RangeResult result,
                   ReadQuietly(reader, {.range = range,
                                        .limit = 1,
                                        .sort_order = order,
                                        .keys_only = true,
                                        .uncounted = true}));
  if (result.kvs.empty()) return std::string();
  ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(result.kvs[0]));
  return std::string(kv.key.substr(0, kMaxPrefixBytes));
}

void KeepIfLarge(const PrefixSize& size, double PrefixSize::* measure,
                 size_t max, std::vector<PrefixSize>* largest) {
  // Before its equals, so that a prefix is kept if one below it is.
  const auto place = std::ranges::lower_bound(*largest, size.*measure,
                                              std::greater<>(), measure);
  if (static_cast<size_t>(place - largest->begin()) >= max) return;
  largest->insert(place, size);
  if (largest->size() > max) largest->pop_back();
}

}  // namespace

std::string_view NextFolder(std::string_view key, std::string_view parent) {
  // A '/' at the beginning of a name belongs to it.
  const size_t slash = key.find('/', parent.size() + 1);
  return key.substr(0, slash < kMaxPrefixBytes ? slash + 1 : 0);
}

StatusOr<PrefixSize> MeasurePrefix(const engine::Store& store,
                                   const std::string& prefix) {
  const std::shared_ptr<const engine::PinnedReader> reader = store.Pin();
  const std::string end = PrefixEnd(prefix);
  ASSIGN_OR_RETURN(const RangeResult sample,
                   ReadQuietly(*reader, {.range = {prefix, end}, .limit = 16}));
  PrefixSize size = {.prefix = prefix,
                     .keys = static_cast<double>(sample.count),
                     .estimated = sample.more};
  for (const std::string_view bytes : sample.kvs) {
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(bytes));
    size.bytes += static_cast<double>(kv.key.size() + kv.value.size()) *
                  size.keys / static_cast<double>(sample.size());
  }
  return size;
}

PrefixScan::PrefixScan(const engine::Store* store,
                       const PrefixScanOptions& options)
    : store_(store),
      options_(options),
      size_splits_left_(4 * options.parts),
      folder_splits_left_(options.parts),
      parts_({{std::string(1, '\0'), PrefixEnd("")}}),
      open_(1) {}

StatusOr<bool> PrefixScan::Step() {
  const std::shared_ptr<const engine::PinnedReader> reader = store_->Pin();
  for (int i = 0; i < kPartsPerStep && !parts_.empty(); ++i) {
    const Part part = std::move(parts_.back());
    parts_.pop_back();
    RETURN_IF_ERROR(Visit(*reader, part));
  }
  if (!parts_.empty()) return false;
  RETURN_IF_ERROR(Finish(*reader));
  return true;
}

Status PrefixScan::Visit(const engine::PinnedReader& reader, const Part& part) {
  const KeyRange range = {part.from, part.end};
  ASSIGN_OR_RETURN(const int64_t keys, CountKeys(reader, range));
  if (keys == 0) return Status::Ok();
  total_keys_ = std::max(total_keys_, keys);  // the first part is the store
  ASSIGN_OR_RETURN(const bool split, Split(reader, part, keys));
  if (split) return Status::Ok();
  const double max_bytes =
      std::max(kMinPartBytes, kSampleBytes * keys / total_keys_);
  ASSIGN_OR_RETURN(
      const RangeResult sample,
      ReadQuietly(reader, {.range = range,
                           .limit = options_.keys_per_part,
                           .uncounted = true,
                           .max_bytes = static_cast<uint64_t>(max_bytes)}));
  keys_read_ += sample.size();
  const double weight =
      sample.more ? std::max(1.0, static_cast<double>(keys) / sample.size())
                  : 1.0;
  for (const std::string_view bytes : sample.kvs) {
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(bytes));
    Count(kv.key, kv.key.size() + kv.value.size(), weight);
  }
  return Status::Ok();
}

// Splits at the first byte in which the part's keys differ, so that the cuts
// fall between prefixes.
StatusOr<bool> PrefixScan::Split(const engine::PinnedReader& reader,
                                 const Part& part, int64_t keys) {
  if (keys <= options_.keys_per_part) return false;
  const bool is_large = keys > total_keys_ / options_.parts;
  int64_t& left = is_large ? size_splits_left_ : folder_splits_left_;
  if (left == 0) return false;
  const KeyRange range = {part.from, part.end};
  ASSIGN_OR_RETURN(const std::string first,
                   EdgeKey(reader, range, SortOrder::kAscend));
  ASSIGN_OR_RETURN(const std::string last,
                   EdgeKey(reader, range, SortOrder::kDescend));
  if (first.empty() || first >= last) return false;
  const auto [in_first, in_last] = std::ranges::mismatch(first, last);
  std::string middle(first.begin(), in_first);
  const bool spans_folders = first.find('/', middle.size()) != first.npos ||
                             last.find('/', middle.size()) != last.npos;
  if (!is_large &&
      (!spans_folders || std::ranges::count(middle, '/') >= kSeparatedDepth)) {
    return false;
  }
  const int low =
      in_first == first.end() ? -1 : static_cast<uint8_t>(*in_first);
  const int high = static_cast<uint8_t>(*in_last);
  middle.push_back(static_cast<char>(low + (high - low + 1) / 2));
  parts_.push_back({middle, part.end});
  parts_.push_back({part.from, std::move(middle)});
  --left;
  return true;
}

void PrefixScan::Count(std::string_view key, size_t bytes, double weight) {
  while (!key.starts_with(open_.back().size.prefix)) ClosePrefix();
  while (open_.size() <= kMaxPrefixDepth) {
    const std::string_view folder = NextFolder(key, open_.back().size.prefix);
    if (folder.empty()) break;
    ++open_.back().folders;
    open_.push_back({.size = {.prefix = std::string(folder)}});
  }
  open_.back().has_key = true;
  for (OpenPrefix& each : open_) {
    each.size.keys += weight;
    each.size.bytes += weight * static_cast<double>(bytes);
    each.size.estimated = each.size.estimated || weight > 1;
  }
}

void PrefixScan::ClosePrefix() {
  const OpenPrefix& last = open_.back();
  if (last.has_key || last.folders > 1) {
    KeepIfLarge(last.size, &PrefixSize::keys, options_.max_prefixes, &by_keys_);
    KeepIfLarge(last.size, &PrefixSize::bytes, options_.max_prefixes,
                &by_bytes_);
  }
  open_.pop_back();
}

Status PrefixScan::Finish(const engine::PinnedReader& reader) {
  while (open_.size() > 1) ClosePrefix();
  result_ = by_keys_;
  result_.push_back(open_[0].size);
  for (const PrefixSize& size : by_bytes_) {
    if (std::ranges::count(by_keys_, size.prefix, &PrefixSize::prefix) == 0) {
      result_.push_back(size);
    }
  }
  std::ranges::sort(result_, {}, &PrefixSize::prefix);
  for (PrefixSize& size : result_) {
    const std::string from = std::max(size.prefix, std::string(1, '\0'));
    ASSIGN_OR_RETURN(const int64_t counted,
                     CountKeys(reader, {from, PrefixEnd(size.prefix)}));
    const auto keys = static_cast<double>(counted);
    if (keys != size.keys && size.keys > 0) {
      size.bytes *= keys / size.keys;
      size.estimated = true;
    }
    size.keys = keys;
  }
  return Status::Ok();
}

}  // namespace strata::node
