#ifndef STRATA_SERVER_REJOIN_RECOVERY_H_
#define STRATA_SERVER_REJOIN_RECOVERY_H_

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "server/directory/first_log.h"
#include "server/rejoin/context.h"
#include "server/rejoin/strand.h"
#include "server/rejoin/survey.h"

namespace strata::server::rejoin {

// The members of --initial-cluster other than this one.
StatusOr<std::vector<snapshot::MemberRecord>> ListedPeers(
    const NodeOptions& options);

// Decides what an unused --recovery-id means for a member that has a log. It
// asks only the listed peers, because the stored ones may be the cluster that
// this directory was copied from. Bound to the context's loop.
class Recovery {
 public:
  enum class Verdict {
    kStart,    // the cluster needs no recovery, or already has this member
    kForce,    // this member becomes a cluster of one
    kReplace,  // another one has; this member rejoins it
  };
  using Done = std::function<void(Verdict)>;

  Recovery(Context* context, std::string from, std::string id)
      : context_(context),
        from_(std::move(from)),
        id_(std::move(id)),
        strand_(context->deps.loop) {}

  // Call once. Waits for the named member without limit. Returns an error,
  // without calling `done`, if the flags are wrong.
  Status Start(Done done);

 private:
  void Poll();
  // Unavailable, with the reason, while the member has to wait.
  StatusOr<Verdict> Judge(const Answers& answers) const;
  bool HasThisMember(const PeerState& peer) const;

  Context* const context_;
  const std::string from_;
  const std::string id_;
  Done done_;
  std::vector<Urls> peers_;
  std::optional<LogOwner> owner_;  // unset if the log is unreadable
  Strand strand_;
};

}  // namespace strata::server::rejoin

#endif  // STRATA_SERVER_REJOIN_RECOVERY_H_
