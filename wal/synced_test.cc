// The log records how far it was synced, and so does not take damage for a torn
// end, nor a torn end for damage.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <string>
#include <tuple>

#include "base/bytes.h"
#include "base/testing/fake_env.h"
#include "wal/log_files.h"
#include "wal/reader.h"
#include "wal/synced_file.h"
#include "wal/wal.h"
#include "wal/wal_suite.h"

namespace strata::wal {
namespace {

using testing::HasSubstr;

constexpr char kDirectory[] = "/wal";
const WalOptions kOptions = {.segment_bytes = 32 << 10};

std::string PathOf(std::string_view name) { return JoinPath(kDirectory, name); }

std::map<std::string, std::string> Files(Env* env) {
  std::map<std::string, std::string> files;
  for (const std::string& name : env->List(kDirectory).value()) {
    files[name] = ReadFile(env, PathOf(name), 1 << 20).value();
  }
  return files;
}

std::unique_ptr<File> Edit(Env* env, const std::string& path) {
  return env->Open(path, OpenMode::kReadWrite).value();
}

StatusOr<WalContent> Open(Env* env, const WalOptions& options = kOptions) {
  WalContent content;
  RETURN_IF_ERROR(Wal::Open(env, kDirectory, {}, LogIndex(), options,
                            Logger::Null(), &content)
                      .status());
  return content;
}

class SyncedTest : public testing::Test {
 protected:
  // Each entry has a sector of zeros, so that any damage in it looks torn.
  void Append(int entries, bool sync = true) {
    for (int i = 0; i < entries; ++i) {
      const raft::Entry entry =
          MakeEntry(++entries_, "<" + std::string(1100, '\0') + ">");
      wal_->AppendEncoded(entry.index, entry.term, raft::EncodeEntry(entry));
      ASSERT_EQ(sync ? wal_->Sync() : wal_->Write(), Status::Ok());
    }
  }
  std::unique_ptr<FakeEnv> AfterKill() const {
    return env_.AfterPowerLoss(PowerLoss::Everything());
  }
  LogPlace Synced() { return *ReadSyncedPlace(&env_, kDirectory).value(); }
  std::string Last() { return PathOf(Synced().segment.ToString()); }

  void ExpectRefused(FakeEnv* env, const std::string& text) {
    const auto before = Files(env);
    const Status status = Open(env).status();
    EXPECT_EQ(status.code(), Code::kDataLoss);
    EXPECT_THAT(status.message(), HasSubstr(Last() + " offset "));
    EXPECT_THAT(status.message(), HasSubstr(text));
    EXPECT_TRUE(Files(env) == before);
  }

