#include "library/db/txn/attempt.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/store/own_compares.h"
#include "library/db/reads.h"
#include "library/db/session_lease.h"

namespace strata::api {
namespace {

constexpr int64_t kAttemptPageKeys = 1024;

Status MissingKey() {
  return InvalidArgumentError("a key must not be empty")
      .WithReason(Reason::kEmptyKey);
}

KeyBounds IntervalUnder(const std::string& prefix, const KeyBounds& keys) {
  KeyBounds stored = KeyBounds::OfPrefix(prefix);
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

// The part of `bounds` that a read in that direction covers up to and including
// `key`, and the part that follows.
KeyBounds Through(const KeyBounds& bounds, std::string_view key, bool reverse) {
  if (reverse) return {std::string(key), bounds.end};
  return {bounds.begin, KeyAfter(key)};
}
KeyBounds Beyond(const KeyBounds& bounds, std::string_view key, bool reverse) {
  if (reverse) return {bounds.begin, std::string(key)};
  return {KeyAfter(key), bounds.end};
}

// Fails if a span has gained a key of another kind since `read`.
Compare KeepsItsKind(const LockSpans::Span& span, Revision read) {
  if (span.kind == LockSpans::Kind::kLeasedData) {
    return {.range = span.keys.range(),
            .result = CompareResult::kLess,
            .target = CompareTarget::kCreate,
            .number = read.value() + 1};
  }
  return {.range = span.keys.range(),
          .result = span.kind == LockSpans::Kind::kPlainData
                        ? CompareResult::kEqual
                        : CompareResult::kNotEqual,
          .target = CompareTarget::kLease};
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
  return puts_.contains(key) || deleted_keys_.contains(key) ||
         deleted_ranges_.Contains(key);
}

StatusOr<std::optional<Record>> Attempt::Get(std::string_view key) {
  if (const auto own = puts_.find(key); own != puts_.end()) {
    return std::optional(own->second.record);
  }
  if (Overwritten(key)) return std::optional<Record>();
  ASSIGN_OR_RETURN(RangeResult result, Read({.range = {.key = key}}));
  ASSIGN_OR_RETURN(std::optional<Record> record,
                   FirstRecord(std::move(result)));
  read_keys_.emplace(key, record ? (*record)->mod_revision : Revision());
  return record;
}

StatusOr<std::vector<Record>> Attempt::ReadStored(KeyBounds bounds,
                                                  int64_t limit, bool reverse) {
  std::vector<Record> found;
  for (int64_t page_keys = limit; limit == 0 || std::ssize(found) < limit;) {
    bounds = hidden_.Trim(std::move(bounds));
    if (bounds.empty()) break;
    ASSIGN_OR_RETURN(
        const RangeResult page,
        Read({.range = bounds.range(),
              .limit = page_keys,
              .sort_order = reverse ? SortOrder::kDescend : SortOrder::kNone,
              .uncounted = true}));
    ASSIGN_OR_RETURN(const std::vector<Record> records, Decode(page));
    for (const Record& record : records) {
      if (Overwritten(record->key)) {
        hidden_.Add(Through(bounds, record->key, reverse));
      } else {
        found.push_back(record);
      }
      bounds = Beyond(bounds, record->key, reverse);
    }
    if (!page.more || records.empty()) break;
    if (page_keys < kAttemptPageKeys) page_keys *= 2;
  }
  return found;
}

std::vector<Record> Attempt::OwnPuts(const KeyBounds& bounds, int64_t limit,
                                     bool reverse) const {
  std::vector<Record> records;
  auto [first, last] = EntriesIn(puts_, bounds);
  while (first != last && (limit == 0 || std::ssize(records) < limit)) {
    records.push_back((reverse ? --last : first++)->second.record);
  }
  return records;
}

StatusOr<std::vector<Record>> Attempt::Range(const TransactionRange& request) {
  if (request.range.key.empty()) return MissingKey();
  if (request.limit < 0) {
    return InvalidArgumentError("the limit of a range must not be negative");
  }
  KeyBounds bounds = KeyBounds::Of(request.range);
  std::vector<Record> records;
  if (bounds.empty()) return records;
  const auto apply_limit = [&](std::vector<Record>* found) {
    if (request.limit == 0 || std::ssize(*found) < request.limit) return;
    found->erase(found->begin() + request.limit, found->end());
    bounds = Through(bounds, found->back()->key, request.reverse);
  };
  std::vector<Record> own = OwnPuts(bounds, request.limit, request.reverse);
  apply_limit(&own);
  ASSIGN_OR_RETURN(const std::vector<Record> stored,
                   ReadStored(bounds, request.limit, request.reverse));
  std::merge(own.begin(), own.end(), stored.begin(), stored.end(),
             std::back_inserter(records),
             [&](const Record& a, const Record& b) {
               return request.reverse ? a->key > b->key : a->key < b->key;
             });
  apply_limit(&records);
  for (const Record& record : records) {
    if (puts_.contains(record->key)) continue;
    read_keys_.emplace(record->key, record->mod_revision);
  }
  // What it had deleted does not depend on the store, and was not read there.
  read_ranges_.Add(deleted_ranges_.Trim(std::move(bounds)));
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
  std::optional<Duration> ttl = request.ttl;
  bool ignore_lease = request.ignore_lease && !Overwritten(request.key);
  std::string key(request.key);
  if (const auto earlier = puts_.find(key);
      request.ignore_lease && earlier != puts_.end()) {
    // It keeps what this attempt has given the key, not what the store has.
    kv.lease = earlier->second.record->lease;
    if (!ttl) ttl = earlier->second.ttl;
    ignore_lease = earlier->second.ignore_lease;
  }
  deleted_keys_.erase(key);
  puts_.insert_or_assign(std::move(key),
                         Write{Record::Copy(kv), ttl, ignore_lease});
  return Status::Ok();
}

Status Attempt::Delete(const KeyRange& range) {
  if (range.key.empty()) return MissingKey();
  const KeyBounds bounds = KeyBounds::Of(range);
  if (bounds.empty()) return Status::Ok();
  const auto erase_from = [&](auto* writes) {
    const auto [first, last] = EntriesIn(*writes, bounds);
    writes->erase(first, last);
  };
  if (!range.single()) {
    erase_from(&deleted_keys_);
    deleted_ranges_.Add(bounds);
    hidden_.Add(bounds);
  } else if (!deleted_ranges_.Contains(bounds.begin)) {
    deleted_keys_.insert(bounds.begin);
  }
  erase_from(&puts_);
  return Status::Ok();
}

StatusOr<std::vector<LockSpans::Span>> Attempt::FindLocks(
    const KeyBounds& bounds) {
  LockSpans spans(bounds);
  for (KeyBounds rest = bounds; !rest.empty();) {
    ASSIGN_OR_RETURN(const RangeResult page, Read({.range = rest.range(),
                                                   .limit = kAttemptPageKeys,
                                                   .keys_only = true,
                                                   .uncounted = true}));
    for (const KeyValue& kv : page) {
      RangeResult whole;
      if (IsLock(kv) && !IsSessionLease(kv.lease)) {  // its value decides
        ASSIGN_OR_RETURN(whole, Read({.range = {.key = kv.key}}));
      }
      spans.Add(whole.empty() ? kv : whole[0]);
    }
    if (!page.more || page.empty()) break;
    if (rest.begin == bounds.begin) {
      // The store can tell faster that a large range has no lease at all.
      const LockSpans::Span all{bounds};
      TxnRequest probe;
      probe.compare.push_back(KeepsItsKind(all, revision_));
      ASSIGN_OR_RETURN(const TxnResult plain, db_->Txn(probe));
      if (plain.succeeded) return std::vector{all};
    }
    rest.begin = KeyAfter(page[page.size() - 1].key);
  }
  return std::move(spans).Finish();
}

Status Attempt::DeleteExceptLocks(const KeyRange& range) {
  using Kind = LockSpans::Kind;
  if (range.key.empty()) return MissingKey();
  ASSIGN_OR_RETURN(const std::vector<LockSpans::Span> spans,
                   FindLocks(KeyBounds::Of(range)));
  for (const LockSpans::Span& span : spans) {
    // No data belongs under a lock's name.
    if (span.kind != Kind::kOneLock) cleared_.push_back(span);
    if (span.kind == Kind::kPlainData || span.kind == Kind::kLeasedData) {
      RETURN_IF_ERROR(Delete(span.keys.range()));
    }
    for (const Record& own : OwnPuts(span.keys, 0, /*reverse=*/false)) {
      RETURN_IF_ERROR(Delete({.key = own->key}));
    }
  }
  return Status::Ok();
}

void Attempt::Require(const Compare& condition) {
  required_.push_back({condition, std::string(condition.range.key),
                       std::string(condition.range.end),
                       std::string(condition.value)});
}

void Attempt::NoteRange(const KeyBounds& keys, int64_t count) {
  read_ranges_.Add(keys);
  if (count > 0) counted_.emplace_back(keys, count);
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
  for (KeyBounds rest : deleted_ranges_.List()) {
    for (auto [own, end] = EntriesIn(puts_, rest); own != end; ++own) {
      if (rest.begin < own->first) pieces.push_back({rest.begin, own->first});
      rest.begin = KeyAfter(own->first);
    }
    if (!rest.empty()) pieces.push_back(std::move(rest));
  }
  deleted_pieces_ = std::move(pieces);
}

TxnRequest Attempt::Request() {
  TxnRequest txn;
  txn.compare = Requirements();
  for (const auto& [key, seen] : read_keys_) {
    txn.compare.push_back({.range = {.key = key},
                           .target = CompareTarget::kMod,
                           .number = seen.value()});
  }
  for (const LockSpans::Span& span : cleared_) {
    txn.compare.push_back(KeepsItsKind(span, revision_));
  }
  compared_ranges_ = read_ranges_.List();
  for (const KeyBounds& range : compared_ranges_) {
    txn.compare.push_back({.range = range.range(),
                           .result = CompareResult::kLess,
                           .target = CompareTarget::kMod,
                           .number = revision_.value() + 1});
  }
  for (const auto& [keys, count] : counted_) {
    txn.compare.push_back(
        engine::AtLeast(engine::kKeyCountTarget, keys.range(), count));
  }
  SplitDeletedRanges();
  for (const KeyBounds& range : deleted_pieces_) {
    txn.success.emplace_back(DeleteRangeRequest{.range = range.range()});
  }
  for (const std::string& key : deleted_keys_) {
    txn.success.emplace_back(DeleteRangeRequest{.range = {.key = key}});
  }
  for (const auto& [key, write] : puts_) {
    txn.success.emplace_back(PutRequest{.key = key,
                                        .value = write.record->value,
                                        .lease = write.record->lease,
                                        .ignore_lease = write.ignore_lease,
                                        .ttl = write.ttl});
  }
  return txn;
}

Footprint Attempt::FootprintUnder(const std::string& prefix) const {
  Footprint keys{.revision = revision_};
  const auto one = [&](const std::string& key) {
    return KeyBounds{prefix + key, KeyAfter(prefix + key)};
  };
  for (const auto& [key, seen] : read_keys_) {
    if (!read_ranges_.Contains(key)) keys.reads.push_back(one(key));
  }
  for (const KeyBounds& range : read_ranges_.List()) {
    keys.reads.push_back(IntervalUnder(prefix, range));
  }
  for (const auto& [key, write] : puts_) keys.writes.push_back(one(key));
  for (const std::string& key : deleted_keys_) keys.writes.push_back(one(key));
  for (const KeyBounds& range : deleted_ranges_.List()) {
    keys.writes.push_back(IntervalUnder(prefix, range));
  }
  return keys;
}

}  // namespace strata::api
