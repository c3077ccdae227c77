// The time table, with a store on top of it and other programs in between.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/testing/fake_env.h"
#include "engine/index/time_block.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "engine/read/stamps.h"
#include "engine/store/pinned_reader.h"
#include "engine/testing/disk_bed.h"

namespace strata::engine {
namespace {

class TimesTest : public ::testing::Test {
 protected:
  // Revision r is written r milliseconds after this.
  static constexpr int64_t kStart = 1'700'000'000'000'000;

  TimesTest() { Open(); }
  void Open() { bed_.emplace(&env_, StoreOptions()); }
  void Close() {
    CHECK_OK(store()->Close());
    bed_.reset();
  }
  Store* store() { return bed_->store(); }

  void WriteUpTo(int64_t last, const std::string& user = "") {
    for (int64_t next = store()->revision().value() + 1; next <= last; ++next) {
      store()->SetStamp({kStart + 1000 * next, user});
      CHECK_OK(store()->Put({.key = "k", .value = std::to_string(next)}));
      bed_->EndEntry();
    }
  }
  void Work() { bed_->Work(std::chrono::seconds(1)); }

  std::string At(int64_t revision) {
    const Timestamp time(std::chrono::microseconds(kStart + 1000 * revision));
    const auto found = RevisionAt(*store()->Pin()->keyspace(), time);
    return found.ok() ? std::to_string(found->value())
                      : std::string(ReasonName(found.status().reason()));
  }
  // The user, or "no time".
  std::string UserOf(int64_t revision) {
    const auto reader = store()->Pin();
    StampReader stamps(*reader->keyspace());
    const Stamp stamp = stamps.At(Revision(revision)).value();
    return stamp.known() ? std::string(stamp.user) : "no time";
  }

  // All rows of the table, which reopens the store.
  std::string TableBytes() {
    Close();
    std::string bytes;
    {
      const auto backend = testing::DiskBed::OpenDatabase(&env_).value();
      const auto view = backend->NewView().value();
      const auto row = view->NewIterator(Table::kTimes);
      for (row->SeekToFirst(); row->Valid(); row->Next()) {
        bytes.append(row->key()).append(row->value());
      }
    }
    Open();
    return bytes;
  }
  // Changes the database as a program that does not know the table.
  void AsAnotherProgram(const std::function<void(Batch*)>& fill) {
    Close();
    Batch batch;
    fill(&batch);
    CHECK_OK(testing::DiskBed::OpenDatabase(&env_).value()->Write(batch));
    Open();
  }
  static std::string RowKey(int64_t revision) {
    return std::string(RevisionKey({Revision(revision), 0}, false).view());
  }
  static void PutRow(int64_t revision, Batch* batch) {
    batch->Put(Table::kKey, RowKey(revision),
               EncodeKeyValue({.key = "other" + std::to_string(revision),
                               .create_revision = Revision(revision),
                               .mod_revision = Revision(revision),
                               .version = 1}));
  }

