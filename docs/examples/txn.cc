// A transaction that reads before it decides, a conditional transaction, and a
// read-modify-write.
//
//   bazel run //docs/examples:txn -- /tmp/strata-example
#include "strata/txn.h"

#include <strata/db.h>
#include <strata/transaction.h>

#include <iostream>
#include <optional>
#include <string>
#include <string_view>

namespace {

strata::Status Run(const std::string& directory) {
  STRATA_ASSIGN_OR_RETURN(auto db, strata::Db::Open(directory));
  STRATA_RETURN_IF_ERROR(db->Put("account/ann", "110").status());
  STRATA_RETURN_IF_ERROR(db->Put("account/bob", "90").status());

  const auto transfer = [](strata::Transaction& txn) -> strata::Status {
    STRATA_ASSIGN_OR_RETURN(auto frozen, txn.Get("frozen"));
    STRATA_ASSIGN_OR_RETURN(auto left, txn.Increment("account/ann", -10));
    if (frozen || left < 0) return strata::FailedPreconditionError("refused");
    return txn.Increment("account/bob", 10).status();
  };
  STRATA_RETURN_IF_ERROR(strata::Transact(db.get(), transfer).status());

  const auto close_empty = [](strata::Transaction& txn) -> strata::Status {
    strata::Iterator it = txn.NewIterator({.prefix = "account/"});
    for (const strata::KeyValue& kv : it) {
      if (kv.value == "0") txn.Delete(kv.key);
    }
    return it.status();
  };
  STRATA_RETURN_IF_ERROR(
      strata::Transact(db.get(), close_empty, {.exclusive = true}).status());

  // Transfers 30 if both balances are still the expected ones.
  using strata::Get, strata::Put, strata::Value, strata::Version;
  auto moved = strata::Txn()
                   .If(Value("account/ann") == "100",
                       Value("account/bob") == "100", Version("frozen") == 0)
                   .Then(Put("account/ann", "70"), Put("account/bob", "130"))
                   .Else(Get("frozen"))
                   .Commit(db.get());
  STRATA_RETURN_IF_ERROR(moved.status());
  std::cout << (moved->succeeded ? "moved" : "not moved") << "\n";

  // Retries if another writer changes the key in between.
  const auto pay = [](std::optional<std::string_view> now) {
    return std::to_string(std::stoi(std::string(now.value_or("0"))) - 5);
  };
  STRATA_RETURN_IF_ERROR(db->Update("account/ann", pay).status());
  STRATA_ASSIGN_OR_RETURN(auto ann, db->Get("account/ann"));
  if (ann) std::cout << "ann has " << (*ann)->value << "\n";
  return db->Close();
}

}  // namespace

int main(int argc, char** argv) {
  const strata::Status status = Run(argc > 1 ? argv[1] : "strata-example");
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
