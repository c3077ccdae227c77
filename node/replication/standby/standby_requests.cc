#include "node/replication/standby/standby_requests.h"

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <variant>

#include "base/format.h"
#include "engine/errors.h"
#include "engine/store/lease_table.h"
#include "node/common/errors.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/state/command.h"

namespace strata::node {
namespace {

Status Prepare(const EntrySource::Batch& batch, LogIndex expected,
               raft::Entry* entry, Outline* outline) {
  if (entry->index != expected) {
    return InternalError(
        Format("the source returned entry {} instead of entry {}", entry->index,
               expected));
  }
  RETURN_IF_ERROR(DecodeOutline(*entry, outline));
  Command* const command = &outline->command;
  RETURN_IF_ERROR(CheckCommand(*command, entry->index));
  auto* const request = std::get_if<etcdserverpb::InternalRaftRequest>(command);
  if (request == nullptr || IsQuery(*request) ||
      (request->has_lease_checkpoint() && !batch.stores_lease_checkpoints)) {
    entry->type = raft::EntryType::kNormal;
    entry->data.clear();
  } else if (request->has_lease_grant() &&
             request->lease_grant().ttl() < batch.min_lease_ttl_seconds) {
    request->mutable_lease_grant()->set_ttl(batch.min_lease_ttl_seconds);
    entry->data = request->SerializeAsString();
  }
  return Status::Ok();
}

}  // namespace

bool IsQuery(const etcdserverpb::InternalRaftRequest& request) {
  if (ChangesLimits(request) || ChangesKept(request)) return false;
  if (request.has_alarm()) {
    return request.alarm().action() == etcdserverpb::AlarmRequest::GET;
  }
  return request.has_authenticate() || request.has_auth_status() ||
         request.has_auth_user_get() || request.has_auth_user_list() ||
         request.has_auth_role_get() || request.has_auth_role_list();
}

StatusOr<EntrySource::Batch> ReadApplicable(EntrySource* source,
                                            LogIndex after) {
  ASSIGN_OR_RETURN(EntrySource::Batch batch, source->Read(after));
  Outline outline;
  for (size_t i = 0; i < batch.entries.size(); ++i) {
    Status prepared =
        Prepare(batch, after + 1 + i, &batch.entries[i], &outline);
    if (prepared.ok()) continue;
    if (i == 0) return prepared;
    batch.entries.resize(i);
    batch.wall_nanos = 0;
    batch.revision = Revision();
  }
  return batch;
}

StatusOr<Duration> StandbyLeases::LeaseTimeLeft(LeaseId id) const {
  const std::optional<engine::LeaseRecord> lease = store_->leases().Find(id);
  if (!lease.has_value()) return errors::LeaseNotFound();
  return Duration(std::chrono::seconds(lease->ttl_seconds));
}

std::vector<LeaseId> StandbyLeases::Leases() const {
  std::vector<LeaseId> ids;
  for (const engine::LeaseRecord& lease : store_->leases().List()) {
    ids.push_back(lease.id);
  }
  return ids;
}

}  // namespace strata::node
