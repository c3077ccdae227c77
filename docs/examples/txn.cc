// A conditional transaction, a read-modify-write, and a transaction that reads
// before it decides.
//
//   bazel run //docs/examples:txn -- /tmp/strata-example
#include "strata/txn.h"

#include <strata/db.h>
#include <strata/transaction.h>

#include <cstdio>
#include <optional>
#include <string>
#include <string_view>

namespace {

using strata::Get;
using strata::Put;
using strata::Txn;
using strata::Value;
using strata::Version;

int Fail(const strata::Status& status) {
  std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return 1;
}

strata::Status Transfer(strata::Db* db) {
  const auto transfer = [](strata::Transaction& txn) -> strata::Status {
    STRATA_ASSIGN_OR_RETURN(auto frozen, txn.Get("frozen"));
    STRATA_ASSIGN_OR_RETURN(auto left, txn.Increment("account/ann", -10));
    if (frozen || left < 0) return strata::FailedPreconditionError("refused");
    return txn.Increment("account/bob", 10).status();
  };
  return strata::Transact(db, transfer).status();
}

int Run(const std::string& directory) {
  auto opened = strata::Db::Open(directory);
  if (!opened.ok()) return Fail(opened.status());
  strata::Db* const db = opened->get();
  for (const char* account : {"account/ann", "account/bob"}) {
    if (auto put = db->Put(account, "100"); !put.ok()) {
      return Fail(put.status());
    }
  }

  // Transfers 30 if both balances are still the expected ones.
  auto moved = Txn()
                   .If(Value("account/ann") == "100",
                       Value("account/bob") == "100", Version("frozen") == 0)
                   .Then(Put("account/ann", "70"), Put("account/bob", "130"))
                   .Else(Get("frozen"))
                   .Commit(db);
  if (!moved.ok()) return Fail(moved.status());
  std::printf("%s\n", moved->succeeded ? "moved" : "not moved");

  // Retries if another writer changes the key in between.
  auto paid =
      db->Update("account/ann", [](std::optional<std::string_view> now) {
        return std::to_string(std::stoi(std::string(now.value_or("0"))) + 5);
      });
  if (!paid.ok()) return Fail(paid.status());
  if (strata::Status done = Transfer(db); !done.ok()) return Fail(done);
  auto ann = db->Get("account/ann");
  if (!ann.ok()) return Fail(ann.status());
  std::printf("ann has %s\n", std::string((**ann)->value).c_str());
  if (strata::Status closed = db->Close(); !closed.ok()) return Fail(closed);
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  return Run(argc > 1 ? argv[1] : "strata-example");
}
