#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/store/store.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/format/base.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::archive {

// The keys, leases, users and alarms of a store, as text.
std::string StateText(const engine::Store& store);

// A member's state machine that archives one timeline exactly as a test tells
// it to. Entry N is applied N seconds after the timeline was created.
class TestSource {
 public:
  static constexpr int64_t kSecond = 1'000'000'000;
  static constexpr int64_t kCreated = 1'600'000'000 * kSecond;

  // Writes the timeline's record, and applies a first entry that adds a member.
  explicit TestSource(const Archive* archive,
                      Timeline timeline = {.id = TimelineId(0xa1),
                                           .number = 1,
                                           .created = kCreated});
  ~TestSource();

  void Append(raft::EntryType type, std::string data);
  void Propose(const etcdserverpb::InternalRaftRequest& request);
  void Put(const std::string& key, const std::string& value, int64_t lease = 0);
  void Grant(int64_t lease, int64_t ttl_seconds);
  void Revoke(int64_t lease);
  void Compact(Revision revision);
  // Appends about `count` entries of all kinds, chosen by `seed`.
  void Churn(uint64_t seed, int count);

  // Uploads the entries since the last call, and advances the head record.
  SegmentName Cut();
  // Drops those entries, and records a gap.
  GapName Drop();
  // Uploads entries `first` to `last`, as another member might.
  SegmentName Upload(LogIndex first, LogIndex last);
  // In parts of 16 KiB. Its name has `position`, by default the true one.
  Manifest Base(Position position = {});

  const Timeline& timeline() const { return timeline_; }
  Position position() const { return log_.back().position(); }
  // May be changed before it is uploaded.
  ArchivedEntry& entry(LogIndex index) { return log_[index.value() - 1]; }
  // StateText after the last entry at each revision.
  const std::map<Revision, std::string>& states() const { return states_; }
  engine::Store* store() const { return store_.get(); }

  // Go into the next segment.
  std::vector<HashCheckpoint> hashes;

 private:
  struct Machine;

  const Archive* const archive_;
  const Timeline timeline_;
  std::unique_ptr<Machine> machine_;
  std::unique_ptr<engine::Store> store_;
  std::vector<ArchivedEntry> log_;
  LogIndex archived_;
  std::map<Revision, std::string> states_;
};

}  // namespace strata::archive
