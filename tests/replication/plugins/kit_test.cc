// The conformance kit passes a correct plug-in, and catches each injected bug.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "strata/replication_check.h"
#include "tests/harness/memory_log.h"

namespace strata {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

enum class Bug {
  kNone,
  kDropsOnAppend,
  kRepeatsOnAppend,
  kReordersOnAppend,
  kDropsOnRead,
  kRepeatsOnRead,
  kReordersOnRead,
  kEndsAtZeroByte,
  kRetriesAfterError,
  kCommitsASuffix,
  kIgnoresMaxBytes,
  kNeverWaits,
  kStaleBarrier,
  kAlwaysLeads,
  kNeverLeads,
  kReplacesNewerSnapshot,
  kKeepsFailedSnapshot,
  kStoresEachPiece,
  kMixesSnapshots,
  kTrimsTooMuch,
  kHidesTrimming,
  kForgetsOnStop,
  kIgnoresStop,
  kStopsOnlyReads,
  kThrows,
};

// A correct plug-in with one bug.
class Buggy final : public Replication {
 public:
  Buggy(std::shared_ptr<MemoryLog> log, Bug bug)
      : log_(std::move(log)), bug_(bug) {}

  Status Append(std::span<const std::string_view> given) override {
    std::vector<std::string_view> entries(given.begin(), given.end());
    if (entries.size() == 3) {
      if (bug_ == Bug::kDropsOnAppend) entries.pop_back();
      if (bug_ == Bug::kRepeatsOnAppend) entries.push_back(given.back());
      if (bug_ == Bug::kReordersOnAppend) std::swap(entries[0], entries[1]);
      if (bug_ == Bug::kCommitsASuffix) {
        inner_->Append(given.subspan(1)).IgnoreError();
        return UnavailableError("timeout");
      }
    }
    if (bug_ == Bug::kEndsAtZeroByte) {
      entries[0] = entries[0].substr(0, entries[0].find('\0'));
    }
    const Status status = inner_->Append(entries);
    if (status.ok()) return status;
    return bug_ == Bug::kRetriesAfterError ? inner_->Append(entries) : status;
  }

  StatusOr<std::vector<Entry>> Read(uint64_t after, uint64_t max_bytes,
                                    Duration wait) override {
    auto read = reader_->Read(
        after, bug_ == Bug::kIgnoresMaxBytes ? UINT64_MAX : max_bytes,
        bug_ == Bug::kNeverWaits ? 0s : wait);
    if (!read.ok() && bug_ == Bug::kHidesTrimming) return std::vector<Entry>();
    if (!read.ok() || read->size() < 3) return read;
    std::vector<Entry>& entries = *read;
    if (bug_ == Bug::kDropsOnRead) entries.erase(entries.begin() + 1);
    if (bug_ == Bug::kRepeatsOnRead) entries[1] = entries[0];
    if (bug_ == Bug::kReordersOnRead) std::swap(entries[0], entries[1]);
    return read;
  }

  StatusOr<uint64_t> LastIndex() override {
    STRATA_ASSIGN_OR_RETURN(const uint64_t last, inner_->LastIndex());
    return bug_ == Bug::kStaleBarrier ? std::exchange(cached_, last) : last;
  }

  StatusOr<bool> IsLeader() override {
    if (bug_ == Bug::kThrows) return std::stoi("not a number") == 1;
    if (bug_ == Bug::kAlwaysLeads) return true;
    if (bug_ == Bug::kNeverLeads) return false;
    return inner_->IsLeader();
  }

  Status StoreSnapshot(
      uint64_t index,
      const std::function<Status(const Sink&)>& write) override {
    const MemoryLog::Content before = log_->content();
    std::string bytes;
    const auto publish = [&] {
      return inner_->StoreSnapshot(
          index, [&](const Sink& sink) { return sink(bytes); });
    };
    Status written = write([&](std::string_view piece) {
      bytes += piece;
      return bug_ == Bug::kStoresEachPiece ? publish() : Status::Ok();
    });
    if (!written.ok()) {
      if (bug_ == Bug::kKeepsFailedSnapshot) publish().IgnoreError();
      if (bug_ == Bug::kStoresEachPiece) log_->Restore(before);
      return written;
    }
    if (bug_ == Bug::kReplacesNewerSnapshot) {
      log_->Restore({.entries = before.entries});
    }
    return publish();
  }

  StatusOr<uint64_t> FetchSnapshot(const Sink& sink) override {
    if (bug_ != Bug::kMixesSnapshots) return inner_->FetchSnapshot(sink);
    STRATA_RETURN_IF_ERROR(sink(log_->content().snapshot.substr(0, 100)));
    const MemoryLog::Content now = log_->content();
    STRATA_RETURN_IF_ERROR(sink(now.snapshot.substr(100)));
    return now.snapshot_index;
  }

