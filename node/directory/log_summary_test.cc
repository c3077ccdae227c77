#include "node/directory/log_summary.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <sstream>
#include <string>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "node/cluster/lineage/history.h"
#include "node/directory/first_log.h"
#include "node/proto/raft_internal.pb.h"
#include "wal/wal.h"

namespace strata::node {
namespace {

raft::Entry EntryOfKind(char kind, Term term, LogIndex index) {
  raft::Entry entry{.term = term, .index = index};
  if (kind == 'm') entry.data = EncodeMark({.lineage = {.id = 1}, .nonce = 1});
  if (kind == 'w') {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_put()->set_key("key");
    entry.data = request.SerializeAsString();
  }
  if (kind == 'r') {
    entry.type = raft::EntryType::kConfChange;
    entry.data = raft::EncodeConfChange(
        {.type = raft::ConfChangeType::kRemoveNode, .node = MemberId(2)});
  }
  return entry;
}

// Each record is KIND TERM.INDEX: a write, a leader's mark or empty entry, the
// removal of member 2, a commit or a snapshot.
LogSummary Summarize(uint64_t member, const std::string& records) {
  FakeEnv env;
  const auto wal =
      Wal::Create(&env, "wal", EncodeLogOwner({MemberId(member), ClusterId(7)}),
                  {.segment_bytes = 64 << 10}, Logger::Null())
          .value();
  std::istringstream text(records);
  raft::HardState state;
  char kind = 0, dot = 0;
  for (uint64_t term = 0, index = 0; text >> kind >> term >> dot >> index;) {
    state.term = Term(term);
    if (kind == 'c') {
      state.commit = LogIndex(index);
      wal->AppendHardState(state);
    } else if (kind == 's') {
      wal->AppendSnapshot({.index = LogIndex(index), .term = Term(term)});
    } else {
      const raft::Entry entry = EntryOfKind(kind, Term(term), LogIndex(index));
      wal->Append({&entry, 1}, state);
    }
  }
  CHECK_OK(wal->Sync());
  return LogSummary::FromNumbers(ReadLogSummary(&env, "wal")->ToNumbers())
      .value();
}

TEST(LogSummaryTest, OnlyWritesThatMayBeCommittedAreLater) {
  const std::string both = "m2.1 w2.2 c2.2 ";
  const struct {
    const char* own;
    const char* other;
    bool later;
  } cases[] = {
      {"", "", false},
      {"", "w2.3 c2.3", true},
      {"", "w2.3", true},  // it crashed before it learned of the commit
      {"w2.3", "w2.3 c2.3", false},
      {"w2.3 w2.4", "w2.3 c2.3", false},
      {"", "m3.3 e4.4 c4.4", false},  // elections during a shutdown
      {"", "m3.3 w3.4 m4.5", true},
      {"w2.3 w2.4 w2.5", "m3.3 w3.4", true},
      {"m3.3", "w2.3 w2.4", false},  // never committed
      {"", "w2.3 m3.3", false},      // replaced
      {"", "s3.9", true},
      {"", "m3.3 c3.3 s3.3", false},
      {"r2.3 c2.3 m3.4 w3.5", "m5.3 w5.4 c5.4", false},  // given up before
  };
  for (const auto& each : cases) {
    EXPECT_EQ(HasLaterCommits(Summarize(2, both + each.other),
                              Summarize(1, both + each.own)),
              each.later)
        << each.own << " | " << each.other;
  }
  // The member that an earlier recovery gave up lacks all writes since.
  EXPECT_TRUE(HasLaterCommits(Summarize(1, both + "r2.3 c2.3 m3.4 w3.5"),
                              Summarize(2, both + "m5.3")));
}

}  // namespace
}  // namespace strata::node
