#pragma once

#include <memory>
#include <utility>

#include "base/status.h"
#include "engine/store/store.h"
#include "library/embedded/call_gate.h"
#include "library/embedded/read_only_watch.h"
#include "library/embedded/views.h"
#include "strata/db.h"

namespace strata::embed {

// The store that one read uses. It is valid until that read returns.
//
// A node's store exists until its Db is closed, and only that node writes its
// files. A read-only store may be replaced at any time, and etcd may overwrite
// its files. So the views and iterators of a read-only store keep it alive, and
// call ReadOnlyStore::CheckIntact after each of their reads.
class HeldStore {
 public:
  explicit HeldStore(const engine::Store* store) : store_(store) {}
  explicit HeldStore(const CurrentStore::Pointer* read_only)
      : store_(&(*read_only)->store()), read_only_(read_only) {}

  const engine::Store& operator*() const { return *store_; }
  const engine::Store* operator->() const { return store_; }
  // REQUIRES: the store is read-only
  const node::ReadOnlyStore& read_only() const { return **read_only_; }

  // The views and iterators that these return may outlive the read, and even
  // the Db that owns `pins` and `calls`. REQUIRES: the caller holds a Call,
  // which keeps the Db from closing.
  StatusOr<ReadView> NewView(ViewPins* pins, Revision revision) const;
  ChangeIterator NewChanges(ViewPins* pins, std::shared_ptr<CallGate> calls,
                            const ChangesOptions& options) const;
  DiffIterator NewDiff(ViewPins* pins, const DiffOptions& options) const;

 private:
  std::shared_ptr<engine::PinnedReader> Pin() const;

  const engine::Store* const store_;
  // Null if the store belongs to a node, and so is not read-only.
  const CurrentStore::Pointer* const read_only_ = nullptr;
};

// Calls `body` with a HeldStore for `store`, and returns its result, which is a
// StatusOr or an iterator.
template <typename Body>
[[gnu::always_inline]] inline auto WithStore(const engine::Store& store,
                                             const Body& body) {
  return body(HeldStore(&store));
}

// Calls `body` with the latest state of a read-only store. A StatusOr that
// `body` returns must own its bytes, because only one check, right after the
// read, verifies that etcd has not overwritten the files.
template <typename Body>
[[gnu::always_inline]] inline auto WithStore(const CurrentStore& current,
                                             const Body& body) {
  using Result = decltype(body(std::declval<HeldStore>()));
  const StatusOr<CurrentStore::Pointer> latest = current.Latest();
  Result result =
      latest.ok() ? body(HeldStore(&*latest)) : Result(latest.status());
  // A result without ok() is an iterator, which calls CheckIntact itself.
  if constexpr (requires { result.ok(); }) {
    if (latest.ok()) {
      Status intact = (*latest)->CheckIntact();
      if (!intact.ok()) result = std::move(intact);
    }
  }
  return result;
}

}  // namespace strata::embed
