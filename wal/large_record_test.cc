// Records that are larger than a batch, or are written from their entry.

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "base/testing/fake_env.h"
#include "wal/borrowed_record.h"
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

constexpr uint64_t kBorrowed = BorrowedRecord::kLeastBytes;

void Lend(Ledger* ledger, Wal* wal, const raft::Entry& entry) {
  ledger->pending.emplace_back(entry);
  wal->AppendBorrowed(entry);
  ledger->Append(wal, MakeState(1, entry.index.value() - 1));
}

bool Reopens(Env* env, const WalOptions& options, Ledger ledger) {
  WalContent content;
  const auto wal = Wal::Open(env, "/wal", WalSnapshot{}, LogIndex(0), options,
                             Logger::Null(), &content);
  EXPECT_EQ(wal.status(), Status::Ok());
  return wal.ok() && ledger.Accept(content);
}

TEST(LargeRecordTest, ABorrowedEntryHasTheBytesOfACopiedOne) {
  for (const uint64_t batch_bytes : {kBorrowed / 2, kBorrowed * 2}) {
    const WalOptions options{.segment_bytes = 1 << 20,
                             .max_batch_bytes = batch_bytes};
    FakeEnv env;
    const auto lent = Wal::Create(&env, "/a", "m", options, Logger::Null());
    const auto copied = Wal::Create(&env, "/b", "m", options, Logger::Null());
    for (uint64_t i = 1; i <= 40; ++i) {
      const raft::Entry entry = MakeEntry(
          i, std::string(kBorrowed - 3 + i * i, static_cast<char>('a' + i)));
      (*lent)->AppendBorrowed(entry);
      (*copied)->AppendEncoded(entry.index, entry.term, EncodeEntry(entry));
      for (Wal* const wal : {lent->get(), copied->get()}) {
        if (i % 3 == 0) wal->AppendHardState(MakeState(1, i));
        ASSERT_EQ(i % 2 == 0 ? wal->Sync() : wal->Write(), Status::Ok());
      }
    }
    const auto names = env.List("/b").value();
    for (const std::string& name : names) {
      EXPECT_TRUE(ReadFile(&env, "/a/" + name, 2 << 20).value() ==
                  ReadFile(&env, "/b/" + name, 2 << 20).value())
          << name;
    }
  }
}

TEST(LargeRecordTest, APowerLossTearsABorrowedEntry) {
  const raft::Entry entry = MakeEntry(1, std::string(kBorrowed + 5, 'x'));
  for (const uint64_t batch_bytes : {kBorrowed / 2, kBorrowed * 2}) {
    const WalOptions options{.segment_bytes = 1 << 20,
                             .max_batch_bytes = batch_bytes};
    for (uint64_t point = 1;; ++point) {
      FakeEnv env;
      const auto wal = Wal::Create(&env, "/wal", "m", options, Logger::Null());
      Ledger ledger;
      env.PowerOffAt(point);
      Lend(&ledger, wal->get(), entry);
      const bool synced = ledger.Sync(wal->get()).ok();
      for (uint64_t seed = 0; seed < 10; ++seed) {
        const auto after = env.AfterPowerLoss(PowerLoss::Random(seed));
        ASSERT_TRUE(Reopens(after.get(), options, ledger)) << point;
      }
      if (synced) break;
    }
  }
}

TEST(LargeRecordTest, AFullDiskRetractsABorrowedEntry) {
  const WalOptions options{.segment_bytes = 1 << 20};
  for (uint64_t skip = 0; skip < 3; ++skip) {
    FakeEnv env;
    auto wal = Wal::Create(&env, "/wal", "m", options, Logger::Null()).value();
    env.Inject({.operation = DiskOperation::kWrite,
                .path_part = ".wal",
                .skip = skip,
                .status = ResourceExhaustedError("no space")});
    const raft::Entry large = MakeEntry(1, std::string(kBorrowed, 'x'));
    wal->AppendBorrowed(large);
    EXPECT_EQ(wal->Write().code(), Code::kResourceExhausted);
    Ledger ledger;
    const raft::Entry small = MakeEntry(1, "small");
    Lend(&ledger, wal.get(), small);
    ASSERT_EQ(ledger.Sync(wal.get()), Status::Ok());
    wal.reset();
    EXPECT_TRUE(Reopens(&env, options, ledger));
  }
}

}  // namespace
}  // namespace strata::wal
