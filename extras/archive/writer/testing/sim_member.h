#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/store/testing/memory_store.h"
#include "extras/archive/writer/archiver.h"
#include "extras/archive/writer/barrier_timer.h"

namespace strata::archive {

// A committed log. The revision after an entry equals its index.
using SimLog = std::vector<raft::Entry>;

// A simulated store's state is a hash of its entries. A base has it in decimal.
uint64_t StateAfter(uint64_t state, const raft::Entry& entry);
uint64_t StateOf(const SimLog& log, uint64_t entries);

// A member that applies `log` on request, and runs a real Archiver on
// simulated loops, a fake disk and a bucket in memory.
class SimMember final : public Source {
 public:
  // The pointers must outlive the member.
  SimMember(SimWorld* world, MemoryBucket* bucket, const SimLog* log,
            uint64_t seed);
  ~SimMember() override;

  // Starts at the entry that was applied last.
  void Start();
  void Kill();
  void Stop();  // as Service does
  bool running() const { return archiver_ != nullptr; }
  // Applies the rest of the log, entry by entry or as a snapshot.
  void Apply();
  void InstallSnapshot();
  // While it is stopped: its log now begins after the last applied entry, or it
  // continues with another history that has `applied` entries.
  void TrimLog() { log_after_ = applied_; }
  void SetLog(const SimLog* log, uint64_t applied);
  void SetCutOff(bool cut_off) { cut_off_ = cut_off; }  // from the bucket
  // Its listings are empty until its next upload, as if the bucket's objects
  // had all been written while that upload was in flight.
  void ListTooEarly() { lists_early_ = true; }
  Archiver* archiver() { return archiver_.get(); }
  Archiver::Progress progress() const { return archiver_->progress(); }
  uint64_t backlog_bytes() const { return backlog_->bytes(); }

  ArchiveOptions options = {.url = "memory://"};
  Keys keys;
  bool leads = false;
  bool alone = false;
  bool shares_log = false;
  bool forced = false;
  bool recovering = false;
  bool partitioned = false;    // from its cluster
  bool has_checksums = false;  // false: as among etcd members
  HistoryIdentity history;
  Status damage;
  int64_t revision_offset = 0;
  Duration clock_error = {};  // of its wall clock
  ApplySettings apply_settings;
  FakeEnv env;

  // Source.
  ClusterId cluster() const override { return ClusterId(7); }
  MemberId member() const override { return MemberId(1); }
  ApplySettings settings() const override { return apply_settings; }
  HistoryIdentity identity() const override { return history; }
  uint64_t EpochAt(LogIndex /*index*/) const override { return 0; }
  bool IsLeader() const override { return leads; }
  bool IsOnlyMember() const override { return alone; }
  bool SharesLog() const override { return shares_log; }
  Status CheckIntact() const override { return damage; }
  void CatchUp(Done done) override;
  LogIndex applied() const override { return LogIndex(applied_); }
  LogIndex flushed() const override { return applied(); }
  Revision compact_revision() const override { return {}; }
  uint64_t database_bytes() const override { return 0; }
  std::vector<HashCheckpoint> CompactionHashes() const override { return {}; }
  void Flush(Done done) override { done(Status::Ok()); }
  StatusOr<std::shared_ptr<const engine::StoreImage>> Image() const override;

 private:
  class SkewedLoop;

  node::AppliedPoint Point() const;

  SimWorld* const world_;
  MemoryBucket* const bucket_;
  const SimLog* log_;
  Random random_;
  uint64_t applied_ = 0;
  uint64_t log_after_ = 0;
  bool cut_off_ = false;
  bool lists_early_ = false;

  std::unique_ptr<SkewedLoop> loop_;
  std::unique_ptr<SkewedLoop> worker_;
  std::unique_ptr<ObjectStore> store_;
  std::optional<Archive> archive_;
  std::optional<Backlog> backlog_;
  std::optional<BarrierTimer> barriers_;
  std::unique_ptr<Archiver> archiver_;
};

}  // namespace strata::archive
