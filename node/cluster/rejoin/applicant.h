#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/loop/tasks.h"
#include "base/status.h"
#include "node/cluster/rejoin/context.h"
#include "node/cluster/rejoin/founding.h"
#include "node/cluster/rejoin/protocol.h"
#include "node/cluster/rejoin/survey.h"

namespace strata::node::rejoin {

// Gets an id for a member whose record is kEmpty or kDamaged: by founding the
// cluster together with all listed peers, or from the leader. Bound to the
// context's loop.
class Applicant {
 public:
  struct Options {
    bool may_found = false;
    // When to give up, so that the old files can serve again; unset: never.
    std::optional<Time> deadline = {};
    FoundingCheck check_founding = nullptr;  // null: always kFound
    Restore restore = Restore::kNothing;
  };
  // OK: the record is kChosen, the deadline has passed, or the directory has
  // been restored.
  using Done = std::function<void(const Status&)>;

  Applicant(Context* context, const Options& options)
      : context_(context), options_(options), tasks_(context->deps.loop) {}

  // Call once. Returns an error, without calling `done`, if the flags are
  // wrong.
  Status Start(Done done);

  PeerState Describe() const;
  // A member at `urls` has sent raft traffic to this one. Empty: unknown.
  void Dialed(const Urls& urls);

 private:
  bool MayFound() const;
  void Poll();
  void Wait(const std::string& reason);
  void Evaluate(const std::vector<Urls>& asked, Answers answers);
  bool IsThisMember(const snapshot::MemberRecord& member) const;
  bool IsStranger(const PeerState& caller) const;
  bool HasListed(const std::vector<snapshot::MemberRecord>& members) const;
  void DismissCallers(const std::vector<Urls>& asked, Answers* answers);
  const PeerState* FindFellowFounder(const Answers& answers) const;
  void TryToFound(const std::vector<Urls>& asked, const Answers& answers);
  void Checked(const std::vector<uint64_t>& founders,
               const StatusOr<Founding>& founding);
  // Founds, unless the members disagree about restoring.
  void FoundIfAgreed(const std::vector<uint64_t>& founders,
                     const PeerState* fellow);
  void Found(const std::vector<uint64_t>& founders, std::optional<Level> level);
  void ApplyTo(const Leader& leader);
  Status Remember(const Leader& leader);
  void Send(const Leader& leader, bool binding);
  void Answered(const Leader& leader, bool binding,
                const StatusOr<Admission>& reply);
  Status Accept(const Admission& admission);

  Context* const context_;
  const Options options_;
  Done done_;
  Urls own_urls_;
  // From --initial-cluster: the other members, and the ids of a first start.
  std::vector<snapshot::MemberRecord> listed_;
  MemberId first_id_;
  ClusterId first_cluster_;
  std::vector<Urls> callers_;
  std::vector<Urls> strangers_;  // callers that belong to another cluster
  bool dialed_by_unknown_ = false;
  Time listen_until_ = {};
  std::vector<uint64_t> last_nonces_;  // of the last poll, if all were empty
  std::vector<std::string> restoring_peers_;  // at that poll
  // By the last check_founding; unset before the first.
  std::optional<bool> has_backup_;
  Tasks tasks_;
};

}  // namespace strata::node::rejoin
