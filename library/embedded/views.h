#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/loop.h"
#include "base/status.h"
#include "engine/store/pinned_reader.h"
#include "library/embedded/call_gate.h"
#include "strata/sources.h"

namespace strata::embed {

// Owns the store's pins on behalf of views, which may outlive the store. Each
// thread lists its views under a mutex of its own. Thread-safe.
//
// A view uses its reader only inside a Call, and Close runs after the last one.
// The reader is released under the list's mutex, by the view or by Close, so
// none is left or still being released when Close returns.
class ViewPins {
  struct List;
  struct State;

 public:
  // Holds one reader until its own destruction, on any thread, or Close.
  class Hold {
   public:
    // REQUIRES: a Call
    Hold(ViewPins* pins, std::shared_ptr<engine::PinnedReader> reader);
    ~Hold();
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;

    // Valid as long as this object.
    CallGate* calls() const { return calls_; }
    // Call for each read. Threads that share a view rarely write here.
    void Touch() {
      if (!used_.load(std::memory_order_relaxed))
        used_.store(true, std::memory_order_relaxed);
    }

   private:
    friend class ViewPins;
    std::atomic<bool> used_ = true;
    CallGate* const calls_;
    List* const list_;  // its mutex guards the rest
    // Set by Close, after which the Db may be destroyed. Sharing it from the
    // start would make threads contend.
    std::shared_ptr<const State> orphaned_;
    std::shared_ptr<engine::PinnedReader> reader_;  // null: not in the list
    Hold* next_ = nullptr;
    Hold** link_ = nullptr;           // the pointer to this one
    std::optional<Time> idle_since_;  // set once it is watched
  };

  explicit ViewPins(std::shared_ptr<CallGate> calls);
  ~ViewPins() { Close(); }
  ViewPins(const ViewPins&) = delete;
  ViewPins& operator=(const ViewPins&) = delete;

  bool empty() const;
  // The result tells whether one of the views that are open now has not been
  // read for a second. Its owner is then probably the caller, who is waiting.
  // Threads would not tell that, because bindings move calls between them. This
  // object must outlive the result.
  std::function<bool()> WatchForIdle();
  // Call when no call is in progress any more, before the store is destroyed.
  void Close();

 private:
  // Calls `test` for each listed hold under its mutex, until it returns true.
  bool AnyHold(const std::function<bool(Hold*)>& test) const;

  const std::shared_ptr<State> state_;
};

// One revision of an embedded store, held against compaction. Thread-safe.
class LocalView : public ViewSource {
 public:
  // REQUIRES: a Call; `revision` passes CheckViewRevision
  LocalView(ViewPins* pins, std::shared_ptr<engine::PinnedReader> reader,
            Revision revision)
      : reader_(reader.get()),
        keyspace_(reader_->keyspace()),
        revision_(revision),
        is_kept_(revision < reader_->compacted()),
        hold_(pins, std::move(reader)) {}

  Revision revision() const override { return revision_; }
  StatusOr<std::optional<Record>> ReadKey(std::string_view key) const override;
  StatusOr<FoundRecords> ReadKeys(
      std::span<const std::string_view> keys) const override;
  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override;
  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override;

 private:
  // Both are valid only inside a Call.
  const engine::PinnedReader* const reader_;
  const engine::Keyspace* const keyspace_;
  const Revision revision_;
  const bool is_kept_;  // and so not held
  mutable ViewPins::Hold hold_;
};

// Refuses a request that a server would refuse before reading.
Status CheckRangeRequest(const RangeRequest& request);

}  // namespace strata::embed