  Status Trim(uint64_t index) override {
    return inner_->Trim(bug_ == Bug::kTrimsTooMuch ? index + 1 : index);
  }

  void Stop() override {
    if (bug_ == Bug::kForgetsOnStop) log_->Restore({});
    if (bug_ == Bug::kIgnoresStop) return;
    reader_->Stop();
    if (bug_ != Bug::kStopsOnlyReads) inner_->Stop();
  }

 private:
  const std::shared_ptr<MemoryLog> log_;
  const Bug bug_;
  const std::shared_ptr<MemoryReplication> inner_ = log_->Connect();
  const std::shared_ptr<MemoryReplication> reader_ = log_->Connect();
  uint64_t cached_ = 0;
};

class KitTest : public ::testing::Test {
 protected:
  ReplicationReport Check(Bug bug) {
    const auto factory = [this, bug](const std::string& name) {
      std::shared_ptr<MemoryLog>& log = logs_[name];
      if (log == nullptr) log = std::make_shared<MemoryLog>();
      return std::make_shared<Buggy>(log, bug);
    };
    return CheckReplication(factory, directory_, options_);
  }

  void ExpectCaught(Bug bug, const std::string& rule, const std::string& why) {
    logs_.clear();
    options_.rules = {rule};
    const ReplicationReport report = Check(bug);
    EXPECT_FALSE(report.ok());
    EXPECT_THAT(report.ToString(), StartsWith("FAILED " + rule + ": "));
    EXPECT_THAT(report.ToString(), HasSubstr(why));
  }

  // Each disruption lasts for many calls of each instance.
  void DisruptWith(MemoryLog::Fault fault) {
    options_.disrupt = [this, fault] {
      ++disruptions_;
      const auto& log = logs_.at("check_failures");
      log->Set(fault);
      std::this_thread::sleep_for(300ms);
      log->Set(MemoryLog::Fault::kNone);
      log->CommitDelayed();
    };
  }

  void HoldCommitsWith(MemoryLog::Fault fault) {
    options_.hold_commits = [this, fault](bool hold) {
      logs_.at("check_unconfirmed")
          ->Set(hold ? fault : MemoryLog::Fault::kNone);
    };
  }

