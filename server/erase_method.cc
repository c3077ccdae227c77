#include "server/erase_method.h"

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/mutex.h"
#include "node/erasure.h"
#include "rpc/api/erase_call.h"

namespace strata::server {
namespace {

// The erasures of clients, by ticket. Thread-safe.
class ClientErasures {
 public:
  ClientErasures(node::Node* node, archive::Service* archiver,
                 ArchiveOptions archive, AuditOptions audit)
      : node_(node),
        archiver_(archiver),
        archive_(std::move(archive)),
        audit_(std::move(audit)) {}

  StatusOr<std::string> Serve(const node::Credentials& credentials,
                              std::string_view request) {
    RETURN_IF_ERROR(node_->auth()->CheckRoot(credentials));
    ASSIGN_OR_RETURN(rpc::EraseCall call, rpc::EraseCall::Decode(request));
    if (call.member != node_->member_id()) {
      return FailedPreconditionError(Format("this is member {}, not {}",
                                            HexId(node_->member_id().value()),
                                            HexId(call.member.value())));
    }
    const MutexLock lock(&mutex_);
    if (!running_.contains(call.ticket)) call.ticket = Begin();
    node::Erasure* const erasure = running_.at(call.ticket).get();
    const StatusOr<bool> done = erasure->Poll(archive_);
    call.progress = erasure->progress();
    call.result.reset();
    if (done.ok() && *done) call.result = WithAuditLog(erasure->result());
    if (!done.ok() || *done) running_.erase(call.ticket);
    RETURN_IF_ERROR(done.status());
    return call.Encode();
  }

 private:
  // Clients that have gone leave theirs behind. One that loses its erasure
  // begins another.
  static constexpr size_t kMaxRunning = 16;

  // A ticket from before a restart may match another client's. That erasure
  // began later, so it removes at least as much.
  uint64_t Begin() REQUIRES(mutex_) {
    if (running_.size() == kMaxRunning) running_.erase(running_.begin());
    running_[++last_ticket_] = node_->NewErasure();
    if (archiver_ != nullptr)
      running_[last_ticket_]->SetArchive(archiver_->NewUpload());
    return last_ticket_;
  }

  // The lowest level records no ordinary write, so it does not count.
  EraseResult WithAuditLog(EraseResult result) const {
    if (audit_.path.empty() || audit_.level == AuditLevel::kAdmin)
      return result;
    result.remnants.push_back(
        {.kind = Remnant::Kind::kFiles,
         .description =
             Format("the audit log {} and its rotated files keep the names of "
                    "keys, without values, until rotation removes them",
                    audit_.path)});
    return result;
  }

  node::Node* const node_;
  archive::Service* const archiver_;
  const ArchiveOptions archive_;
  const AuditOptions audit_;

  Mutex mutex_;
  uint64_t last_ticket_ GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, std::unique_ptr<node::Erasure>> running_
      GUARDED_BY(mutex_);
};

}  // namespace

rpc::UnaryMethod EraseMethod(node::Node* node, archive::Service* archiver,
                             const ArchiveOptions& archive,
                             const AuditOptions& audit) {
  // Shared, because the transports copy their methods.
  const auto erasures =
      std::make_shared<ClientErasures>(node, archiver, archive, audit);
  const auto call =
      [erasures](const node::Credentials& credentials, std::string_view request,
                 google::protobuf::Arena*, const rpc::Reply& reply) {
        reply(erasures->Serve(credentials, request));
      };
  return {.path = rpc::kEraseMethod, .call = call};
}

}  // namespace strata::server
