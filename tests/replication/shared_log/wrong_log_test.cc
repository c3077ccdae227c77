#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "node/replication/shared/envelope.h"
#include "node/replication/shared/log_state.h"
#include "tests/replication/shared_log/fixture.h"

// Logs that a directory must not follow, and entries that it must not apply.
namespace strata {
namespace {

constexpr char kWrongLog[] = "is not a copy of this replication log";

void PutMany(Db& db, int count) {
  for (int i = 0; i < count; ++i) CHECK_OK(db.Put("many", std::to_string(i)));
}

TEST_F(SharedLogTest, AnotherLogIsRefused) {
  PutMany(*Open("a"), 3);
  const std::shared_ptr<MemoryLog> own =
      std::exchange(log_, std::make_shared<MemoryLog>());
  EXPECT_TRUE(Fails(OpenError("a"), Code::kFailedPrecondition, kWrongLog));
  const Instance other = OpenTrimming("other");
  for (const int puts : {1, 2, 5}) {  // shorter, as long, and longer
    PutMany(*other, puts);
    EXPECT_TRUE(Fails(OpenError("a"), Code::kFailedPrecondition, kWrongLog));
  }
  TrimAll(*other);
  EXPECT_TRUE(Fails(OpenError("a"), Code::kFailedPrecondition, kWrongLog));
  log_ = own;
  EXPECT_EQ(Open("a")->revision(), Revision(4));
}

TEST_F(SharedLogTest, ALogThatWasRestoredIsRefused) {
  Instance a = Open("a");
  PutMany(*a, 2);
  const MemoryLog::Content backup = log_->content();
  PutMany(*a, 2);
  a = {};
  log_->Restore(backup);
  EXPECT_TRUE(Fails(OpenError("a"), Code::kFailedPrecondition, kWrongLog));
  const Instance fresh = OpenTrimming("fresh");
  PutMany(*fresh, 5);
  EXPECT_TRUE(Fails(OpenError("a"), Code::kFailedPrecondition, kWrongLog));
  TrimAll(*fresh);
  EXPECT_TRUE(Fails(OpenError("a"), Code::kFailedPrecondition, kWrongLog));
}

TEST_F(SharedLogTest, ARunningInstanceNoticesARestoredLog) {
  for (const int regrown : {0, 2, 5}) {
    const std::string name = std::to_string(regrown);
    const std::shared_ptr<MemoryLog> own = log_ = std::make_shared<MemoryLog>();
    const Instance a = Open("a" + name);
    log_ = std::make_shared<MemoryLog>();
    log_->Restore(own->content());
    PutMany(*a, 2);
    PutMany(*Open("b" + name), regrown);
    own->Restore(log_->content());
    // A log of the same length is found by the periodic check.
    EXPECT_TRUE(
        Eventually([&] { return regrown != 2 || !a->Get("many").ok(); }));
    EXPECT_TRUE(
        Fails(a->Get("many").status(), Code::kFailedPrecondition, kWrongLog));
    EXPECT_TRUE(Fails(a->Put("k", "v").status(), Code::kFailedPrecondition,
                      "the write was not applied"));
    EXPECT_EQ(a->revision(), Revision(3));
  }
}

TEST_F(SharedLogTest, AStandaloneStoreCannotJoinALogWithData) {
  CHECK_OK(Db::Open("alone", Options()).value()->Put("k", "mine"));
  Open("a");
  EXPECT_TRUE(Fails(OpenError("alone"), Code::kFailedPrecondition,
                    "holds a standalone store"));
  EXPECT_EQ(ValueOf(*Db::Open("alone", Options()).value(), "k"), "mine");
}

TEST_F(SharedLogTest, EntriesThatAPlugInMisdeliversAreNotApplied) {
  using Entries = std::vector<Replication::Entry>;
  // Each spoils entry 3, which is at position `at` and is not the last.
  const std::vector<std::function<void(Entries&, int at)>> mistakes = {
      [](Entries& e, int at) { e.erase(e.begin() + at); },
      [](Entries& e, int at) { e[at].index = 2; },
      [](Entries& e, int at) { std::swap(e[at], e[at + 1]); },
      [](Entries& e, int at) { e[at].bytes.back() ^= 1; },
      [](Entries& e, int at) { e[at].bytes.clear(); }};
  for (size_t i = 0; i < mistakes.size(); ++i) {
    log_ = std::make_shared<MemoryLog>();
    const Instance a = Open("a" + std::to_string(i));
    const Instance b = Open("b" + std::to_string(i));
    b.link->SetReadFilter([&, i](Entries* entries) {
      if (entries->size() < 3) return;
      mistakes[i](*entries, static_cast<int>(entries->size()) - 3);
    });
    b.link->Set(Fault::kHang);
    PutMany(*a, 4);
    b.link->Set(Fault::kNone);
    EXPECT_TRUE(Fails(b->Get("many").status(), Code::kDataLoss,
                      "entry 3 of the replication log"));
    EXPECT_EQ(b->revision(), Revision(2));
    b.link->SetReadFilter(nullptr);
    EXPECT_TRUE(Eventually([&] { return ValueOf(*b, "many") == "3"; }));
  }
}

TEST_F(SharedLogTest, InvalidEntriesInTheLogAreNotApplied) {
  PutMany(*Open("a"), 1);
  const MemoryLog::Content good = log_->content();
  const auto with = [&](const std::string& entry) {
    MemoryLog::Content content = good;
    content.entries.push_back(entry);
    log_->Restore(content);
    return OpenError("a");
  };
  node::Envelope header = {.writer = 1, .sequence = 1};
  // Field 5000 is a request that no version has.
  EXPECT_TRUE(Fails(with(node::EncodeEnvelope(header, "\xc0\xb8\x02\x01")),
                    Code::kUnimplemented, "entry 3"));
  EXPECT_TRUE(Fails(with(node::EncodeEnvelope(header, "\xff")), Code::kDataLoss,
                    "entry 3"));
  std::string later = node::EncodeEnvelope(header, "");
  later[4] = 2;
  StoreLittle32(later.data(), crc32c::Value(later.substr(4)));
  EXPECT_TRUE(Fails(with(later), Code::kUnimplemented, "entry 3"));
  header.sequence = 2;
  header.continues = true;
  EXPECT_TRUE(Fails(with(node::EncodeEnvelope(header, "")), Code::kDataLoss,
                    "entry 3 of the replication log is out of order"));
  // A plug-in that retried its Append.
  EXPECT_EQ(with(good.entries.back()), Status::Ok());
  EXPECT_EQ(Open("a")->revision(), Revision(2));
}

TEST_F(SharedLogTest, OldWritersAreForgotten) {
  PutMany(*Open("old"), 1);
  MemoryLog::Content content = log_->content();
  for (uint64_t writer = 1; writer <= node::LogState::kMaxWriters; ++writer) {
    content.entries.push_back(
        node::EncodeEnvelope({.writer = writer, .sequence = 1}, ""));
  }
  log_->Restore(content);
  const Instance a = OpenTrimming("a");
  TrimAll(*a);
  EXPECT_EQ(Open("old")->revision(), a->revision());
}

}  // namespace
}  // namespace strata
