// A program that keeps its settings in a Strata or etcd cluster:
//
//   client http://10.0.0.1:2379 http://10.0.0.2:2379 http://10.0.0.3:2379
#include <strata/client.h>

#include <chrono>
#include <iostream>

namespace {

int Fail(const strata::Status& status) {
  std::cerr << status << "\n";
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  strata::ClientOptions options;
  options.endpoints.assign(argv + 1, argv + argc);
  options.call_timeout = std::chrono::seconds(5);
  auto db = strata::Client::Connect(options);
  if (!db.ok()) return Fail(db.status());

  const auto put = (*db)->Put("settings/color", "blue");
  if (!put.ok()) return Fail(put.status());
  const auto color = (*db)->Get("settings/color");
  if (!color.ok()) return Fail(color.status());
  std::cout << "the color is " << (**color)->value << "\n";

  // Writes only if the key is unchanged since the put.
  strata::TxnRequest txn;
  txn.compare.push_back({.range = {.key = "settings/color", .end = {}},
                         .target = strata::CompareTarget::kMod,
                         .number = put->revision.value()});
  txn.success.emplace_back(
      strata::PutRequest{.key = "settings/color", .value = "red"});
  const auto changed = (*db)->Txn(txn);
  if (!changed.ok()) return Fail(changed.status());
  std::cout << (changed->succeeded ? "changed it to red\n"
                                   : "another client changed it\n");

  // A serializable read is answered by one member alone, and may be stale.
  const auto nearby = (*db)->With({.serializable = true});
  const auto seen = nearby->Get("settings/color");
  if (!seen.ok()) return Fail(seen.status());
  std::cout << "a member says " << (**seen)->value << "\n";
  return 0;
}
