#pragma once

#include <functional>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "engine/store/txn_writes.h"
#include "library/db/forwarding_db.h"
#include "library/db/guard/guard.h"
#include "library/db/guard/guarded_local_store.h"
#include "library/db/guard/readers.h"
#include "library/db/txn/outside_writes.h"
#include "library/db/txn_shape.h"
#include "strata/db.h"

namespace strata::api {

// The object that a program holds. It forwards Db's calls through `Runner`,
// which is a Guard or has the same methods. `Base` is Db, Member or Client.
template <typename Base, typename Runner = Guard>
class GuardedDb : public ForwardingDb<GuardedDb<Base, Runner>, Base> {
 public:
  template <typename... Args>
  explicit GuardedDb(Args&&... args) : guard_(std::forward<Args>(args)...) {}

  Runner* guard() const { return &guard_; }
  // Call before the first use, if each Db of the guard has a LocalStore.
  void OfferLocalStore(bool gives_previews = false) {
    local_.emplace(&guard_, gives_previews);
  }

  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override {
    return this->ForwardWrite(
        [&](Db& db) { return GuardShrink(&db, std::move(progress)); });
  }
  Status Close() override { return guard_.Close(); }
  bool closed() const override { return guard_.closed(); }

  // For ForwardingDb.
  template <typename Request>
  Status AdmitChange(const Request& request) {
    if (current_attempt == 0) [[likely]] {
      return Status::Ok();
    }
    if constexpr (std::is_same_v<Request, TxnRequest>) {
      // The store refuses a malformed one.
      if (!Contain([&] { return CheckTxnShape(request); }).ok() ||
          !engine::HasWrite(request))
        return Status::Ok();
    }
    return RefuseOutsideWrite(this);
  }
  template <typename Body>
  std::invoke_result_t<Body, Base&> Forward(CallKind kind,
                                            const Body& body) const {
    return guard_.Run(kind,
                      [&](Db& db) { return body(static_cast<Base&>(db)); });
  }
  template <typename Reader>
  static auto WrapReader(Reader&& reader) {
    return GuardReader(std::forward<Reader>(reader));
  }

 private:
  Db* ForwardsTo(std::string* /*prefix*/) override { return this; }
  LocalStore* local_store() override { return local_ ? &*local_ : nullptr; }

  mutable Runner guard_;
  std::optional<GuardedLocalStore<Runner>> local_;
};

}  // namespace strata::api
