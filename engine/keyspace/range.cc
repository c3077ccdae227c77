#include "engine/keyspace/range.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <deque>
#include <span>
#include <string>
#include <utility>

#include "base/limits.h"
#include "engine/key_value.h"
#include "engine/keyspace/selection.h"

namespace strata {
namespace {

// Gathers the encoded KeyValues of a result. Values are dropped without a copy
// where nothing follows them.
class Gatherer {
 public:
  Gatherer(const RangeRequest& request, std::shared_ptr<const ReadState> state)
      : keys_only_(request.keys_only), state_(std::move(state)) {}

  const ReadState& state() const { return *state_; }

  Status Add(const KeyState& key, RangeResult* result) {
    ASSIGN_OR_RETURN(std::string_view bytes, state_->Value(key));
    if (keys_only_) RETURN_IF_ERROR(DropValue(&bytes));
    result->kvs.push_back(bytes);
    return Status::Ok();
  }

  void Finish(RangeResult* result) {
    if (copies_ == nullptr) {
      result->pin = std::move(state_);
    } else {
      result->pin = std::make_shared<Kept>(std::move(state_), copies_);
    }
  }

 private:
  using Copies = std::deque<std::string>;
  using Kept =
      std::pair<std::shared_ptr<const ReadState>, std::shared_ptr<Copies>>;

  Status DropValue(std::string_view* bytes) {
    std::string_view before, after;
    if (!SplitAtValue(*bytes, &before, &after)) {
      return DataLossError("a stored value is no KeyValue: " +
                           Printable(*bytes));
    }
    *bytes = before;
    if (after.empty()) return Status::Ok();
    if (copies_ == nullptr) copies_ = std::make_shared<Copies>();
    copies_->push_back(std::string(before).append(after));
    *bytes = copies_->back();
    return Status::Ok();
  }

  const bool keys_only_;
  std::shared_ptr<const ReadState> state_;
  std::shared_ptr<Copies> copies_;  // shared with the result
};

// Keys that follow each other were mostly written far apart, so each value is a
// search of its own. Those written right after the key before need no hint.
void WarmValues(const ReadState& state, std::span<const KeyState> next) {
  next = next.first(std::min(next.size(), View::kWarmKeys));
  std::vector<RevisionKey> stored;
  for (size_t i = 1; i < next.size(); ++i) {
    const ChangeId id = next[i].id;
    if (id.main >= state.first_in_memtables()) continue;
    if (std::abs(id.main - next[i - 1].id.main) <= 1) continue;
    stored.reserve(next.size());
    stored.emplace_back(id, /*tombstone=*/false);
  }
  std::array<std::string_view, View::kWarmKeys> keys;
  std::ranges::transform(stored, keys.begin(), &RevisionKey::view);
  state.view->Warm(Table::kKey, std::span(keys).first(stored.size()));
}

StatusOr<RangeResult> ReadOne(const Keyspace& keyspace,
                              const RangeRequest& request,
                              std::optional<Revision> current) {
  RangeResult result;
  std::optional<KeyState> found;
  std::shared_ptr<const ReadState> state;
  {
    const ReaderLock lock(&keyspace.lock);
    result.revision = current.value_or(keyspace.revision());
    const Revision at =
        request.revision > Revision(0) ? request.revision : result.revision;
    RETURN_IF_ERROR(CheckRevision(at, result.revision, keyspace.compacted));
    ASSIGN_OR_RETURN(found, keyspace.index.Get(request.range.key, at));
    if (found.has_value()) state = keyspace.state;
  }
  if (!found.has_value()) return result;
  result.count = 1;
  if (request.count_only || !Passes(request, *found)) return result;
  Gatherer gatherer(request, ForOneRange(std::move(state)));
  RETURN_IF_ERROR(gatherer.Add(*found, &result));
  gatherer.Finish(&result);
  return result;
}

StatusOr<RangeResult> ReadMany(const Keyspace& keyspace,
                               const RangeRequest& request,
                               std::optional<Revision> current) {
  Selection selection(keyspace, request);
  RETURN_IF_ERROR(selection.Find(current));
  uint64_t matches = 0;
  std::vector<KeyState> found = selection.TakeKeys(&matches);
  RangeResult result;
  result.revision = selection.current();
  result.count = static_cast<int64_t>(selection.count());
  if (found.empty()) return result;
  if (request.limit > 0 && matches > static_cast<uint64_t>(request.limit)) {
    found.resize(static_cast<size_t>(request.limit));
    result.more = true;
  }
  result.kvs.reserve(found.size());
  Gatherer gatherer(request, selection.TakeState());
  uint64_t bytes = 0;
  for (size_t i = 0; i < found.size(); ++i) {
    if (i % View::kWarmKeys == 0)
      WarmValues(gatherer.state(), std::span(found).subspan(i));
    RETURN_IF_ERROR(gatherer.Add(found[i], &result));
    bytes += result.kvs.back().size();
    const bool too_much = request.max_bytes > 0 && bytes > request.max_bytes;
    if (!too_much || result.kvs.size() == 1) continue;
    result.kvs.pop_back();
    result.more = true;
    break;
  }
  gatherer.Finish(&result);
  return result;
}

}  // namespace

StatusOr<RangeResult> ReadRange(const Keyspace& keyspace,
                                const RangeRequest& request,
                                std::optional<Revision> current) {
  return request.range.single() ? ReadOne(keyspace, request, current)
                                : ReadMany(keyspace, request, current);
}

StatusOr<std::vector<std::string_view>> LiveKeys(const Keyspace& keyspace,
                                                 const KeyRange& range,
                                                 Arena* copies) {
  std::vector<std::string_view> keys;
  std::string resume(range.key);
  for (bool end = false; !end;) {
    const ReaderLock lock(&keyspace.lock);
    KeyIndex::Cursor at =
        keyspace.index.LowerBound(resume, keyspace.index.newest());
    for (size_t looked_at = 0;; at.Next(), ++looked_at) {
      end = !at.Valid() || !range.Contains(at->key());
      if (end) break;
      if (looked_at == limits::kRangeChunkKeys) {
        resume = at->key();
        break;
      }
      if (at->history.live()) keys.push_back(copies->Copy(at->key()));
    }
    RETURN_IF_ERROR(at.status());
  }
  return keys;
}

}  // namespace strata
