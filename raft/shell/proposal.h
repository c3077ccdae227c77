#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "base/limits.h"
#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"

namespace strata::raft {

// A request to append an entry to the log, from its submission until it is
// applied. A subclass supplies the entry's data and the reply to the client.
// The Replica owns the proposal until it has failed or its entry is applied.
struct Proposal {
  virtual ~Proposal() = default;

  // Differs from the ids of all other proposals that wait at this member.
  virtual uint64_t id() const = 0;
  // The entry's data. Not called for a membership change.
  virtual std::string Encode() const = 0;
  // Replies with an error. Must not block.
  virtual void Fail(const Status& why) = 0;
  // Called before Fail if the member had accepted the proposal, so that a
  // subclass can record statistics.
  virtual void NoteGivenUp(Time /*now*/) {}

  // The size of the entry's data.
  uint64_t bytes = 0;
  // A membership change, which is logged in place of data.
  std::optional<ConfChange> conf_change = std::nullopt;
  // If nonzero, the proposal is refused unless this member leads in this term.
  // If 0, any leader may log it.
  Term required_term = {};
  // A vital proposal, such as a compaction or the revocation of a lease, may
  // exceed the limits of the queue: see WithHeadroom.
  bool vital = false;

  // The term in which this member gave the proposal to raft, which is set
  // before Encode is called. While it is 0, no entry for the proposal can be
  // applied.
  Term submitted_in = {};
  // If true, the machine promises that every member skips the proposal's entry
  // unless the entry's term is `submitted_in`. So once an entry of a later term
  // is applied, the proposal is known to be lost, and can safely be submitted
  // again.
  bool is_bound_to_term = false;
};

// Returns a limit on queued work as it applies to `proposal`. Vital proposals
// free resources or make leases and keys expire on time, so they may exceed the
// limit by a quarter.
inline uint64_t WithHeadroom(uint64_t limit, const Proposal& proposal) {
  return limit + (proposal.vital ? std::min(limit / 4, UINT64_MAX - limit) : 0);
}

// Whether `proposal` may be queued, if the queue would then have `count`
// proposals with a total size of `bytes`.
inline bool FitsQueue(const Proposal& proposal, uint64_t count,
                      uint64_t bytes) {
  return count <= WithHeadroom(limits::kMaxPendingProposals, proposal) &&
         bytes <= WithHeadroom(limits::kMaxPendingProposalBytes, proposal);
}

// A durable, committed entry, delivered in log order. `proposal` is the local
// proposal that created the entry, if that is known without decoding the entry.
struct CommittedEntry {
  LogIndex index;
  Term term;
  const Entry* entry = nullptr;  // may be null only if `proposal` is not
  Proposal* proposal = nullptr;
};

}  // namespace strata::raft