  const std::string directory_ = ::testing::TempDir() + "/kit";
  std::map<std::string, std::shared_ptr<MemoryLog>> logs_;
  ReplicationCheckOptions options_;
  int disruptions_ = 0;
};

TEST_F(KitTest, PassesACorrectPlugin) {
  DisruptWith(MemoryLog::Fault::kDelayAppends);
  HoldCommitsWith(MemoryLog::Fault::kDelayAppends);
  const ReplicationReport report = Check(Bug::kNone);
  EXPECT_TRUE(report.ok()) << report.ToString();
  EXPECT_THAT(report.ToString(), StartsWith("ok     empty\nok     order\n"));
  EXPECT_EQ(report.rules.back().name, "stores");
  EXPECT_THAT(report.ToString(), HasSubstr("ok     unconfirmed\n"));
  EXPECT_EQ(disruptions_, 3);
  EXPECT_GT(logs_.at("check_stores")->content().trimmed, 0u);
  EXPECT_FALSE(std::filesystem::exists(directory_));
}

TEST_F(KitTest, CatchesDroppedEntries) {
  ExpectCaught(Bug::kDropsOnAppend, "order",
               "LastIndex returned 104 after 105");
  // As "was lost", or as a barrier below an entry that "was committed".
  ExpectCaught(Bug::kDropsOnAppend, "concurrency", " was ");
  ExpectCaught(Bug::kDropsOnRead, "order", "index 3 instead of 2");
  ExpectCaught(Bug::kEndsAtZeroByte, "bytes", "index 1 has \"\" (0 bytes)");
  ExpectCaught(Bug::kForgetsOnStop, "durability", "returned 0 after 5");
}

TEST_F(KitTest, CatchesRepeatedEntries) {
  ExpectCaught(Bug::kRepeatsOnAppend, "order", "returned 106 after 105");
  ExpectCaught(Bug::kRepeatsOnAppend, "concurrency", "committed twice");
  ExpectCaught(Bug::kRepeatsOnRead, "order", "index 1 instead of 2");
}

TEST_F(KitTest, CatchesReorderedEntries) {
  ExpectCaught(Bug::kReordersOnAppend, "order", "index 4 has \"entry 5\"");
  ExpectCaught(Bug::kReordersOnAppend, "concurrency", "overtook");
  ExpectCaught(Bug::kReordersOnRead, "order", "index 2 instead of 1");
}

TEST_F(KitTest, CatchesWrongHandlingOfUnknownOutcomes) {
  ExpectCaught(Bug::kCommitsASuffix, "failures", "without its predecessor");
  DisruptWith(MemoryLog::Fault::kLoseReplies);
  ExpectCaught(Bug::kRetriesAfterError, "failures", "committed twice");
}

TEST_F(KitTest, CatchesEntriesThatAreReportedBeforeTheyAreDurable) {
  ExpectCaught(Bug::kNone, "unconfirmed", "hold_commits");
  for (const auto fault :
       {MemoryLog::Fault::kNone, MemoryLog::Fault::kLoseReplies}) {
    HoldCommitsWith(fault);
    ExpectCaught(Bug::kNone, "unconfirmed", "an entry that is not durable");
  }
}

TEST_F(KitTest, CatchesReadsThatIgnoreTheirLimits) {
  ExpectCaught(Bug::kIgnoresMaxBytes, "read_limit", "10 entries");
  ExpectCaught(Bug::kNeverWaits, "read_wait", "wait");
}

TEST_F(KitTest, CatchesAStaleBarrier) {
  ExpectCaught(Bug::kStaleBarrier, "barrier", "returned 0 after 1");
  ExpectCaught(Bug::kStaleBarrier, "concurrency", "committed before the call");
}

TEST_F(KitTest, CatchesWrongLeadership) {
  options_.patience = 1s;
  ExpectCaught(Bug::kAlwaysLeads, "leader", "does not settle");
  ExpectCaught(Bug::kNeverLeads, "leader", "does not settle");
  options_.patience = 3s;
  ExpectCaught(Bug::kNeverLeads, "short_lived", "could not store snapshots");
}

TEST_F(KitTest, CatchesTornAndOutdatedSnapshots) {
  options_.patience = 5min;  // so that the calls overlap on a busy machine
  ExpectCaught(Bug::kReplacesNewerSnapshot, "snapshot", "8 instead of 10");
  ExpectCaught(Bug::kKeepsFailedSnapshot, "atomic_snapshot", "failed write");
  ExpectCaught(Bug::kStoresEachPiece, "atomic_snapshot", "3 torn");
  ExpectCaught(Bug::kMixesSnapshots, "atomic_snapshot", "4 torn");
}

TEST_F(KitTest, CatchesWrongTrimming) {
  ExpectCaught(Bug::kTrimsTooMuch, "trim", "after Trim(5): Read after 5");
  ExpectCaught(Bug::kHidesTrimming, "trim", "nor OutOfRange");
}

TEST_F(KitTest, CatchesAPluginThatIgnoresStop) {
  ExpectCaught(Bug::kStopsOnlyReads, "stop", "Append succeeded after Stop");
  options_.patience = 2s;
  ExpectCaught(Bug::kIgnoresStop, "stop", "did not interrupt");
}

TEST_F(KitTest, ReportsExceptions) {
  ExpectCaught(Bug::kThrows, "leader", "exception: stoi");
  ExpectCaught(Bug::kThrows, "concurrency", "exception: stoi");
}

TEST_F(KitTest, GivesUpOnAPluginThatHangs) {
  const auto log = std::make_shared<MemoryLog>();
  log->Set(MemoryLog::Fault::kHang);
  for (const Bug bug : {Bug::kNone, Bug::kIgnoresStop}) {
    const ReplicationReport report = CheckReplication(
        [=](const std::string&) { return std::make_shared<Buggy>(log, bug); },
        directory_, {.rules = {"empty"}, .patience = 50ms});
    EXPECT_THAT(report.ToString(), HasSubstr("did not finish in time"));
  }
  log->Set(MemoryLog::Fault::kDown);  // ends the abandoned thread
}

TEST_F(KitTest, ReportsMisuse) {
  options_.rules = {"barrier"};
  ASSERT_TRUE(Check(Bug::kNone).ok());
  EXPECT_THAT(Check(Bug::kNone).ToString(), HasSubstr("an earlier run"));
  std::filesystem::create_directory(directory_);
  ExpectCaught(Bug::kNone, "stores", "does not exist");
  EXPECT_TRUE(std::filesystem::remove(directory_));
  options_.rules = {"odrer"};
  EXPECT_EQ(Check(Bug::kNone).ToString(),
            "FAILED arguments: there is no rule \"odrer\"\n");
  options_.patience = 0s;
  EXPECT_THAT(Check(Bug::kNone).ToString(), HasSubstr("patience must be"));
  EXPECT_FALSE(CheckReplication(nullptr, directory_).ok());
  EXPECT_THAT(
      CheckReplication([](const std::string&) { return nullptr; }, directory_)
          .ToString(),
      HasSubstr("the factory returned null"));
}

}  // namespace
}  // namespace strata
