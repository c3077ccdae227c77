#include "engine/read/changed_keys.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "base/format.h"
#include "engine/index/key_cursor.h"
#include "engine/index/merge_cursor.h"
#include "engine/index/read_probe.h"
#include "engine/read/keyspace.h"
#include "engine/read/range.h"

namespace strata::engine {
namespace {

// The work of one step, which holds the lock if it reads the index.
constexpr size_t kSearchWork = 128;

size_t BytesInSet(std::string_view key) { return 80 + key.size(); }

// The last change of the cursor's key up to `until`, if the layers have one.
StatusOr<Revision> LastChangeUpTo(const MergeCursor& key, Revision until) {
  for (size_t i = 0; i < key.size(); ++i) {
    ASSIGN_OR_RETURN(const uint64_t count, key[i].CountUpTo(EndOf(until)));
    if (count == 0) continue;
    ASSIGN_OR_RETURN(const KeyState change, key[i].Change(count - 1));
    return change.id.main;
  }
  return Revision();
}

}  // namespace

// The outcome of one step of the walk, which is repeated if the index is
// damaged.
struct ChangedKeys::Walked {
  Keys keys;
  size_t bytes = 0;
  std::optional<std::string> resume;
  size_t work = 1;
  int64_t wasted = 0;
};

ChangedKeys::ChangedKeys(const Keyspace* keyspace, const KeyRange& range,
                         Revision after, Revision until, size_t max_bytes)
    : keyspace_(keyspace),
      end_(range.single()       ? std::string(range.key) + '\0'
           : range.open_ended() ? std::string()
                                : std::string(range.end)),
      after_(after),
      until_(until),
      max_bytes_(max_bytes),
      scan_{.next = {after + 1, 0}},
      // Each revision has a change, so the scan cannot finish with less.
      credit_(after - until) {
  if (after < until && BeforeEnd(range.key)) resume_.emplace(range.key);
}

StatusOr<size_t> ChangedKeys::Search() {
  return credit_ > 0 ? ScanSome() : WalkSome();
}

std::string ChangedKeys::Take() {
  std::string key = std::move(listed_.extract(listed_.begin()).value());
  listed_bytes_ -= BytesInSet(key);
  return key;
}

StatusOr<size_t> ChangedKeys::WalkSome() {
  ASSIGN_OR_RETURN(Walked walked,
                   keyspace_->damage->Run([this] { return Walk(); },
                                          DamageRecovery::Wait::kIfShort));
  listed_ = std::move(walked.keys);
  listed_bytes_ = walked.bytes;
  resume_ = std::move(walked.resume);
  credit_ += walked.wasted;
  return walked.work;
}

StatusOr<ChangedKeys::Walked> ChangedKeys::Walk() const {
  Walked walked;
  const ReaderLock lock(&keyspace_->lock);
  MergeCursor at(keyspace_->index.LayersBetween(after_ + 1, until_),
                 /*reverse=*/false, Recency::Changed(after_ + 1));
  RETURN_IF_ERROR(at.Seek(*resume_));
  while (at.Valid() && BeforeEnd(at.key())) {
    if (walked.work >= kSearchWork) {
      walked.resume.emplace(at.key());
      break;
    }
    const size_t work = 1 + at.key().size() / RangeScan::kBytesPerWork;
    walked.work += work;
    ASSIGN_OR_RETURN(const Revision changed, LastChangeUpTo(at, until_));
    if (changed <= after_) {
      walked.wasted += static_cast<int64_t>(work);
    } else {
      walked.keys.emplace_hint(walked.keys.end(), at.key());
      walked.bytes += BytesInSet(at.key());
    }
    RETURN_IF_ERROR(at.Next());
  }
  return walked;
}

StatusOr<size_t> ChangedKeys::SkipAbsent() {
  size_t work = 1;
  std::optional<std::string> first;
  for (const Revision at : {after_, until_}) {
    ASSIGN_OR_RETURN(
        std::optional<std::string> next,
        keyspace_->damage->Run([&] { return NextExisting(at, &work); },
                               DamageRecovery::Wait::kIfShort));
    if (next && (!first || *next < *first)) first = std::move(next);
  }
  resume_ = std::move(first);
  return work;
}

// No key from resume_ up to the result exists at `at`. Unset: none at all.
StatusOr<std::optional<std::string>> ChangedKeys::NextExisting(
    Revision at, size_t* work) const {
  const ReaderLock lock(&keyspace_->lock);
  KeyCursor keys(keyspace_->index, EndOf(at));
  RETURN_IF_ERROR(keys.Seek(*resume_));
  for (size_t steps = 0; keys.Valid() && BeforeEnd(keys.key()); ++steps) {
    if (keys.record() != nullptr || steps == kSearchWork) {
      return std::optional<std::string>(keys.key());
    }
    ++*work;
    RETURN_IF_ERROR(keys.Next());
  }
  return std::optional<std::string>();
}

StatusOr<size_t> ChangedKeys::ScanSome() {
  const std::shared_ptr<const ReadState> state = keyspace_->CurrentState();
  size_t work = 1;
  const Status scanned = scan_.next.main < state->first_in_memtables()
                             ? ScanStored(*state, &work)
                             : ScanMemtables(*state, &work);
  if (!scanned.ok()) {
    keyspace_->damage->ReportBackend(scanned);
    return scanned;
  }
  credit_ -= static_cast<int64_t>(work);
  scan_.work += static_cast<int64_t>(work);
  if (scan_.next.main > until_) FinishScan();
  return work;
}

Status ChangedKeys::ScanStored(const ReadState& state, size_t* work) {
  const Revision end = std::min(until_ + 1, state.first_in_memtables());
  const auto rows = state.view->NewIterator(Table::kKey);
  for (rows->Seek(RevisionKey(scan_.next, /*tombstone=*/false).view());
       rows->Valid(); rows->Next()) {
    bool tombstone = false;
    if (!ParseRevisionKey(rows->key(), &scan_.next, &tombstone)) {
      return DataLossError(
          Format("the key table has a key that is not a revision: {}",
                 Printable(rows->key())));
    }
    if (scan_.next.main >= end) break;
    if (*work >= kSearchWork) return Status::Ok();
    RETURN_IF_ERROR(AddScanned(rows->value(), work));
  }
  scan_.next = {end, 0};
  return rows->status();
}

Status ChangedKeys::ScanMemtables(const ReadState& state, size_t* work) {
  ChangeId& next = scan_.next;
  while (next.main <= until_ && *work < kSearchWork) {
    Memtable::Cursor change(state.MemtableOf(next.main), next, next.main + 1);
    while (*work < kSearchWork) {
      ASSIGN_OR_RETURN(const bool valid, change.Next());
      if (!valid) {
        next = {next.main + 1, 0};
        break;
      }
      RETURN_IF_ERROR(AddScanned(change.row(), work));
      ++next.sub;
    }
  }
  return Status::Ok();
}

Status ChangedKeys::AddScanned(std::string_view row, size_t* work) {
  ProbeRead();
  *work += 1 + row.size() / RangeScan::kBytesPerWork;
  ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(row));
  if (kv.key < *resume_ || !BeforeEnd(kv.key)) return Status::Ok();
  if (scan_.cutoff && kv.key >= *scan_.cutoff) return Status::Ok();
  if (scan_.keys.emplace(kv.key).second) scan_.bytes += BytesInSet(kv.key);
  while (scan_.bytes > max_bytes_) {
    scan_.cutoff =
        std::move(scan_.keys.extract(std::prev(scan_.keys.end())).value());
    scan_.bytes -= BytesInSet(*scan_.cutoff);
  }
  return Status::Ok();
}

void ChangedKeys::FinishScan() {
  Scan scan = std::exchange(scan_, {.next = {after_ + 1, 0}});
  credit_ = -scan.work;
  if (scan.cutoff && *scan.cutoff <= *resume_) return;
  listed_ = std::move(scan.keys);
  listed_bytes_ = scan.bytes;
  while (ready() && position() < *resume_) Take();
  resume_ = std::move(scan.cutoff);
}

}  // namespace strata::engine
