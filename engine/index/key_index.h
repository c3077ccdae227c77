#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/index/deletion_layer.h"
#include "engine/index/delta.h"
#include "engine/index/empty_stretches.h"
#include "engine/index/layer.h"
#include "engine/requests.h"

namespace strata::engine {

// How far compactions have erased the changes of an index from the key table.
struct SweepState {
  Revision revision = {};
  // An estimate of the erased changes that the layers still have.
  uint64_t garbage = 0;

  friend bool operator==(const SweepState&, const SweepState&) = default;
};

// Maps keys to their changes, and holds small values itself. It is a stack of
// layers, each with the changes of a span of revisions:
//
//   delta   revisions 901 on      takes new changes
//   run     801 to 900            immutable, as are frozen deltas
//   run     1 to 800
//
// A read takes the key's last change up to its revision from the highest layer
// that has one. The owner merges frozen layers (layer_merge.h) and calls
// Replace.
//
// A large revision is split over several layers. They count as frozen only once
// it has ended, so that a merge never takes a part of it for the whole.
//
// Not thread-safe: the owner's lock guards it, shared for the const methods.
// The only error is DataLoss, for a damaged part of a file. A method that fails
// has changed nothing, and the other parts remain usable.
class KeyIndex {
 public:
  struct Options {
    // Values up to this size, at most 65,535, are copied into the index.
    size_t value_bytes = 0;
    // If set, this smaller limit replaces `value_bytes` for a put that
    // overwrites an existing key.
    std::optional<uint16_t> overwrite_bytes = std::nullopt;
    // A delta of this size is frozen before the next revision.
    uint64_t delta_bytes = UINT64_MAX;
  };

  KeyIndex() { Reset({}, {}); }
  KeyIndex(KeyIndex&&) = default;
  KeyIndex& operator=(KeyIndex&&) = default;

  // Replaces the contents with `runs`.
  void Reset(Layers runs, SweepState swept);
  void Swap(KeyIndex* other);
  const Options& options() const { return options_; }
  void set_options(const Options& options) { options_ = options; }

  // --- changes ---

  // `encode`, unless null, is given the key's new state and returns its
  // KeyState::checksum. `known`, unless null, is the key's current state, which
  // saves a search.
  using Encode = std::function<uint32_t(const KeyState&)>;
  StatusOr<KeyState> Put(std::string_view key, ChangeId id,
                         std::string_view value = {}, LeaseId lease = {},
                         const Encode& encode = nullptr,
                         const KeyState* known = nullptr);
  // False, without a change, if the key does not exist.
  StatusOr<bool> Delete(std::string_view key, ChangeId id,
                        const KeyState* known = nullptr);
  // Returns immutable layers with all changes of [begin, end), for
  // DeletedKeys::Select. An empty `end` is no bound. May split the revision.
  Layers Lend(std::string_view begin, std::string_view end);
  // Adds what was selected from them. Splits the revision.
  void Delete(DeletedKeys::Pointer keys);
  // Begins a new delta within a revision, and returns the old one.
  std::shared_ptr<const Layer> SplitDelta();
  bool is_split() const { return split_layers_ > 0; }
  // Call after a revision that may have been split.
  void EndSplit();
  // Adds the newest change of `row`, which comes from the key table. It may be
  // the tombstone of a missing key, which an interrupted compaction leaves.
  // Each key's changes must come in order; keys may come in any order.
  Status Restore(KeyRecord row);

  // --- reads; see also KeyCursor ---

  // Sets `record` to the key's last change up to `at`, which may be a
  // tombstone. False if there is none.
  StatusOr<bool> Find(std::string_view key, ChangeId at, RecordBuffer* buffer,
                      KeyRecord* record) const;
  // Like Find, but may stop at a layer's guess (Layer::Guess), which is then in
  // `record->newest`. If that row has the key, it is the key's last up to `at`.
  enum class Found { kNothing, kRecord, kGuess };
  StatusOr<Found> FindOrGuess(std::string_view key, Revision at,
                              RecordBuffer* buffer, KeyRecord* record) const;
  // Find for at most Layer::kFindKeys keys. Calls `found` with the number and
  // the record of each key that exists at `at`, in any order.
  Status FindMany(
      std::span<const std::string_view> keys, Revision at,
      const std::function<void(size_t, const KeyRecord&)>& found) const;
  // Nothing if the key does not exist at `at`.
  StatusOr<std::optional<KeyState>> Get(std::string_view key,
                                        Revision at) const;
  // Appends the current states of the first `keys`, for as long as they ascend
  // and are so close that a walk is quicker than a search for each.
  Status FindAdjacent(std::span<const std::string_view> keys,
                      std::vector<KeyState>* states) const;
  // Prefetches what changes of `keys` will read. See Layer::Warm.
  void Warm(std::span<const std::string_view> keys, bool from_disk) const;

