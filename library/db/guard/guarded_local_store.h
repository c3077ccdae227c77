#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "library/db/call_kind.h"
#include "library/db/txn/local_store.h"
#include "library/db/unprefixed.h"

namespace strata::api {

// The LocalStore of a GuardedDb. It forwards to that of the guarded Db.
template <typename Runner>
class GuardedLocalStore final : public LocalStore {
 public:
  GuardedLocalStore(Runner* guard, bool gives_previews)
      : guard_(guard), gives_previews_(gives_previews) {}

  bool gives_previews() const override { return gives_previews_; }
  StatusOr<std::optional<Record>> ReadAt(std::string_view key,
                                         Revision* at) override {
    return Run(CallKind::kGet, &LocalStore::ReadAt, key, at);
  }
  StatusOr<std::optional<WriteResult>> TryCommit(
      const Commit& commit) override {
    return Run(CallKind::kWrite, &LocalStore::TryCommit, commit);
  }
  StatusOr<std::optional<int64_t>> TryAdd(const Addition& addition) override {
    return Run(CallKind::kWrite, &LocalStore::TryAdd, addition);
  }
  StatusOr<bool> TryLoad(const Piece& piece) override {
    return Run(CallKind::kWrite, &LocalStore::TryLoad, piece);
  }
  Status AwaitDurable(Revision revision) override {
    return Run(CallKind::kRead, &LocalStore::AwaitDurable, revision);
  }
  StatusOr<Revision> BeginExclusive(uint64_t attempt) override {
    return Run(CallKind::kWrite, &LocalStore::BeginExclusive, attempt);
  }
  // As a read, it is admitted without a reserve of memory.
  Status EndExclusive(uint64_t attempt) override {
    // The hold has ended with a store that has failed.
    if constexpr (requires { guard_->domain(); }) {
      if (guard_->domain()->failed()) return Status::Ok();
    }
    return Run(CallKind::kRead, &LocalStore::EndExclusive, attempt);
  }

 private:
  template <typename Method, typename... Args>
  [[gnu::always_inline]] auto Run(CallKind kind, Method method,
                                  const Args&... args) {
    return guard_->Run(kind, [&](Db& db) {
      return (Unprefixed::LocalStoreOf(&db)->*method)(args...);
    });
  }

  Runner* const guard_;
  const bool gives_previews_;
};

}  // namespace strata::api
