#ifndef STRATA_DB_EMBED_VIEWS_H_
#define STRATA_DB_EMBED_VIEWS_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "db/embed/call_gate.h"
#include "engine/store/pinned_reader.h"
#include "strata/sources.h"

namespace strata::embed {

// Owns the store's pins on behalf of views, which may outlive the store.
// Thread-safe.
class ViewPins {
 public:
  // Holds one reader until its own destruction, or Close.
  class Hold {
   public:
    Hold(std::shared_ptr<ViewPins> pins,
         std::shared_ptr<engine::PinnedReader> reader);
    ~Hold();
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;

    // Call for each read. Threads that share a view rarely write here.
    void Touch() {
      if (!used_.load(std::memory_order_relaxed))
        used_.store(true, std::memory_order_relaxed);
    }

   private:
    friend class ViewPins;
    std::atomic<bool> used_ = true;
    // Shared with the Db, which may be destroyed first. Its mutex guards the
    // rest.
    const std::shared_ptr<ViewPins> pins_;
    std::shared_ptr<engine::PinnedReader> reader_;  // null: not in the list
    Hold* next_ = nullptr;
    Hold** link_ = nullptr;           // the pointer to this one
    std::optional<Time> idle_since_;  // set once it is watched
  };

  bool empty() const;
  // The result tells whether one of the views that are open now has not been
  // read for a second. Its owner is then probably the caller, who is waiting.
  // Threads would not tell that, because bindings move calls between them. This
  // object must outlive the result.
  std::function<bool()> WatchForIdle();
  // Call when no call is in progress any more, before the store is destroyed.
  void Close();

 private:
  mutable Mutex mutex_;
  Hold* first_ GUARDED_BY(mutex_) = nullptr;
};

// One revision of an embedded store, held against compaction. Thread-safe.
class LocalView : public ViewSource {
 public:
  // REQUIRES: a Call of `calls`; `revision` passes CheckViewRevision
  LocalView(std::shared_ptr<CallGate> calls, std::shared_ptr<ViewPins> pins,
            std::shared_ptr<engine::PinnedReader> reader, Revision revision)
      : calls_(std::move(calls)),
        reader_(reader.get()),
        keyspace_(reader_->keyspace()),
        revision_(revision),
        is_kept_(revision < reader_->compacted()),
        hold_(std::move(pins), std::move(reader)) {}

  Revision revision() const override { return revision_; }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override;
  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override;
  void Touch() const { hold_.Touch(); }

 private:
  const std::shared_ptr<CallGate> calls_;  // the Db may be destroyed first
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

#endif  // STRATA_DB_EMBED_VIEWS_H_
