#include "extras/archive/writer/log_range.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "wal/wal.h"

namespace strata::archive {
namespace {

class LogRangeTest : public testing::Test {
 protected:
  void Append(uint64_t first, uint64_t last, uint64_t term, uint64_t commit) {
    std::vector<raft::Entry> entries;
    for (uint64_t index = first; index <= last; ++index) {
      entries.push_back({.term = Term(term),
                         .index = LogIndex(index),
                         .data = std::string(1000, 'x')});
    }
    wal_->Append(entries, {.term = Term(term), .commit = LogIndex(commit)});
    CHECK_OK(wal_->Sync());
  }

  // "index:term" of each entry.
  std::string Read(uint64_t from, uint64_t through, uint64_t term,
                   uint64_t max_bytes = 1 << 20) {
    const auto entries = ReadLogRange(&env_, "wal",
                                      {.from = LogIndex(from),
                                       .through = LogIndex(through),
                                       .through_term = Term(term),
                                       .counted_from = LogIndex(from),
                                       .max_bytes = max_bytes});
    CHECK_OK(entries);
    std::string text;
    for (const raft::Entry& entry : *entries) {
      text += std::to_string(entry.index.value()) + ":" +
              std::to_string(entry.term.value()) + " ";
    }
    return text;
  }

  FakeEnv env_;
  const std::unique_ptr<Wal> wal_ = *Wal::Create(
      &env_, "wal", "", {.segment_bytes = 1 << 20}, Logger::Null());
};

TEST_F(LogRangeTest, SkipsEntriesThatALaterLeaderReplaced) {
  Append(1, 5, 1, 2);
  Append(4, 7, 2, 3);
  EXPECT_EQ(Read(2, 6, 2), "2:1 3:1 4:2 5:2 6:2 ");
  EXPECT_EQ(Read(3, 6, 2, /*max_bytes=*/1500), "3:1 4:2 ");
}

TEST_F(LogRangeTest, SkipsEntriesThatAReceivedSnapshotReplaced) {
  Append(1, 5, 1, 2);
  wal_->AppendSnapshot({LogIndex(8), Term(2)});
  Append(9, 10, 2, 10);
  EXPECT_EQ(Read(1, 10, 2), "1:1 2:1 ");
  EXPECT_EQ(Read(3, 10, 2), "9:2 10:2 ");
}

TEST_F(LogRangeTest, BeginsWithWhatIsLeftOfATrimmedLog) {
  Append(1, 3, 1, 3);
  CHECK_OK(wal_->StartSegment());
  wal_->AppendSnapshot({LogIndex(3), Term(1)});
  Append(4, 5, 1, 3);
  EXPECT_EQ(Read(3, 5, 1), "3:1 4:1 5:1 ");
  CHECK_OK(env_.Remove("wal/0000000000000000-0000000000000000.wal"));
  EXPECT_EQ(Read(3, 5, 1), "4:1 5:1 ");
}

}  // namespace
}  // namespace strata::archive
