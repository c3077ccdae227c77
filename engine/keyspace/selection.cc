#include "engine/keyspace/selection.h"

#include "base/limits.h"
#include "engine/errors.h"

namespace strata {
namespace {

// A change to the index is published almost at once, unless it is part of a
// long transaction. A range makes this many attempts to see it published before
// falling back to counting keys one by one.
constexpr int kPinAttempts = 100;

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

// Whether the first keys in the order of the walk are the answer, so that the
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

Selection::Selection(const Keyspace& keyspace, const RangeRequest& request)
    : keyspace_(keyspace),
      request_(request),
      reverse_(request.sort_order == SortOrder::kDescend &&
               request.sort_target == SortTarget::kKey),
      take_(Wanted(request)) {}

Status Selection::Find(std::optional<Revision> current) {
  int pins = 0;
  for (bool more = true; more;) {
    {
      const ReaderLock lock(&keyspace_.lock);
      if (!started_) {
        RETURN_IF_ERROR(Pin(current));
        const bool between = at_ == current_;
        if (!counted_ && between && ++pins < kPinAttempts) continue;
      } else if (keyspace_.compacted > at_) {
        return errors::Compacted();
      }
      ASSIGN_OR_RETURN(more, TakeChunk());
    }
    RETURN_IF_ERROR(SortChunk());
  }
  return Status::Ok();
}

Status Selection::Pin(std::optional<Revision> current) {
  current_ = current.value_or(keyspace_.revision());
  at_ = request_.revision > Revision(0) ? request_.revision : current_;
  RETURN_IF_ERROR(CheckRevision(at_, current_, keyspace_.compacted));
  state_ = ForOneRange(keyspace_.state);
  // The counts of the index are those after its last change.
  if (request_.uncounted) {
    counted_ = true;
  } else if (at_ >= keyspace_.index.newest()) {
    counted_ = true;
    ASSIGN_OR_RETURN(count_, keyspace_.index.CountLive(request_.range));
  }
  return Status::Ok();
}

// Where the walk begins, or goes on.
KeyIndex::Cursor Selection::Start() const {
  const KeyIndex& index = keyspace_.index;
  const KeyRange& range = request_.range;
  if (reverse_) {
    if (started_) return index.Before(resume_, at_);
    return range.open_ended() ? index.Last(at_) : index.Before(range.end, at_);
  }
  KeyIndex::Cursor at = index.LowerBound(started_ ? resume_ : range.key, at_);
  if (started_ && at.Valid() && at->key() == resume_) at.Next();
  return at;
}

StatusOr<bool> Selection::TakeChunk() {
  const KeyRange& range = request_.range;
  KeyIndex::Cursor at = Start();
  started_ = true;
  for (size_t looked_at = 0; looked_at < limits::kRangeChunkKeys; ++looked_at) {
    if (counted_ && full()) return false;
    RETURN_IF_ERROR(at.status());
    if (!at.Valid() || !range.Contains(at->key())) return false;
    if (looked_at + 1 == limits::kRangeChunkKeys) resume_ = at->key();
    const std::optional<KeyState> state = at->history.Get(at_);
    if (state.has_value()) {
      if (!counted_) ++count_;
      if (!full() && Passes(request_, *state)) found_.push_back(*state);
    }
    reverse_ ? at.Prev() : at.Next();
  }
  return true;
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
  return sorted_.has_value() ? sorted_->Take() : std::move(found_);
}

}  // namespace strata
