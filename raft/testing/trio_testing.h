#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/limits.h"
#include "raft/raft.h"
#include "raft/testing/raft_testing.h"

namespace strata::raft {

// Three members in one thread, for measuring the cost of the raft core.
// Messages are passed directly, disks are in memory, and committed entries are
// only marked as applied. The first member leads.
class Trio {
 public:
  Trio() {
    for (uint64_t i = 0; i < 3; ++i) {
      raft_.push_back(std::make_unique<Raft>(
          RaftOptions{.id = MemberId(i + 1), .random_seed = i},
          RaftStart{.conf_state = members_}, &disk_[i]));
    }
    leader()->Campaign();
    Settle();
    CHECK(leader()->is_leader());
  }

  Raft* leader() { return raft_[0].get(); }
  LogIndex applied(size_t i) const { return raft_[i]->log().applied(); }

  void Propose(uint64_t count, const std::string& data) {
    for (uint64_t i = 0; i < count; ++i) CHECK_OK(leader()->Propose(data));
  }

  // Runs until no member has output.
  void Settle() {
    for (bool busy = true; busy;) {
      busy = false;
      for (size_t i = 0; i < 3; ++i) busy = HandleOutputs(i) || busy;
    }
  }

 private:
  bool HandleOutputs(size_t i) {
    raft_[i]->TakeOutput(&output_);
    if (output_.empty()) return false;
    for (Message& message : output_.messages) {
      const size_t to = message.to.value() - 1;
      CHECK_OK(raft_[to]->Step(std::move(message)));
    }
    disk_[i].Append(std::move(output_.entries));
    if (output_.sequence != OutputSequence()) {
      raft_[i]->Persisted(output_.sequence);
    }
    if (!output_.committed.empty()) {
      raft_[i]->Applied(output_.committed.back().index);
      Compact(i);
    }
    return true;
  }

  // Like a real member, snapshots periodically and keeps some older entries.
  void Compact(size_t i) {
    const LogIndex before = disk_[i].NewestSnapshot().index;
    if (applied(i) < before + limits::kSnapshotCount) return;
    disk_[i].Save({.metadata = {.conf_state = members_,
                                .index = applied(i),
                                .term = *disk_[i].TermAt(applied(i))}});
    disk_[i].CompactTo(applied(i) - limits::kSnapshotCatchUpEntries);
  }

  const ConfState members_ = {
      .voters = {MemberId(1), MemberId(2), MemberId(3)}};
  MemoryStorage disk_[3];
  std::vector<std::unique_ptr<Raft>> raft_;
  Output output_;
};

}  // namespace strata::raft
