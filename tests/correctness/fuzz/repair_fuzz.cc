// Fuzzes a whole repair. It writes a database that passes the B-tree's check,
// or fails and leaves no store behind. It reports no loss in an intact store.

#include <string>
#include <vector>

#include "engine/backends/btree_backend.h"
#include "node/repair/repair.h"
#include "tests/correctness/fuzz/damaged_store.h"

namespace strata::node::repair {
namespace {

void TestRepair(const fuzz::DamagedStore& store) {
  constexpr char kNewDatabase[] = "/new/member/snap/db";
  Env* const env = store.env.get();
  const StatusOr<RepairReport> report =
      RepairDirectory(fuzz::kDamagedDirectory, "/new",
                      {.quorum_lost = true,
                       .disable_auth = true,
                       .max_listed = 50,
                       .env = env});
  CHECK_EQ(env->Exists(kNewDatabase), report.ok()) << report.status();
  CHECK(!store.intact || report.value().complete);
  if (!report.ok()) return;
  CHECK_LE(report->lost_keys.size(), report->lost_key_count);
  CHECK(!report->complete ||
        report->lost_key_count + report->uncertain_key_count == 0);
  BtreeOptions options;
  options.initial_mmap_bytes = 0;
  const auto database =
      engine::OpenBtreeBackend(env, kNewDatabase, options, Logger::Null())
          .value();
  CHECK_OK(
      database->Check([](const std::string& fault) { CHECK(false) << fault; }));
}

}  // namespace
}  // namespace strata::node::repair

namespace strata::fuzz {

std::vector<std::string> Samples() { return DamagedStoreSamples(); }

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::node::repair::TestRepair(
      strata::fuzz::MakeDamagedStore({data, size}));
  return 0;
}
