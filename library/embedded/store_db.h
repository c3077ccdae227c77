#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/errors.h"
#include "engine/history/state/kept_state.h"
#include "library/db/changes.h"
#include "library/embedded/call_gate.h"
#include "library/embedded/held_store.h"
#include "library/embedded/own_result.h"
#include "library/embedded/store_reads.h"
#include "library/embedded/views.h"
#include "node/expirer.h"
#include "strata/db.h"

namespace strata::embed {

// The reads of every Db that has a store in this process: NodeDb, ReadOnlyDb
// and SharedDb. A new read-only call is one more method here.
//
// Each read registers with calls(), so that Close waits for it. It then waits
// until the store may be read, and reads it. `Derived` supplies the store, as
// one of
//
//   const engine::Store& source() const;
//   const CurrentStore& source() const;
//
// and it may replace the hooks below. They are not virtual, so that Get pays
// only for those that its kind of Db needs. To close the Db, `Derived` closes
// and drains calls(), and then closes pins().
template <typename Derived>
class StoreDb : public Db {
 public:
  StatusOr<std::optional<Record>> Get(std::string_view key,
                                      Revision revision) override {
    return ReadKey(key, revision, [&](HeldStore store) {
      return ReadRecord(*store, key, revision);
    });
  }
  StatusOr<std::optional<RecordWithDeadline>> GetWithDeadline(
      std::string_view key, Revision revision) override {
    return ReadKey(key, revision, [&](HeldStore store) {
      return ReadWithDeadline(*store, key, revision);
    });
  }
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) override {
    return ReadKey(key, Revision(), [&](HeldStore store) {
      return api::RetryIfOvertaken(
          [&] { return ReadHistory(*store, key, options); });
    });
  }

  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    RETURN_IF_ERROR(CheckRangeRequest(request));
    return ReadRange(request.range, request.revision, [&](HeldStore store) {
      StatusOr<RangeResult> result = store->Range(request);
      if (result.ok()) OwnBytes(&*result);
      return result;
    });
  }
  StatusOr<ReadView> NewView(Revision revision) const override {
    return ReadRange(kAllKeys, revision, [&](HeldStore store) {
      return store.NewView(&pins_, revision);
    });
  }
  ChangeIterator Changes(const ChangesOptions& options) override {
    return ReadRange(kAllKeys, options.until, [&](HeldStore store) {
      return store.NewChanges(&pins_, calls_, options);
    });
  }
  DiffIterator Diff(const DiffOptions& options) const override {
    if (options.skip_gaps) return Db::Diff(options);
    return ReadRange(kAllKeys, options.to, [&](HeldStore store) {
      return store.NewDiff(&pins_, options);
    });
  }

  StatusOr<Revision> CurrentRevision() const override {
    return ReadKeyless(
        [](HeldStore store) { return StatusOr(store->revision()); });
  }
  StatusOr<Revision> RevisionAt(Timestamp time) const override {
    return ReadKeyless([&](HeldStore store) {
      return ReadRevisionAt(*store, time, derived().CheckedWallNow());
    });
  }
  StatusOr<std::vector<KeptPrefix>> ListKeepRules() const override {
    return ReadKeyless([](HeldStore store) {
      return StatusOr(engine::KeptState(*store->Pin()->keyspace()).ListRules());
    });
  }
  StatusOr<Revision> PurgedRevision() const override {
    return ReadKeyless([](HeldStore store) {
      return StatusOr(engine::KeptState(*store->Pin()->keyspace()).purged());
    });
  }
  StatusOr<std::vector<HistoryGap>> Gaps(
      const GapOptions& options) const override {
    return ReadKeyless(
        [&](HeldStore store) { return ReadGaps(*store, options); });
  }

  bool closed() const override { return calls_->closed(); }

 protected:
  using Call = CallGate::Call;
  static constexpr KeyRange kAllKeys = node::Expirer::kAllKeys;

  // These three call `body` with a HeldStore and return its result, or the
  // error that has prevented the read. The first two are for reads that could
  // return an expired key, and so first wait for such keys to be deleted.
  template <typename Body>
  [[gnu::always_inline]] auto ReadKey(std::string_view key, Revision revision,
                                      const Body& body) const {
    if (key.empty()) return ResultOf<Body>(errors::EmptyKey());
    return Read([&] { return derived().BeforeKeyRead(key, revision); }, body);
  }
  template <typename Body>
  auto ReadRange(const KeyRange& range, Revision revision,
                 const Body& body) const {
    return Read([&] { return derived().BeforeRead(range, revision); }, body);
  }
  template <typename Body>
  auto ReadKeyless(const Body& body) const {
    return Read([&] { return derived().BeforeKeylessRead(); }, body);
  }
  // As api::LocalStore::ReadAt.
  StatusOr<std::optional<Record>> ReadKeyAt(std::string_view key,
                                            Revision* at) const {
    return ReadKey(key, *at, [&](HeldStore store) {
      if (*at == Revision()) *at = store->revision();
      return ReadUncompactedRecord(*store, key, *at);
    });
  }

  // The hooks that `Derived` may replace. They run inside a Call, so Close
  // waits for them. The first three wait until the store may be read: until it
  // has caught up with other writers, and has deleted the expired keys that the
  // read would see.
  Status BeforeKeylessRead() const { return Status::Ok(); }
  Status BeforeRead(const KeyRange& /*range*/, Revision /*revision*/) const {
    return Status::Ok();
  }
  Status BeforeKeyRead(std::string_view key, Revision revision) const {
    return derived().BeforeRead({.key = key}, revision);
  }
  // The wall time by which history ages, if it is known to be trustworthy. See
  // Node::CheckedWallNow.
  std::optional<int64_t> CheckedWallNow() const { return std::nullopt; }

  CallGate* calls() const { return calls_.get(); }
  // Shares the gate that counts the calls in progress with an object that may
  // outlive the Db, such as an iterator.
  const std::shared_ptr<CallGate>& shared_calls() const { return calls_; }
  ViewPins* pins() const { return &pins_; }

 private:
  template <typename Body>
  using ResultOf = std::invoke_result_t<Body, HeldStore>;

  const Derived& derived() const { return static_cast<const Derived&>(*this); }

  template <typename Wait, typename Body>
  [[gnu::always_inline]] ResultOf<Body> Read(const Wait& wait,
                                             const Body& body) const {
    const Call call(calls());
    if (call.refused()) return ResultOf<Body>(StoreClosedError());
    if (Status ready = wait(); !ready.ok()) [[unlikely]] {
      return ResultOf<Body>(std::move(ready));
    }
    return WithStore(derived().source(), body);
  }

  const std::shared_ptr<CallGate> calls_ = std::make_shared<CallGate>();
  mutable ViewPins pins_{calls_};
};

}  // namespace strata::embed
