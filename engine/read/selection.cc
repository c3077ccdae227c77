#include "engine/read/selection.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "engine/errors.h"

namespace strata::engine {
namespace {

// The work of one key in a sort by value, which reads the value.
constexpr size_t kValueSortWork = 16;
// The memory of one key in SortedKeys, and in the list that is taken from it.
constexpr uint64_t kSortedKeyBytes = 3 * sizeof(KeyState);

// A range read copies at most this many bytes of rows from the index. Its
// further rows point into the key table, which takes no memory.
constexpr size_t kMaxCopiedBytes = 256 << 10;
// The index has copies of larger values than this only if the user has raised
// its limit, so that range reads need not search the key table. A range read
// that meets such a value therefore copies up to kMaxCopiedLargeBytes.
constexpr size_t kSmallValueBytes = 128;
constexpr size_t kMaxCopiedLargeBytes = 4 << 20;

bool HasFilters(const RangeRequest& request) {
  return request.min_mod_revision != Revision(0) ||
         request.max_mod_revision != Revision(0) ||
         request.min_create_revision != Revision(0) ||
         request.max_create_revision != Revision(0);
}

bool Within(Revision revision, Revision min, Revision max) {
  return (min == Revision(0) || revision >= min) &&
         (max == Revision(0) || revision <= max);
}

// Whether the first keys in the order of the walk are the result, so that the
// walk may end early. With no order and another target than the key, etcd takes
// the first keys (unless it filters) and sorts only those.
bool WalkOrderDecides(const RangeRequest& request) {
  if (request.sort_target == SortTarget::kKey) return true;
  return request.sort_order == SortOrder::kNone && !HasFilters(request);
}

// One more than the limit, to know whether there is more.
size_t Wanted(const RangeRequest& request) {
  if (request.count_only) return 0;
  if (request.limit <= 0 || !WalkOrderDecides(request)) return SIZE_MAX;
  return static_cast<size_t>(request.limit) + 1;
}

}  // namespace

bool Passes(const RangeRequest& request, const KeyState& key) {
  return Within(key.id.main, request.min_mod_revision,
                request.max_mod_revision) &&
         Within(key.create_revision, request.min_create_revision,
                request.max_create_revision);
}

Status CheckRevision(Revision at, Revision current, Revision compacted) {
  if (at > current) return errors::FutureRevision();
  if (at < compacted) return errors::Compacted();
  return Status::Ok();
}

std::shared_ptr<const ReadState> ForOneRange(
    std::shared_ptr<const ReadState> state) {
  std::shared_ptr<const View> fork = state->view->Fork();
  if (fork == nullptr) return state;
  auto own = std::make_shared<ReadState>(*state);
  own->view = std::move(fork);
  return own;
}

Selection::Selection(const Keyspace& keyspace, const RangeRequest& request,
                     const ReadPoint& point)
    : keyspace_(keyspace),
      request_(request),
      point_(point),
      reverse_(request.sort_order == SortOrder::kDescend &&
               request.sort_target == SortTarget::kKey &&
               !request.range.single()),
      take_(Wanted(request)),
      changed_since_(std::max({Revision(0), request.min_mod_revision,
                               request.min_create_revision})) {}

StatusOr<bool> Selection::Step(size_t* work) {
  const bool first_step = state_ == nullptr;
  while (!done_ && *work > 0) {
    ASSIGN_OR_RETURN(
        const bool advanced,
        keyspace_.damage->Run([&] { return Advance(first_step, work); },
                              point_.wait()));
    if (!advanced) continue;
    const Status sorted = SortChunk();
    if (!sorted.ok()) keyspace_.damage->ReportBackend(sorted);
    RETURN_IF_ERROR(sorted);
  }
  if (done_) pin_.reset();
  return done_;
}

StatusOr<bool> Selection::Advance(bool first_step, size_t* work) {
  const ReaderLock lock(&keyspace_.lock);
  if (!started_) {
    RETURN_IF_ERROR(Begin());
    // The index counts more keys than this step could look at. Its caller
    // may prefer to start over on another thread, so it wastes no work.
    if (first_step && std::min<uint64_t>(count_, take_) > *work) {
      *work = 0;
      return false;
    }
  }
  ASSIGN_OR_RETURN(const bool more,
                   counting_ ? CountChunk(work) : TakeChunk(work));
  done_ = !more;
  if (more && !point_.compacted.has_value() && !pin_.has_value()) {
    pin_.emplace(&keyspace_.pins, keyspace_.compacted);
  }
  return true;
}

Status Selection::Begin() {
  current_ = point_.current.value_or(keyspace_.revision());
  at_ = request_.revision > Revision(0) ? request_.revision : current_;
  RETURN_IF_ERROR(CheckRevision(
      at_, current_, point_.compacted.value_or(keyspace_.compacted)));
  state_ = ForOneRange(keyspace_.state.Share());
  counted_ = false;
  count_ = 0;
  // The counts of the index are those after its last change.
  if (request_.uncounted) {
    counted_ = true;
  } else if (at_ >= keyspace_.index.newest() && point_.changes == 0) {
    counted_ = true;
    ASSIGN_OR_RETURN(count_, keyspace_.index.CountLive(request_.range));
  }
  return Status::Ok();
}

uint64_t Selection::memory_bytes() const {
  const size_t sorted =
      request_.limit > 0 ? std::min(taken_, static_cast<size_t>(request_.limit))
                         : taken_;
  return found_.capacity() * sizeof(KeyState) + sorted * kSortedKeyBytes +
         copied_bytes_ + (sorted_.has_value() ? sorted_->copied_bytes() : 0);
}

ChangeId Selection::last_change() const {
  const bool inside = point_.changes > 0 && at_ == current_;
  return inside ? ChangeId{at_, point_.changes - 1} : EndOf(at_);
}

// Where the walk begins or continues.
std::string_view Selection::Start() const {
  const KeyRange& range = request_.range;
  if (started_) return resume_;
  if (!reverse_) return range.key;
  return range.open_ended() ? std::string_view() : range.end;
}

StatusOr<bool> Selection::TakeChunk(size_t* work) {
  const bool reads_values =
      request_.sort_target == SortTarget::kValue && !request_.count_only;
  const size_t key_work = reads_values ? kValueSortWork : 1;
  const size_t keys =
      std::clamp<size_t>(*work / key_work, 1, limits::kRangeChunkKeys);
  const size_t found_before = found_.size();
  const uint64_t count_before = count_;
  const uint64_t bytes_before = least_bytes_;
  const StatusOr<size_t> looked_at = full() ? size_t{0} : Walk(keys);
  if (!looked_at.ok()) {
    found_.resize(found_before);
    rows_.resize(std::min(rows_.size(), found_before));
    count_ = count_before;
    least_bytes_ = bytes_before;
    return looked_at.status();
  }
  started_ = true;
  *work -= std::min(*work, *looked_at * key_work);
  // No key is before the empty one, which Seek would take for no bound.
  if (*looked_at == keys && !resume_.empty() && !full()) return true;
  counting_ = !counted_ && (full() || changed_since_ > Revision(0));
  if (counting_) {
    count_ = 0;
    resume_ = request_.range.key;
  }
  return counting_;
}

StatusOr<bool> Selection::CountChunk(size_t* work) {
  const size_t keys = std::min<size_t>(*work, limits::kRangeChunkKeys);
  size_t left = keys;
  ASSIGN_OR_RETURN(const bool done,
                   keyspace_.index.CountSome(request_.range, last_change(),
                                             &left, &resume_, &count_));
  *work -= keys - left;
  return !done;
}

StatusOr<size_t> Selection::Walk(size_t keys) {
  KeyCursor at(keyspace_.index, last_change(), reverse_, changed_since_);
  RETURN_IF_ERROR(at.Seek(Start()));
  size_t looked_at = 0;
  while (at.Valid() && request_.range.Contains(at.key())) {
    const KeyRecord* const record = at.record();
    if (record != nullptr) {
      if (!counted_) ++count_;
      if (Passes(request_, record->newest)) Take(*record);
    }
    looked_at =
        std::min(keys, looked_at + (record != nullptr ? record->weight() : 1));
    if (looked_at == keys) {
      resume_ = at.key();
      if (!reverse_) resume_ += '\0';
    }
    if (looked_at == keys || full()) break;
    RETURN_IF_ERROR(at.Next());
  }
  return looked_at;
}

void Selection::Take(const KeyRecord& record) {
  const bool keys_only = request_.keys_only;
  if (!keys_only && record.value.size() > kSmallValueBytes) has_large_ = true;
  if (copies_rows_ && record.Serves(keys_only) &&
      copied_bytes_ + found_.size() * sizeof(std::string_view) <
          (has_large_ ? kMaxCopiedLargeBytes : kMaxCopiedBytes)) {
    if (row_bytes_ == nullptr) row_bytes_ = std::make_shared<Arena>();
    const KeyValue kv = record.ToKeyValue(keys_only);
    const size_t size = KeyValueSize(kv);
    char* const row = row_bytes_->Allocate(size);
    EncodeKeyValue(kv, row);
    copied_bytes_ += size;
    rows_.resize(found_.size());
    rows_.emplace_back(row, size);
  }
  if (request_.max_bytes > 0 && request_.sort_target == SortTarget::kKey) {
    least_bytes_ += record.key.size() + (keys_only ? 0 : record.value.size());
  }
  found_.push_back(record.newest);
}

// Sorts the keys found in a chunk. This may read values, so it runs without the
// lock.
Status Selection::SortChunk() {
  if (request_.sort_target == SortTarget::kKey || request_.count_only) {
    return Status::Ok();
  }
  if (!sorted_.has_value()) {
    sorted_.emplace(request_.sort_target, request_.sort_order, request_.limit,
                    state_.get());
  }
  for (const KeyState& key : found_) RETURN_IF_ERROR(sorted_->Add(key));
  taken_ += found_.size();
  found_.clear();
  return Status::Ok();
}

std::vector<KeyState> Selection::TakeKeys(uint64_t* matches) {
  *matches = sorted_.has_value() ? sorted_->added() : found_.size();
  return sorted_.has_value() ? sorted_->Take() : std::exchange(found_, {});
}

}  // namespace strata::engine
