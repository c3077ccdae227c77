#include "recipes/testing/make_db.h"

#include <cstdlib>
#include <string>

#include "base/status.h"
#include "base/testing/fake_env.h"
#include "strata/client.h"
#include "strata/keys.h"
#include "strata/prefixed.h"

namespace strata {
namespace {

// In memory: these tests lose no power, and need not wait for a disk.
Db* EmbeddedDb() {
  static FakeEnv disk;
  static const std::unique_ptr<Db> db = [] {
    auto opened = Db::Open("store", {.btree = {.initial_mmap_bytes = 1 << 20},
                                     .durability = {DurabilityMode::kNone},
                                     .env = &disk});
    CHECK_OK(opened);
    return *std::move(opened);
  }();
  return db.get();
}

std::unique_ptr<Db> MakeView() {
  const char* const endpoint = std::getenv("STRATA_ENDPOINT");
  // All keys have the empty prefix.
  if (endpoint == nullptr) return Prefixed(EmbeddedDb(), "");
  auto client = Client::Connect(endpoint);
  CHECK_OK(client);
  return *std::move(client);
}

}  // namespace

// Uses the server at STRATA_ENDPOINT if that is set, else an embedded store.
// All tests share it, and each finds it empty.
std::unique_ptr<Db> MakeDb() {
  std::unique_ptr<Db> db = MakeView();
  for (const LeaseId lease : db->ListLeases().value()) {
    db->RevokeLease(lease).IgnoreError();  // it may just have expired
  }
  const Keys all = KeysWithPrefix("");
  CHECK_OK(db->DeleteRange({.range = all.range()}));
  return db;
}

}  // namespace strata