  // These count the keys that exist after all changes so far, at the cost of a
  // search in each layer.
  StatusOr<uint64_t> CountLive(const KeyRange& range) const;
  uint64_t live() const;
  // Adds to `*count` the keys of `range`, from `*resume` on, that existed after
  // the change `at`. Besides those searches, it looks at the keys of the range
  // that were created or deleted later, and at their neighbors. It subtracts
  // their number from `*work`. If that is used up, it advances `*resume` and
  // returns false. REQUIRES: *work > 0; `*resume` is not before the range
  StatusOr<bool> CountSome(const KeyRange& range, ChangeId at, size_t* work,
                           std::string* resume, uint64_t* count) const;
  // The keys before `key` that exist in LayersUpTo(at), which may also have
  // some changes after `at`.
  StatusOr<int64_t> LiveBefore(std::string_view key, Revision at) const;
  // Returns a key, in the direction of a Seek to `from`, short of which the
  // differences of LiveBefore are true for `at`; nothing if all are. It is the
  // nearest key that they miscount, unless that takes long to find.
  StatusOr<std::optional<std::string>> NextMiscounted(std::string_view from,
                                                      bool reverse,
                                                      ChangeId at) const;

  EmptyStretches* empty_stretches() const { return empty_stretches_.get(); }

  // How many changes were added since Reset.
  uint64_t changes() const { return changes_; }
  // No change is after this revision.
  Revision newest() const { return newest_; }

  // --- compaction ---

  // Appends the changes that a compaction at `at` erases and swept() has not,
  // for at most `max_keys` keys from `*resume` on, and advances `*resume`.
  // Returns true at the end. Of a key's changes up to `at` only the last stays,
  // unless it is a tombstone before `at`.
  StatusOr<bool> ListRemoved(Revision at, size_t max_keys, std::string* resume,
                             std::vector<RemovedChange>* removed) const;
  // Call when those `count` changes are erased. Merges then leave them out.
  void MarkSwept(Revision at, uint64_t count);
  const SweepState& swept() const { return swept_; }

  // --- layers ---

  LayerSpan frozen() const {
    return LayerSpan(layers_).first(layers_.size() - 1 - split_layers_);
  }
  const Delta& delta() const { return *delta_; }
  // Leaves out the top layers that have no change up to `at`.
  LayerSpan LayersUpTo(Revision at) const;
  // Also leaves out the bottom layers that have no change from `from` on.
  LayerSpan LayersBetween(Revision from, Revision at) const;
  // Changes whenever the list of layers does.
  uint64_t generation() const { return generation_; }
  uint64_t file_bytes() const;
  // The files that Lend has returned and that are still read, even if a merge
  // or a rebuild has replaced them.
  std::vector<uint64_t> LentFiles();
  // The first damage that any method has found; OK if there was none.
  Status damage() const;

  // Freezes the delta, given that all changes up to `complete` were added. If a
  // later revision is in progress, the freeze comes before the one after it.
  void Freeze(Revision complete);
  // Adds a run whose changes follow all others. With `joins`, it also has those
  // of the last frozen layer, and replaces that. REQUIRES: the delta is empty
  void AddRun(std::shared_ptr<const Layer> run, bool joins);
  // Replaces `inputs` with their merge, which began at the state `swept`.
  void Replace(LayerSpan inputs, std::shared_ptr<const Layer> merged,
               const SweepState& swept);

  // Aborts if an invariant is violated.
  void Check() const;

 private:
  void AddDelta();
  bool DeltaHas(std::string_view begin, std::string_view end) const;
  void BeginChange(ChangeId id);
  // `complete` is given the key's previous state, and fills in `change`. It
  // returns whether to add that.
  template <typename Complete>
  Status Add(KeyRecord* change, const KeyState* known,
             const Complete& complete);

  Options options_;
  Layers layers_;
  Delta* delta_ = nullptr;  // the last of layers_
  // The layers below the delta that may have changes of the open revision.
  size_t split_layers_ = 0;
  DeletionLayer* deletion_ = nullptr;  // the last of those, or null
  std::map<uint64_t, std::weak_ptr<const Layer>> lent_;  // by file id
  uint64_t generation_ = 0;
  bool freeze_wanted_ = false;
  uint64_t changes_ = 0;
  Revision newest_;
  SweepState swept_;
  std::unique_ptr<EmptyStretches> empty_stretches_;
};

}  // namespace strata::engine
