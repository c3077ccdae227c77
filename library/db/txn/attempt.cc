#include "library/db/txn/attempt.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "library/db/reads.h"
#include "library/db/session_lease.h"

namespace strata::api {
namespace {

constexpr int64_t kAttemptPageKeys = 1024;

Status MissingKey() {
  return InvalidArgumentError("a key must not be empty")
      .WithReason(Reason::kEmptyKey);
}

template <typename Entry>
Record RecordOfPut(const Entry& put) {
  return Record::Copy(
      {.key = put.first, .value = put.second.value, .lease = put.second.lease});
}

}  // namespace

KeyBounds Attempt::Through(const KeyBounds& bounds, std::string_view key,
                           bool reverse) {
  if (reverse) return {std::string(key), bounds.end};
  return {bounds.begin, KeyAfter(key)};
}

KeyBounds Attempt::Beyond(const KeyBounds& bounds, std::string_view key,
                          bool reverse) {
  if (reverse) return {bounds.begin, std::string(key)};
  return {KeyAfter(key), bounds.end};
}

Compare Attempt::KeepsItsKind(const LockSpans::Span& span) const {
  if (span.kind == LockSpans::Kind::kLeasedData) {
    return {.range = span.keys.range(),
            .result = CompareResult::kLess,
            .target = CompareTarget::kCreate,
            .number = revision_.value() + 1};
  }
  return {.range = span.keys.range(),
          .result = span.kind == LockSpans::Kind::kPlainData
                        ? CompareResult::kEqual
                        : CompareResult::kNotEqual,
          .target = CompareTarget::kLease};
}

Status Attempt::NoteOutdated(Status status) {
  if (status.reason() == Reason::kCompacted) outdated_ = true;
  return status;
}

Status Attempt::OpenView() {
  if (view_.has_value()) return Status::Ok();
  if (preview_.writer != 0) RETURN_IF_ERROR(AwaitDurable());
  struct Sight {
    ~Sight() { views_see_withheld = false; }
  } const sight;
  views_see_withheld = sees_withheld_;
  StatusOr<ReadView> view = db_->NewView(has_read_ ? revision_ : Revision());
  RETURN_IF_ERROR(NoteOutdated(view.status()));
  view_ = *std::move(view);
  revision_ = view_->revision();
  has_read_ = true;
  return Status::Ok();
}

Status Attempt::AwaitDurable() {
  if (!sees_withheld_) return Status::Ok();
  if (has_read_) RETURN_IF_ERROR(local_->store()->AwaitDurable(revision_));
  sees_withheld_ = false;
  return Status::Ok();
}

StatusOr<RangeResult> Attempt::Read(RangeRequest request) {
  if (hold_ || local_ != nullptr) RETURN_IF_ERROR(OpenView());
  request.revision = revision_;
  StatusOr<RangeResult> result =
      view_.has_value() ? view_->Range(request) : db_->Range(request);
  RETURN_IF_ERROR(NoteOutdated(result.status()));
  if (revision_ == Revision()) revision_ = result->revision;
  has_read_ = true;
  return result;
}

const Record* Attempt::ReadPreviewed(std::string_view key) {
  // Once AwaitDurable has been called, nothing else would wait for the sync.
  if (!sees_withheld_ || (has_read_ && revision_ != preview_.revision))
    return nullptr;
  for (const Record& record : preview_.records) {
    if (record->key != key) continue;
    revision_ = preview_.revision;
    has_read_ = true;
    return &record;
  }
  return nullptr;
}

StatusOr<std::optional<Record>> Attempt::ReadKey(std::string_view key) {
  if (local_ == nullptr) return FirstRecord(Read({.range = {.key = key}}));
  if (const Record* const record = ReadPreviewed(key)) {
    return (*record)->mod_revision == Revision() ? std::optional<Record>()
                                                 : std::optional(*record);
  }
  if (hold_ || sees_withheld_) RETURN_IF_ERROR(OpenView());
  StatusOr<std::optional<Record>> record =
      view_.has_value() ? view_->Get(key) : local_->ReadAt(key, &revision_);
  has_read_ = revision_ != Revision();
  if (!record.ok()) record = NoteOutdated(record.status());
  return record;
}

void Attempt::RemoveRepeatedReads() {
  if (distinct_reads_ == read_keys_.size()) return;
  constexpr auto kKey = &engine::ReadSet::Key::key;
  if (!std::ranges::is_sorted(read_keys_, {}, kKey))
    std::ranges::sort(read_keys_, {}, kKey);
  const auto repeated = std::ranges::unique(read_keys_, {}, kKey);
  const bool shrinks = 2 * repeated.size() > read_keys_.size();
  read_keys_.erase(repeated.begin(), repeated.end());
  distinct_reads_ = read_keys_.size();
  if (!shrinks) return;
  // Frees the bytes of the repeated keys. A failed allocation changes nothing.
  auto kept = std::make_unique<std::string>();
  for (const auto& read : read_keys_) *kept += read.key;
  const char* at = kept->data();
  for (auto& read : read_keys_) {
    read.key = {at, read.key.size()};
    at += read.key.size();
  }
  distinct_bytes_ = std::move(kept);
  read_memory_.release();
}

void Attempt::AddRead(std::string_view key, Revision mod_revision) {
  constexpr size_t kUsualReads = 4, kUncheckedReads = 16384;
  if (read_keys_.empty()) read_keys_.reserve(kUsualReads);
  read_keys_.push_back({read_memory_.Copy(key), mod_revision});
  if (read_keys_.size() >= kUncheckedReads + 2 * distinct_reads_)
    RemoveRepeatedReads();
}

// Keys often come in order.
Attempt::Puts::iterator Attempt::FindPut(std::string_view key) {
  if (puts_.empty() || puts_.rbegin()->first < key) return puts_.end();
  return puts_.lower_bound(key);
}

StatusOr<std::optional<Record>> Attempt::Get(std::string_view key) {
  if (const auto own = FindPut(key); own != puts_.end() && own->first == key) {
    return std::optional(RecordOfPut(*own));
  }
  if (IsDeleted(key)) return std::optional<Record>();
  StatusOr<std::optional<Record>> record = ReadKey(key);
  if (record.ok()) {
    AddRead(key, record->has_value() ? (**record)->mod_revision : Revision());
  }
  return record;
}

StatusOr<FoundRecords> Attempt::GetMany(
    std::span<const std::string_view> keys) {
  FoundRecords found(keys.size());
  std::vector<std::string_view> stored;
  std::vector<size_t> numbers;  // of those
  for (size_t i = 0; i < keys.size(); ++i) {
    if (Overwritten(keys[i]) || ReadPreviewed(keys[i]) != nullptr) {
      ASSIGN_OR_RETURN(found[i], Get(keys[i]));
    } else {
      stored.push_back(keys[i]);
      numbers.push_back(i);
    }
  }
  if (stored.empty()) return found;
  RETURN_IF_ERROR(OpenView());
  StatusOr<FoundRecords> read = view_->GetMany(stored);
  RETURN_IF_ERROR(NoteOutdated(read.status()));
  for (size_t i = 0; std::optional<Record>& record : *read) {
    AddRead(stored[i], record ? (*record)->mod_revision : Revision());
    found[numbers[i++]] = std::move(record);
  }
  return found;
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
    records.push_back(RecordOfPut(*(reverse ? --last : first++)));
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
    if (local_ != nullptr) break;
    if (!puts_.contains(record->key))
      AddRead(record->key, record->mod_revision);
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
  Write write{std::string(request.value), request.lease, request.ttl,
              request.ignore_lease && !IsDeleted(request.key)};
  const auto earlier = FindPut(request.key);
  if (earlier == puts_.end() || earlier->first != request.key) {
    puts_.emplace_hint(earlier, write_memory_.Copy(request.key),
                       std::move(write));
    deleted_keys_.erase(request.key);
    return Status::Ok();
  }
  if (request.ignore_lease) {
    // It keeps what this attempt has given the key, not what the store has.
    write.lease = earlier->second.lease;
    if (!write.ttl) write.ttl = earlier->second.ttl;
    write.ignore_lease = earlier->second.ignore_lease;
  }
  earlier->second = std::move(write);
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
  } else if (!IsDeleted(range.key)) {
    deleted_keys_.insert(write_memory_.Copy(range.key));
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
      probe.compare.push_back(KeepsItsKind(all));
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

void Attempt::DropWrites() {
  puts_.clear();
  deleted_keys_.clear();
  write_memory_.release();
}

void Attempt::Require(const Compare& condition) {
  required_.push_back({condition, std::string(condition.range.key),
                       std::string(condition.range.end),
                       std::string(condition.value)});
}

void Attempt::NoteRevision(Revision revision) {
  revision_ = revision;
  // After a compaction, its view is of the present instead.
  has_read_ |= !hold_;
}

void Attempt::NoteRange(const KeyBounds& keys, int64_t count) {
  if (!keys.empty()) noted_ranges_.emplace_back(keys, count);
}

}  // namespace strata::api
