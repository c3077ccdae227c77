// Records that are larger than a batch.

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "base/testing/fake_env.h"
#include "wal/format.h"
#include "wal/wal.h"
#include "wal/wal_suite.h"

namespace strata::wal {
namespace {

// Data that looks like later records, at every alignment.
std::string DataThatHoldsALog() {
  std::string data(2048, 'x');
  for (uint64_t shift = 0; shift < kLengthBytes; ++shift) {
    uint32_t crc = 0;
    AppendRecord(&data, RecordType::kEntry, std::string(100, 'a'), &crc);
    AppendRecord(&data, RecordType::kEntry, std::string(100, 'b'), &crc);
    data += 'x';
  }
  return data;
}

TEST(LargeRecordTest, APowerLossTearsItWhateverItHolds) {
  const WalOptions options{.segment_bytes = 16 << 10, .max_batch_bytes = 1024};
  for (uint64_t point = 1;; ++point) {
    FakeEnv env;
    const auto wal =
        Wal::Create(&env, "/wal", "metadata", options, Logger::Null()).value();
    Ledger ledger;
    env.PowerOffAt(point);
    ledger.Append(wal.get(), MakeEntry(1, DataThatHoldsALog()));
    if (ledger.Sync(wal.get()).ok()) break;
    for (uint64_t seed = 0; seed < 30; ++seed) {
      const auto after = env.AfterPowerLoss(PowerLoss::Random(seed));
      WalContent content;
      ASSERT_EQ(Wal::Open(after.get(), "/wal", WalSnapshot{}, LogIndex(0),
                          options, Logger::Null(), &content)
                    .status(),
                Status::Ok())
          << "point " << point << ", seed " << seed;
      EXPECT_TRUE(Ledger(ledger).Accept(content));
    }
  }
}

}  // namespace
}  // namespace strata::wal