  FakeEnv env_{{.file_bytes_max = 1 << 20}};
  std::unique_ptr<Wal> wal_ =
      Wal::Create(&env_, kDirectory, "id", kOptions, Logger::Null()).value();
  uint64_t entries_ = 0;
};

TEST_F(SyncedTest, AfterAKillEachZeroedSectorIsDamage) {
  Append(40);
  int refused = 0;
  for (uint64_t at = kSectorBytes; at < Synced().offset; at += kSectorBytes) {
    const auto env = AfterKill();
    const auto before = Files(env.get());
    CHECK_OK(Edit(env.get(), Last())->WriteAt(at, std::string(512, '\0')));
    if (Files(env.get()) == before) continue;
    ExpectRefused(env.get(), "(entry 40)");
    ++refused;
  }
  EXPECT_GT(refused, 10);
}

TEST_F(SyncedTest, AfterAKillEachCutIsDamage) {
  Append(40);
  for (uint64_t size = 0; size < Synced().offset; size += kLengthBytes) {
    const auto env = AfterKill();
    CHECK_OK(Edit(env.get(), Last())->Resize(size));
    ExpectRefused(env.get(), "");
  }
}

TEST_F(SyncedTest, AnOlderCopyOfTheLastSegmentIsDamage) {
  Append(5);
  const std::string older = ReadFile(&env_, Last(), 1 << 20).value();
  Append(1);
  const auto env = AfterKill();
  CHECK_OK(WriteFileAtomically(env.get(), Last(), older));
  ExpectRefused(env.get(), "the log ends here");
}

TEST_F(SyncedTest, ALongerSegmentOfAnotherLogIsDamage) {
  Append(1);
  const auto env = AfterKill();
  const auto other = Wal::Create(&env_, "/other", "id", {}, Logger::Null());
  const raft::Entry entry = MakeEntry(1, std::string(5000, 'x'));
  (*other)->Append({&entry, 1}, {});
  CHECK_OK((*other)->Sync());
  const std::string path = JoinPath("/other", SegmentName().ToString());
  CHECK_OK(
      WriteFileAtomically(env.get(), Last(), *ReadFile(&env_, path, 1 << 20)));
  ExpectRefused(env.get(), "from another log");
}

TEST_F(SyncedTest, AMissingLastSegmentShowsEvenAfterAPowerLoss) {
  Append(40);
  ASSERT_GT(Synced().segment.sequence, 0U);
  const auto env = env_.AfterPowerLoss(PowerLoss::Nothing());
  CHECK_OK(env->Remove(Last()));
  ExpectRefused(env.get(), "the segment is missing");
}

TEST_F(SyncedTest, ACloseMakesThePlaceDurable) {
  Append(5);
  wal_.reset();
  const auto env = env_.AfterPowerLoss(PowerLoss::Nothing());
  EXPECT_EQ(ReadSyncedPlace(env.get(), kDirectory).value(), Synced());
  EXPECT_EQ(Synced().last_index, LogIndex(5));
}

TEST_F(SyncedTest, AfterAPowerLossALaterBatchProvesDamage) {
  Append(9);
  const uint64_t ninth = Synced().offset - 100;
  Append(1);
  const auto env = env_.AfterPowerLoss(PowerLoss::Nothing());
  ASSERT_EQ(ReadSyncedPlace(env.get(), kDirectory).value(), std::nullopt);
  env->FlipBit(Last(), ninth, 0);
  ExpectRefused(env.get(), "the log was synced up to offset");
}

TEST_F(SyncedTest, NoWriteNeedsASecondSync) {
  int syncs = 0;
  env_.SetObserver([&](const DiskAccess& access) {
    syncs += access.operation == DiskOperation::kSync ||
             access.operation == DiskOperation::kSyncDir;
  });
  Append(20);
  EXPECT_EQ(syncs, 20);
  env_.SetObserver(nullptr);
}

// The marks in the copy are not at their own offsets.
TEST_F(SyncedTest, ACopyOfALogInATornBatchProvesNothing) {
  Append(3);
  const LogPlace synced = Synced();
  const std::string copy = ReadFile(&env_, Last(), 1 << 20)->substr(0, 2400);
  for (uint64_t shift = 0; shift < kLengthBytes; ++shift) {
    const raft::Entry entry =
        MakeEntry(++entries_, std::string(1024 + shift, 'x') + copy);
    wal_->Append({&entry, 1}, {});
  }
  CHECK_OK(wal_->Write());
  ASSERT_EQ(Synced(), synced);
  const auto env = AfterKill();
  CHECK_OK(Edit(env.get(), Last())
               ->WriteAt((synced.offset / 512 + 1) * 512, std::string(512, 0)));
  EXPECT_EQ(Open(env.get()).value().entries.size(), 3U);
}

TEST_F(SyncedTest, ATornEndIsSavedBeforeItIsCut) {
  Append(3);
  const uint64_t end = Synced().offset;
  Append(2, /*sync=*/false);
  const auto env = AfterKill();
  for (int life = 0; life < 6; ++life) {
    std::string torn = ReadFile(&env_, Last(), 1 << 20)->substr(end);
    torn.resize(torn.find_last_not_of('\0') + 1);
    torn[100] = static_cast<char>(life + 1);
    CHECK_OK(Edit(env.get(), Last())->WriteAt(end, torn));
    const WalContent content = Open(env.get()).value();
    EXPECT_EQ(content.entries.size(), 3U);
    const std::string text = content.cut_tail.value_or("");
    env->Crash(PowerLoss::Nothing());
    EXPECT_EQ(
        ReadFile(env.get(), text.substr(text.rfind(' ') + 1), 1 << 20).value(),
        torn);
  }
  EXPECT_EQ(Files(env.get()).size(), 2U + 4) << "the newest four are kept";
}

TEST_F(SyncedTest, ACutIsRememberedUntilTheLogGrows) {
  Append(3);
  Append(1, /*sync=*/false);
  const auto env = AfterKill();
  EXPECT_FALSE(Open(AfterKill().get()).value().ends_at_cut);
  env->FlipBit(Last(), Synced().offset + 100, 0);
  EXPECT_TRUE(Open(env.get()).value().ends_at_cut);
  WalContent content;
  wal_ = Wal::Open(env.get(), kDirectory, {}, LogIndex(), kOptions,
                   Logger::Null(), &content)
             .value();
  EXPECT_TRUE(content.ends_at_cut && !content.cut_tail);
  entries_ = 3;
  Append(1);
  wal_.reset();
  EXPECT_FALSE(Open(env.get()).value().ends_at_cut);
}

TEST_F(SyncedTest, ASegmentOfAnOddSizeMayEndInLessThanALengthField) {
  Append(3);
  const auto env = AfterKill();
  CHECK_OK(Edit(env.get(), Last())->Resize(Synced().offset + 1));
  EXPECT_EQ(Open(env.get()).value().entries.size(), 3U);
}

TEST_F(SyncedTest, AFullDiskDoesNotKeepALogWithATornEndClosed) {
  Append(3);
  Append(1, /*sync=*/false);
  const auto env = AfterKill();
  env->FlipBit(Last(), Synced().offset + 100, 0);
  CHECK_OK(env->Remove(PathOf(kSyncedFile)));
  env->SetCapacity(env->UsedBytes());
  EXPECT_THAT(Open(env.get()).value().cut_tail.value_or(""),
              HasSubstr("not saved"));
}

// As etcd and earlier releases do.
TEST_F(SyncedTest, AProgramThatIgnoresTheFileMayContinueTheLog) {
  Append(3);
  const std::string stale = Files(&env_)[kSyncedFile];
  for (int round = 0; round < 4; ++round) {
    Append(15);
    const WalSnapshot start = {LogIndex(entries_ - 1), Term(1)};
    wal_->AppendHardState(MakeState(1, entries_));
    wal_->AppendSnapshot(start);
    CHECK_OK(wal_->Sync());
    CHECK_OK(wal_->ReleaseTo(start.index, /*keep=*/1));
    const auto env = AfterKill();
    CHECK_OK(WriteFileAtomically(env.get(), PathOf(kSyncedFile), stale));
    WalContent content;
    EXPECT_EQ(Wal::Open(env.get(), kDirectory, start, LogIndex(), kOptions,
                        Logger::Null(), &content)
                  .status(),
              Status::Ok());
    EXPECT_EQ(ReadSyncedPlace(env.get(), kDirectory).value(), Synced());
  }
}

TEST_F(SyncedTest, DamageToTheFileItselfCostsNothing) {
  Append(3);
  for (uint64_t at = 0; at < Files(&env_)[kSyncedFile].size(); ++at) {
    const auto env = AfterKill();
    env->FlipBit(PathOf(kSyncedFile), at, 3);
    EXPECT_EQ(ReadSyncedPlace(env.get(), kDirectory).value(), Synced());
    CHECK_OK(Edit(env.get(), PathOf(kSyncedFile))->Resize(at));
    EXPECT_EQ(Open(env.get()).value().entries.size(), 3U);
  }
}

// The bytes of format 9, worked out from format.md.
TEST(SyncedFormatTest, TheFileAndAMarkKeepTheirBytes) {
  FakeEnv env;
  CHECK_OK(env.MakeDirs(kDirectory));
  const LogPlace place = {{3, LogIndex(42)}, 4096, 0x01020304, LogIndex(50)};
  CHECK_OK(SyncedFile(&env, kDirectory, /*map_anywhere=*/false).Set(place));
  const std::string slot =
      "03000000000000002a000000000000000010000000000000"
      "3200000000000000040302019dccda59";
  EXPECT_EQ(ToHex(Files(&env)[kSyncedFile]), slot + slot);
  EXPECT_EQ(ReadSyncedPlace(&env, kDirectory).value(), place);
  std::string record;
  uint32_t crc = 0;
  AppendRecord(&record, RecordType::kEntry, "hi", &crc, SyncMark(3, 4096));
  EXPECT_EQ(ToHex(record),
            "1200000000000086080210bf81ccee0c10c2b3f7ac0f1a026869000000000000");
}

TEST(UsualFrameTest, ItAcceptsOnlyWhatTheFullParserDoes) {
  int accepted = 0;
  for (const size_t bytes : {1, 20, 127, 128, 20'000}) {
    std::string record;
    auto crc = static_cast<uint32_t>(bytes);
    AppendRecord(&record, RecordType::kEntry, std::string(bytes, 'x'), &crc);
    for (size_t bit = 0; bit < 8 * kRecordHeadBytes; ++bit) {
      std::string flipped = record + std::string(32, '\0');
      flipped[bit / 8] ^= static_cast<char>(1 << bit % 8);
      Frame usual;
      if (!ParseUsualFrame(flipped, &usual)) continue;
      ++accepted;
      const Frame full = ParseFrame(flipped, 0);
      ASSERT_EQ(full.kind, Frame::Kind::kRecord) << bytes << " " << bit;
      EXPECT_EQ(std::tie(usual.bytes, usual.record.type, usual.record.crc,
                         usual.record.data),
                std::tie(full.bytes, full.record.type, full.record.crc,
                         full.record.data));
    }
  }
  EXPECT_GT(accepted, 300);
}

// On a real disk, the file is soon written through a mapping.
TEST(SyncedFileTest, AnotherReaderSeesEachPlace) {
  const std::string directory = JoinPath(std::getenv("TEST_TMPDIR"), "places");
  const auto wal = Wal::Create(Env::Posix(), directory, "id",
                               {.map_anywhere = true}, Logger::Null());
  for (uint64_t index = 1; index <= 30; ++index) {
    const raft::Entry entry = MakeEntry(index, "data");
    (*wal)->Append({&entry, 1}, {});
    ASSERT_EQ((*wal)->Sync(), Status::Ok());
    EXPECT_EQ(ReadSyncedPlace(Env::Posix(), directory).value()->last_index,
              LogIndex(index));
  }
}

}  // namespace
}  // namespace strata::wal