  FakeEnv env_;
  std::optional<testing::DiskBed> bed_;
};

TEST_F(TimesTest, AreFoundInMemoryInTheTableAndAfterARestart) {
  for (const int64_t last : {100, 255, 256, 257, 1000, 1100}) {
    Work();
    WriteUpTo(last, "user" + std::to_string(last));
  }
  for (int round = 0; round < 2; ++round) {
    for (int64_t at = 1; at <= 1100; ++at)
      ASSERT_EQ(At(at), std::to_string(at));
    EXPECT_EQ(At(5000), "1100");
    for (const int64_t at : {100, 255, 256, 257, 1000, 1100}) {
      EXPECT_EQ(UserOf(at), "user" + std::to_string(at));
    }
    Close();
    Open();
  }
}

TEST_F(TimesTest, AreFoundThroughSeveralLevelsOfSummaries) {
  WriteUpTo(40'000);
  Work();
  for (const int64_t compacted : {2, 17'001}) {
    CHECK_OK(store()->Compact(Revision(compacted), nullptr));
    bed_->EndEntry();
    for (int64_t at = compacted; at < 40'000; at += at % 256 == 0 ? 255 : 1)
      ASSERT_EQ(At(at), std::to_string(at));
  }
  EXPECT_EQ(At(17'000), "compacted");
}

TEST_F(TimesTest, TakeAFewBytesEvenIfEachFlushHasOneRevision) {
  for (int64_t last = 2; last <= 600; ++last) {
    WriteUpTo(last, "a user with a long name");
    bed_->Work(std::chrono::milliseconds(150));
  }
  EXPECT_LT(TableBytes().size(), 600U * 3);
}

TEST_F(TimesTest, ChangeNoHashAndAddNoTableToAStoreWithoutThem) {
  WriteUpTo(2, "ann");
  const uint32_t hash = store()->Hash().value().hash;
  Close();
  ASSERT_EQ(env_.RemoveAll("db"), Status::Ok());
  Open();
  ASSERT_TRUE(store()->Put({.key = "k", .value = "2"}).ok());
  bed_->EndEntry();
  EXPECT_EQ(store()->Hash().value().hash, hash);
  EXPECT_EQ(At(2), "time_not_recorded");
  EXPECT_EQ(TableBytes(), "");
}

TEST_F(TimesTest, EachRevisionMayHaveAnotherUserAndAuthor) {
  const auto author = [](int64_t at) {
    return std::string(200, 'a') + std::to_string(at);
  };
  for (int64_t at = 2; at < 600; ++at) {
    const std::string user = std::to_string(at), by = author(at);
    store()->SetStamp({kStart + at, user, by});
    CHECK_OK(store()->Put({.key = "k"}));
    bed_->EndEntry();
  }
  EXPECT_GT(store()->memtable_bytes(), 600U * 200);
  EXPECT_LT(TableBytes().size(), 600U * 220);
  const auto reader = store()->Pin();
  StampReader stamps(*reader->keyspace());
  for (int64_t at = 2; at < 600; ++at) {
    const Stamp stamp = stamps.At(Revision(at)).value();
    ASSERT_EQ(stamp.user, std::to_string(at));
    ASSERT_EQ(stamp.by, author(at));
  }
}

TEST_F(TimesTest, AuthorsAreANameThatNoStampHasAsItsUser) {
  TimeBlock block;
  block.Load(Revision(), "");
  block[Revision(0)] = {1, "", "cy"};
  block[Revision(1)] = {2, "", "cy"};
  EXPECT_EQ(block.Encode(), "\1\5\1\2cy\1\4\4");
}

TEST_F(TimesTest, GoWithACompaction) {
  WriteUpTo(599, "former");
  WriteUpTo(700, "current");
  ASSERT_EQ(store()->Compact(Revision(600), nullptr), Status::Ok());
  bed_->EndEntry();
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(At(599), "compacted");
    EXPECT_EQ(At(600), "600");
    Work();
  }
  EXPECT_EQ(UserOf(599), "no time");
  const std::string table = TableBytes();
  EXPECT_EQ(table.find("former"), std::string::npos);
  EXPECT_LT(table.size(), 400U);
}

TEST_F(TimesTest, StayWhileTheirValueIsCurrent) {
  const auto compact_at = [this](int64_t revision) {
    WriteUpTo(revision);
    ASSERT_EQ(store()->Compact(Revision(revision), nullptr), Status::Ok());
    bed_->EndEntry();
    Work();
  };
  store()->SetStamp({kStart, "founder"});
  ASSERT_TRUE(store()->Put({.key = "quiet"}).ok());
  bed_->EndEntry();
  for (const int64_t revision : {10, 600, 1200}) {
    compact_at(revision);
    EXPECT_LT(TableBytes().size(), 200U);
    EXPECT_EQ(UserOf(2), "founder");
  }
  ASSERT_TRUE(store()->DeleteRange({.range = {.key = "quiet"}}).ok());
  bed_->EndEntry();
  compact_at(1300);
  EXPECT_EQ(TableBytes().find("founder"), std::string::npos);
}

TEST_F(TimesTest, AnotherProgramsWritesAreAGap) {
  WriteUpTo(10);
  AsAnotherProgram([](Batch* batch) {
    for (int64_t at = 11; at <= 300; ++at) PutRow(at, batch);
  });
  WriteUpTo(310);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(At(9), "9");
    EXPECT_EQ(At(20), "time_not_recorded");
    EXPECT_EQ(At(301), "301");
    EXPECT_EQ(UserOf(11), "no time");
    Work();
  }
}

TEST_F(TimesTest, AnotherProgramsCompactionIsMadeUpFor) {
  WriteUpTo(300, "former");
  AsAnotherProgram([](Batch* batch) {
    PutRow(301, batch);
    for (int64_t at = 2; at <= 300; ++at) batch->Erase(Table::kKey, RowKey(at));
    batch->Put(Table::kMeta, meta::kScheduledCompact, RowKey(301));
    batch->Put(Table::kMeta, meta::kFinishedCompact, RowKey(301));
  });
  WriteUpTo(302, "current");
  EXPECT_EQ(TableBytes().find("former"), std::string::npos);
  EXPECT_EQ(UserOf(302), "current");
}

TEST_F(TimesTest, ATableForOtherRowsIsNotBelieved) {
  WriteUpTo(300, "former");
  AsAnotherProgram([](Batch* batch) {
    for (int64_t at = 200; at <= 300; ++at) PutRow(at, batch);
  });
  EXPECT_EQ(UserOf(250), "no time");
  WriteUpTo(302, "current");
  EXPECT_EQ(TableBytes().find("former"), std::string::npos);
  EXPECT_EQ(At(250), "time_not_recorded");
  EXPECT_EQ(At(301), "301");
}

TEST(TimeBlockTest, HasTheDocumentedFormatAndSurvivesAnyByte) {
  TimeBlock block;
  block.Load(Revision(0), "");
  block[Revision(2)] = {10, "ann"};
  block[Revision(3)] = {15, "ann"};
  block[Revision(4)] = {14, ""};
  const std::string encoded = block.Encode();
  EXPECT_EQ(ToHex(encoded), "0103616e6e29020114030000");
  for (size_t at = 0; at < encoded.size(); ++at) {
    for (int byte = 0; byte < 256; ++byte) {
      std::string changed = encoded;
      changed[at] = static_cast<char>(byte);
      block.Load(Revision(0), changed);
      const std::optional<TimeSpan> span = block.Summary();
      ASSERT_TRUE(!span || span->last < block.end());
    }
  }
  block.Load(Revision(0), encoded);
  EXPECT_EQ(block.Encode(), encoded);
}

}  // namespace
}  // namespace strata::engine
