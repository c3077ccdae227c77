#pragma once

#include <cstdint>
#include <forward_list>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "library/db/txn/local_store.h"
#include "library/db/unprefixed.h"

namespace strata::api {

// The way from a program's Db to its LocalStore. It does what the wrappers
// between the two would do: it adds their prefix and their author, and refuses
// a write past a transaction. The Db must outlive it.
class LocalAccess {
 public:
  explicit LocalAccess(Db* db)
      : inner_(Unprefixed::Of(db)),
        store_(Unprefixed::LocalStoreOf(inner_.db)) {}

  // Null if the Db has none. The methods below REQUIRE one.
  LocalStore* store() const { return store_; }

  // As in LocalStore, with the program's keys.
  StatusOr<std::optional<Record>> ReadAt(std::string_view key,
                                         Revision* at) const;
  StatusOr<std::optional<int64_t>> TryAdd(std::string_view key, int64_t delta,
                                          std::optional<Duration> ttl) const;
  StatusOr<bool> TryLoad(LocalStore::Piece piece) const;
  // `commit` has the stored keys.
  StatusOr<std::optional<WriteResult>> TryCommit(
      const LocalStore::Commit& commit) const;

  // Turns the program's keys into stored ones, which borrow from the argument
  // and from this object.
  class StoredKeys {
   public:
    explicit StoredKeys(const LocalAccess& access)
        : prefix_(access.inner_.prefix) {}

    bool adds_prefix() const { return !prefix_.empty(); }
    // An empty key stays empty, for the store to refuse.
    std::string_view operator()(std::string_view key) {
      if (prefix_.empty() || key.empty()) return key;
      return kept_.emplace_front(prefix_).append(key);
    }
    KeyRange operator()(const KeyRange& range);

   private:
    const std::string& prefix_;
    std::forward_list<std::string> kept_;
  };

 private:
  Status AdmitWrite() const;

  const Unprefixed inner_;
  LocalStore* const store_;
};

}  // namespace strata::api
