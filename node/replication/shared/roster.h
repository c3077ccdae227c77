#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"
#include "node/common/log_services.h"
#include "node/replication/replicator.h"
#include "node/replication/shared/appender.h"
#include "node/replication/shared/envelope.h"
#include "node/replication/shared/shared_context.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// The servers that run on a shared log, and their leader. Each one announces
// itself every few seconds, and one that falls silent is dropped. A start, a
// stop and a change of the leader are announced in the log, as the payload of a
// probe (format.md). The repetitions go through LogServices instead, so that an
// idle log stays as it is, unless a listed server cannot read them there.
//
// Its own announcements also show a server whether the log takes writes. If it
// does not, the server reports no leader, as a raft member without a quorum
// does, so that clients move to another.
//
// Bound to the loop, except where noted.
class Roster {
 public:
  // The leader's ID while no listed instance leads: a library does, or the log
  // is about to choose one. The servers serve all requests meanwhile.
  static constexpr MemberId kUnlistedLeader = MemberId(UINT64_MAX);

  Roster(SharedContext* context, Appender* appender);

  void Tick();
  // A call of IsLeader has returned. Nothing is announced before the first.
  void LeaderPolled();

  // These block for a bounded time; not on the loop. The first returns once
  // this instance is listed, and the second takes it off the others' lists.
  void AwaitListed();
  void Leave();
  // Fails if a server of a release that is too old runs on the log. It blocks
  // for some seconds if one has run there. Call after AwaitListed.
  Status CheckReleases();
  // REQUIRES: the context has stopped.
  void Join() { thread_.Join(); }

  // Any thread.
  std::vector<snapshot::MemberRecord> List() const;
  uint64_t starts() const { return starts_; }
  void Describe(ReplicatorStatus* status) const;  // its leader and trouble

 private:
  struct Instance {
    snapshot::MemberRecord record;
    Time heard;
    uint64_t flags = 0;
  };

  std::string Encode(uint64_t flags) const;
  uint64_t Flags() const;
  bool HasPeers() const;
  bool AllHave(uint64_t flag) const;
  void Announce();
  void Repeat();
  void Repeated(Time began,
                const StatusOr<std::vector<LogServices::Announcement>>& others);
  void Applied(const Envelope& header);
  void Heard(Instance instance);
  void DropSilent();
  Status Trouble() const;
  void Publish();

  SharedContext* const context_;
  Appender* const appender_;
  const MemberId self_;
  LogServices* const services_;  // may be null
  const Time started_;

  bool polled_ = false;
  bool in_flight_ = false;
  bool left_ = false;
  bool announced_leading_ = false;
  bool warned_of_twin_ = false;
  bool wanted_ = true;           // an announcement in the log
  std::optional<bool> repeats_;  // whether `services_` works; empty until known
  Time next_announcement_ = {};
  Time next_repetition_ = {};
  Time repeated_at_ = {};
  Status repetition_failure_;
  std::map<MemberId, Time> stopped_;  // recently; when that was heard
  Time confirmed_at_ = {};  // when an own announcement was last applied
  Status failure_;          // of the last announcement
  MemberId other_leader_;   // the last other instance that claimed to lead
  MemberId last_leader_;    // the last listed one; for the metric

  std::atomic<bool> listed_ = false;
  std::atomic<bool> saw_old_release_ = false;
  std::atomic<uint64_t> leader_ = 0;
  std::atomic<uint64_t> starts_ = 1;
  mutable Mutex mutex_;
  CondVar published_;
  std::map<MemberId, Instance> instances_ GUARDED_BY(mutex_);
  Status trouble_ GUARDED_BY(mutex_);
  CallThread thread_;
};

}  // namespace strata::node
