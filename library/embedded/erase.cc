// NodeDb::EraseCompacted.
#include <chrono>
#include <memory>

#include "extras/archive/writer/service.h"
#include "library/embedded/node_db.h"
#include "node/erasure.h"

namespace strata::embed {

StatusOr<EraseResult> NodeDb::EraseCompacted(const EraseWatch& progress) {
  constexpr auto kPoll = std::chrono::milliseconds(10);
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (InCallback()) return WouldDeadlock("EraseCompacted");
  const std::unique_ptr<node::Erasure> erasure = node_->NewErasure();
  if (archive_ != nullptr) erasure->SetArchive(archive_->NewUpload());
  Reply<bool> never;
  for (;; never.WaitFor(kPoll)) {
    if (calls()->closed()) return StoreClosedError();
    ASSIGN_OR_RETURN(const bool done, FaultDomain::Critical([&] {
                       return erasure->Poll(options_.archive);
                     }));
    const CallbackScope scope(this);
    const bool wanted = progress == nullptr || progress(erasure->progress());
    if (done) break;
    if (!wanted) return Status(Code::kCanceled, "the erasure was canceled");
  }
  EraseResult result = erasure->result();
  for (const auto& [id, member] : node_->membership().members) {
    if (id == node_->member_id()) continue;
    result.remnants.push_back(
        {.kind = Remnant::Kind::kMember,
         .member = member.name,
         .description = "this call erases only the local directory; erase "
                        "that member too, or run `stratactl erase`"});
  }
  return result;
}

}  // namespace strata::embed
