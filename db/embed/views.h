#ifndef STRATA_DB_EMBED_VIEWS_H_
#define STRATA_DB_EMBED_VIEWS_H_

#include <memory>
#include <unordered_map>
#include <utility>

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
  const engine::PinnedReader* Add(std::shared_ptr<engine::PinnedReader> reader);
  void Remove(const engine::PinnedReader* reader);
  bool empty() const;
  // Call when no call is in progress any more, before the store is destroyed.
  void Close();

 private:
  mutable Mutex mutex_;
  std::unordered_map<const engine::PinnedReader*,
                     std::shared_ptr<engine::PinnedReader>>
      readers_ GUARDED_BY(mutex_);
};

// One revision of an embedded store, held against compaction. Thread-safe.
class LocalView : public ViewSource {
 public:
  // REQUIRES: a Call of `calls`; `reader` can read `revision`
  LocalView(std::shared_ptr<CallGate> calls, std::shared_ptr<ViewPins> pins,
            std::shared_ptr<engine::PinnedReader> reader, Revision revision)
      : calls_(std::move(calls)),
        pins_(std::move(pins)),
        reader_(pins_->Add(std::move(reader))),
        keyspace_(reader_->keyspace()),
        revision_(revision) {}
  ~LocalView() override { pins_->Remove(reader_); }

  Revision revision() const override { return revision_; }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override;

 private:
  // Both are shared with the Db, which may be destroyed first.
  const std::shared_ptr<CallGate> calls_;
  const std::shared_ptr<ViewPins> pins_;
  // Both are valid only inside a Call.
  const engine::PinnedReader* const reader_;
  const engine::Keyspace* const keyspace_;
  const Revision revision_;
};

// Refuses a request that a server would refuse before reading.
Status CheckRangeRequest(const RangeRequest& request);

}  // namespace strata::embed

#endif  // STRATA_DB_EMBED_VIEWS_H_
