#include "db/attempt.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "db/reads.h"

namespace strata::api {
namespace {

Status MissingKey() {
  return InvalidArgumentError("a key must not be empty")
      .WithReason(Reason::kEmptyKey);
}

// REQUIRES: the key is not empty.
KeyBounds IntervalOf(const KeyRange& range) {
  if (range.single()) return {std::string(range.key), KeyAfter(range.key)};
  return {std::string(range.key),
          range.open_ended() ? std::string() : std::string(range.end)};
}

KeyBounds IntervalUnder(const std::string& prefix, const KeyBounds& keys) {
  KeyBounds stored = KeyBounds::Of(IteratorOptions{.prefix = prefix});
  stored.begin = prefix + keys.begin;
  if (!keys.end.empty()) stored.end = prefix + keys.end;
  return stored;
}

// Returns the entries of a map whose keys are in `bounds`, as two iterators.
template <typename Map>
auto EntriesIn(Map& map, const KeyBounds& bounds) {
  return std::pair(
      map.lower_bound(bounds.begin),
      bounds.end.empty() ? map.end() : map.lower_bound(bounds.end));
}

}  // namespace

StatusOr<RangeResult> Attempt::Read(RangeRequest request) {
  if (hold_ && !view_.has_value()) {
    ASSIGN_OR_RETURN(view_, db_->NewView());
    revision_ = view_->revision();
  }
  request.revision = revision_;
  StatusOr<RangeResult> result =
      view_.has_value() ? view_->Range(request) : db_->Range(request);
  if (result.ok() && revision_ == Revision()) revision_ = result->revision;
  if (result.status().reason() == Reason::kCompacted) outdated_ = true;
  return result;
}

bool Attempt::Overwritten(std::string_view key) const {
  return writes_.contains(key) ||
         std::ranges::any_of(deleted_, [key](const KeyBounds& range) {
           return range.Contains(key);
         });
}

StatusOr<std::optional<Record>> Attempt::Get(std::string_view key) {
  if (const auto own = writes_.find(key); own != writes_.end()) {
    return own->second.record;
  }
  if (Overwritten(key)) return std::optional<Record>();
  ASSIGN_OR_RETURN(RangeResult result, Read({.range = {.key = key}}));
  ASSIGN_OR_RETURN(std::optional<Record> record,
                   FirstRecord(std::move(result)));
  read_keys_.emplace(key, record ? (*record)->mod_revision : Revision());
  return record;
}

StatusOr<Attempt::Records> Attempt::ReadStored(KeyBounds bounds, int64_t limit,
                                               bool reverse) {
  Records found;
  do {
    ASSIGN_OR_RETURN(
        const RangeResult page,
        Read({.range = bounds.range(),
              .limit = limit,
              .sort_order = reverse ? SortOrder::kDescend : SortOrder::kNone,
              .uncounted = true}));
    ASSIGN_OR_RETURN(const std::vector<Record> records, Decode(page));
    for (const Record& record : records) {
      if (!Overwritten(record->key)) found.emplace(record->key, record);
    }
    if (!page.more || records.empty()) break;
    if (reverse) {
      bounds.end = records.back()->key;
    } else {
      bounds.begin = KeyAfter(records.back()->key);
    }
  } while (!bounds.empty() && (limit == 0 || std::ssize(found) < limit));
  return found;
}

StatusOr<std::vector<Record>> Attempt::Range(const TransactionRange& request) {
  if (request.range.key.empty()) return MissingKey();
  if (request.limit < 0) {
    return InvalidArgumentError("the limit of a range must not be negative");
  }
  KeyBounds bounds = IntervalOf(request.range);
  std::vector<Record> records;
  if (bounds.empty()) return records;
  ASSIGN_OR_RETURN(Records found,
                   ReadStored(bounds, request.limit, request.reverse));
  for (auto [own, end] = EntriesIn(writes_, bounds); own != end; ++own) {
    if (own->second.record) found.emplace(own->first, *own->second.record);
  }
  for (const auto& entry : found) records.push_back(entry.second);
  if (request.reverse) std::ranges::reverse(records);
  if (request.limit > 0 && std::ssize(records) >= request.limit) {
    records.erase(records.begin() + request.limit, records.end());
    if (request.reverse) {
      bounds.begin = records.back()->key;
    } else {
      bounds.end = KeyAfter(records.back()->key);
    }
  }
  for (const Record& record : records) {
    if (writes_.contains(record->key)) continue;
    read_keys_.emplace(record->key, record->mod_revision);
  }
  read_ranges_.push_back(std::move(bounds));
  return records;
}

Status Attempt::Put(const PutRequest& request) {
  if (request.prev_kv || request.ignore_value) {
    return InvalidArgumentError(
        "a put in a transaction cannot return or keep the previous value; read "
        "the key instead");
  }
  if (request.ignore_lease && request.lease != LeaseId()) {
    return InvalidArgumentError("a put cannot both set and keep a lease");
  }
  KeyValue kv{
      .key = request.key, .value = request.value, .lease = request.lease};
  Write write{.ttl = request.ttl, .ignore_lease = request.ignore_lease};
  if (request.ignore_lease && Overwritten(request.key)) {
    // It keeps what this attempt has given the key, not what the store has.
    const Write& earlier = writes_[std::string(request.key)];
    if (earlier.record) kv.lease = (*earlier.record)->lease;
    if (!write.ttl) write.ttl = earlier.ttl;
    write.ignore_lease = earlier.ignore_lease;
  }
  write.record = Record::Copy(kv);
  writes_.insert_or_assign(std::string(request.key), std::move(write));
  return Status::Ok();
}

Status Attempt::Delete(const KeyRange& range) {
  if (range.key.empty()) return MissingKey();
  if (range.single()) {
    writes_.insert_or_assign(std::string(range.key), Write());
    return Status::Ok();
  }
  KeyBounds bounds = IntervalOf(range);
  if (bounds.empty()) return Status::Ok();
  const auto [first, last] = EntriesIn(writes_, bounds);
  writes_.erase(first, last);
  deleted_.push_back(std::move(bounds));
  return Status::Ok();
}

void Attempt::Require(const Compare& condition) {
  required_.push_back({condition, std::string(condition.range.key),
                       std::string(condition.range.end),
                       std::string(condition.value)});
}

std::vector<Compare> Attempt::Requirements() const {
  std::vector<Compare> compares;
  for (const Requirement& required : required_) {
    Compare& compare = compares.emplace_back(required.compare);
    compare.range = {required.key, required.end};
    compare.value = required.value;
  }
  return compares;
}

// A Txn may not put a key that it also deletes.
void Attempt::SplitDeletedRanges() {
  std::vector<KeyBounds> pieces;
  for (KeyBounds rest : deleted_) {
    for (auto [own, end] = EntriesIn(writes_, rest); own != end; ++own) {
      if (rest.begin < own->first) pieces.push_back({rest.begin, own->first});
      rest.begin = KeyAfter(own->first);
    }
    if (!rest.empty()) pieces.push_back(std::move(rest));
  }
  deleted_ = std::move(pieces);
}

TxnRequest Attempt::Request() {
  TxnRequest txn;
  txn.compare = Requirements();
  for (const auto& [key, seen] : read_keys_) {
    txn.compare.push_back({.range = {.key = key},
                           .target = CompareTarget::kMod,
                           .number = seen.value()});
  }
  for (const KeyBounds& range : read_ranges_) {
    txn.compare.push_back({.range = range.range(),
                           .result = CompareResult::kLess,
                           .target = CompareTarget::kMod,
                           .number = revision_.value() + 1});
  }
  SplitDeletedRanges();
  for (const KeyBounds& range : deleted_) {
    txn.success.emplace_back(DeleteRangeRequest{.range = range.range()});
  }
  for (const auto& [key, write] : writes_) {
    if (!write.record) {
      txn.success.emplace_back(DeleteRangeRequest{.range = {.key = key}});
      continue;
    }
    txn.success.emplace_back(PutRequest{.key = key,
                                        .value = (*write.record)->value,
                                        .lease = (*write.record)->lease,
                                        .ignore_lease = write.ignore_lease,
                                        .ttl = write.ttl});
  }
  return txn;
}

Footprint Attempt::FootprintUnder(const std::string& prefix) const {
  const auto sorted = [&](const auto& keys,
                          const std::vector<KeyBounds>& ranges) {
    std::vector<KeyBounds> all;
    all.reserve(keys.size() + ranges.size());
    for (const auto& entry : keys) {
      const std::string key = prefix + entry.first;
      all.push_back({key, KeyAfter(key)});
    }
    for (const KeyBounds& range : ranges) {
      all.push_back(IntervalUnder(prefix, range));
    }
    std::ranges::sort(all, {}, &KeyBounds::begin);
    return all;
  };
  return {.reads = sorted(read_keys_, read_ranges_),
          .writes = sorted(writes_, deleted_),
          .revision = revision_};
}

}  // namespace strata::api
