#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "library/c/store.h"
#include "strata/transaction.h"

namespace strata::c {

// The object behind a strata_transaction.
struct OpenTransaction : StoreUser {
  using Handle = strata_transaction;
  static constexpr std::string_view kType = "strata_transaction";

  OpenTransaction(StorePtr store, std::unique_ptr<Transaction> begun)
      : StoreUser(std::move(store)), txn(std::move(begun)) {}
  ~OpenTransaction() override {
    const MutexLock lock(mutex.get());
    txn.reset();
  }

  // Its iterators share only the mutex, so that they do not prolong its turn.
  const std::shared_ptr<Mutex> mutex = std::make_shared<Mutex>();
  std::unique_ptr<Transaction> txn GUARDED_BY(*mutex);
  std::atomic<int64_t> written = 0;  // the revision that it has made
};

}  // namespace strata::c
