// The methods of Attempt that describe it to a store, or to a TurnQueue.
#include <string>
#include <utility>
#include <vector>

#include "engine/store/own_compares.h"
#include "library/db/txn/attempt.h"

namespace strata::api {
namespace {

KeyBounds IntervalUnder(const std::string& prefix, const KeyBounds& keys) {
  KeyBounds stored = KeyBounds::OfPrefix(prefix);
  stored.begin = prefix + keys.begin;
  if (!keys.end.empty()) stored.end = prefix + keys.end;
  return stored;
}

Compare HasRevision(std::string_view key, Revision mod_revision) {
  return {.range = {.key = key},
          .target = CompareTarget::kMod,
          .number = mod_revision.value()};
}

}  // namespace

std::vector<Compare> Attempt::Requirements() const {
  std::vector<Compare> compares;
  for (const Requirement& required : required_) {
    Compare& compare = compares.emplace_back(required.compare);
    compare.range = {required.key, required.end};
    compare.value = required.value;
  }
  return compares;
}

const std::vector<KeyBounds>& Attempt::ListReadRanges() {
  for (const KeyBounds& passed : passed_) read_ranges_.Add(passed);
  if (!read_ranges_.empty()) listed_ranges_ = read_ranges_.List();
  return listed_ranges_;
}

void Attempt::AddOwnCompares(std::vector<Compare>* compares) const {
  for (const auto& [key, seen] : noted_keys_) {
    compares->push_back(HasRevision(key, seen));
  }
  for (const LockSpans::Span& span : cleared_) {
    compares->push_back(KeepsItsKind(span));
  }
  for (const auto& [keys, count] : noted_ranges_) {
    compares->push_back(engine::HasNoPutAfter(keys.range(), revision_));
    if (count == 0) continue;
    compares->push_back(
        engine::AtLeast(engine::kKeyCountTarget, keys.range(), count));
  }
}

// A write may not put a key that it also deletes, so ranges are split.
template <typename Visit>
void Attempt::ForEachWrite(const Visit& visit) {
  deleted_pieces_.clear();
  for (KeyBounds rest : deleted_ranges_.List()) {
    for (auto [own, end] = EntriesIn(puts_, rest); own != end; ++own) {
      if (rest.begin < own->first)
        deleted_pieces_.push_back({rest.begin, std::string(own->first)});
      rest.begin = KeyAfter(own->first);
    }
    if (!rest.empty()) deleted_pieces_.push_back(std::move(rest));
  }
  for (const KeyBounds& keys : deleted_pieces_) {
    visit(engine::PlainOp::Delete(keys.range()));
  }
  for (const std::string_view key : deleted_keys_) {
    visit(engine::PlainOp::Delete({.key = key}));
  }
  for (const auto& [key, write] : puts_) {
    visit(engine::PlainOp{.key = key,
                          .value = write.value,
                          .lease = write.lease,
                          .ignore_lease = write.ignore_lease,
                          .ttl = write.ttl});
  }
}

TxnRequest Attempt::Request() {
  TxnRequest txn;
  txn.compare = Requirements();
  RemoveRepeatedReads();
  for (const auto& [key, seen] : read_keys_) {
    txn.compare.push_back(HasRevision(key, seen));
  }
  for (const KeyBounds& keys : ListReadRanges()) {
    txn.compare.push_back(engine::HasNoPutAfter(keys.range(), revision_));
  }
  AddOwnCompares(&txn.compare);
  ForEachWrite(
      [&](const engine::PlainOp& op) { txn.success.push_back(op.request()); });
  return txn;
}

StatusOr<std::optional<WriteResult>> Attempt::CommitLocally(
    LocalStore::Commit commit) {
  LocalAccess::StoredKeys stored(*local_);
  std::vector<engine::ReadSet::Key> prefixed;
  if (stored.adds_prefix()) {
    prefixed = read_keys_;
    for (auto& read : prefixed) read.key = stored(read.key);
  }
  std::vector<KeyRange> ranges;
  for (const KeyBounds& each : ListReadRanges()) {
    ranges.push_back(stored(each.range()));
  }
  std::vector<Compare> compares = Requirements();
  AddOwnCompares(&compares);
  for (Compare& compare : compares) compare.range = stored(compare.range);

  constexpr size_t kUsualOpBytes = 64;
  std::string ops;
  ops.reserve(kUsualOpBytes * write_count());
  ForEachWrite([&](engine::PlainOp op) {
    const KeyRange range = stored(op.range());
    op.key = range.key;
    if (op.deletes) op.value = range.end;
    engine::AppendOp(&ops, op);
  });
  commit.required = std::span(compares).first(required_.size());
  commit.reads = {revision_, stored.adds_prefix() ? prefixed : read_keys_,
                  ranges, std::span(compares).subspan(required_.size())};
  commit.count_range = [this](size_t index) -> StatusOr<int64_t> {
    ASSIGN_OR_RETURN(
        const RangeResult counted,
        Read({.range = listed_ranges_[index].range(), .count_only = true}));
    return counted.count;
  };
  commit.ops = ops;
  commit.writes = write_count();
  commit.previewed_by = preview_.writer;
  StatusOr<std::optional<WriteResult>> written = local_->TryCommit(commit);
  if (commit.preview != nullptr && stored.adds_prefix()) {
    for (size_t i = 0; Record& record : commit.preview->records) {
      KeyValue kv = *record;
      kv.key = read_keys_[i++].key;
      record = Record::Copy(kv);
    }
  }
  return written;
}

Footprint Attempt::FootprintUnder(const std::string& prefix) {
  Footprint keys{.revision = revision_};
  const auto one = [&](std::string_view key) {
    return KeyBounds::OfKey(std::string(prefix).append(key));
  };
  KeyIntervals ranges;
  for (const KeyBounds& range : ListReadRanges()) ranges.Add(range);
  for (const auto& [range, count] : noted_ranges_) ranges.Add(range);
  RemoveRepeatedReads();
  const auto add_read = [&](std::string_view key) {
    if (!ranges.Contains(key)) keys.reads.push_back(one(key));
  };
  for (const auto& [key, seen] : read_keys_) add_read(key);
  for (const auto& [key, seen] : noted_keys_) add_read(key);
  for (const KeyBounds& range : ranges.List()) {
    keys.reads.push_back(IntervalUnder(prefix, range));
  }
  for (const auto& [key, write] : puts_) keys.writes.push_back(one(key));
  for (const std::string_view key : deleted_keys_)
    keys.writes.push_back(one(key));
  for (const KeyBounds& range : deleted_ranges_.List()) {
    keys.writes.push_back(IntervalUnder(prefix, range));
  }
  return keys;
}

}  // namespace strata::api
