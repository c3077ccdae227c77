#include "plugins/postgres/presence.h"

#include <chrono>
#include <utility>

#include "plugins/postgres/errors.h"

namespace strata::postgres {
namespace {

constexpr int kRenewalsPerTtl = 4;

Status NoAliveTableError(const std::string& name) {
  return FailedPreconditionError(
      "this role cannot use the table " + name +
      "_alive; start one instance as the tables' owner, which adds it, or "
      "grant SELECT, INSERT, UPDATE and DELETE on it");
}

}  // namespace

StatusOr<std::string> Presence::InstanceId(Session* session) {
  const std::lock_guard lock(id_mutex_);
  if (id_.empty()) {
    STRATA_ASSIGN_OR_RETURN(const Rows id,
                            session->Run(database_->sql.new_instance_id));
    id_ = id.Bytes(0, 0);
  }
  return id_;
}

StatusOr<bool> Presence::IsLeader() {
  const std::lock_guard lock(mutex_);
  STRATA_RETURN_IF_ERROR(elector_.Connect());
  if (!elector_.has_alive_table()) {
    if (HasPassed(next_repair_)) {
      next_repair_ = DeadlineAfter(database_->options.timeout);
      elector_.Close();  // a new session may find the tables upgraded
    }
    return NoAliveTableError(database_->options.name);
  }
  STRATA_ASSIGN_OR_RETURN(const std::string id, InstanceId(&elector_));
  STRATA_ASSIGN_OR_RETURN(const uint64_t server_start, Claim(id));
  STRATA_RETURN_IF_ERROR(CheckNoFailover(server_start));
  return leads_.load();
}

StatusOr<Timestamp> Presence::ReadClock() {
  const std::lock_guard lock(mutex_);
  STRATA_RETURN_IF_ERROR(elector_.Connect());
  STRATA_ASSIGN_OR_RETURN(
      const Rows now,
      elector_.Run(
          "SELECT (extract(epoch FROM clock_timestamp()) * 1000000)::bigint"));
  return Timestamp(std::chrono::microseconds(now.Number(0, 0)));
}

// Two instances may claim at once. The one with the higher ID then gives way.
// An instance of 1.4.0 whose role cannot use NAME_alive leads through
// NAME_leader. It cannot see the others, so all give way to it.
StatusOr<uint64_t> Presence::Claim(const std::string& id) {
  const Statements& sql = database_->sql;
  STRATA_ASSIGN_OR_RETURN(const Rows found, elector_.Run(sql.find_leader));
  const bool is_vacant = found.IsNull(0, 0);
  const bool may_lead =
      found.Number(0, 2) == 0 && (is_vacant || found.Bytes(0, 0) == id);
  if (may_lead && (is_vacant || HasPassed(next_renewal_))) {
    const Deadline next =
        DeadlineAfter(database_->options.leader_ttl / kRenewalsPerTtl);
    STRATA_ASSIGN_OR_RETURN(
        const Rows row, elector_.Run(sql.lead, {id, EncodeBigint(claim_key_)}));
    claim_key_ = row.Number(0, 0);
    next_renewal_ = next;
  }
  // Instances that have crashed leave their last rows.
  if (!leads_.exchange(may_lead) && may_lead) {
    elector_.Run(sql.delete_expired).status().IgnoreError();
  }
  return found.Number(0, 1);
}

// Behind a pooler, a failover need not break a connection.
Status Presence::CheckNoFailover(uint64_t server_start) {
  if (server_start == server_start_) return Status::Ok();
  const StatusOr<Rows> rows = elector_.Run(database_->sql.timeline);
  if (elector_.sqlstate().empty()) STRATA_RETURN_IF_ERROR(rows.status());
  // If the server hides its timeline, any restart may be a failover.
  const uint64_t timeline = rows.ok() ? rows->Number(0, 0) : 0;
  const bool same = std::exchange(timeline_, timeline) == timeline && rows.ok();
  if (std::exchange(server_start_, server_start) == 0 || same)
    return Status::Ok();
  return DataLossError(
      "the database has failed over, and may have lost its last commits");
}

StatusOr<std::vector<Plugin::Announcement>> Presence::Announce(
    Session* session, std::string_view bytes) {
  if (!session->has_alive_table()) {
    return UnimplementedError("this role cannot use the table " +
                              database_->options.name + "_alive");
  }
  STRATA_ASSIGN_OR_RETURN(const std::string id, InstanceId(session));
  has_announced_ = true;
  STRATA_ASSIGN_OR_RETURN(
      const Rows rows,
      session->Run(database_->sql.announce,
                   {id, EncodeBigint(announcement_key_), bytes}));
  announcement_key_ = rows.Number(0, 0);
  if (rows.Number(0, 1) != 0 && !session->unconfirmed().empty()) {
    return UnconfirmedError(session->unconfirmed());
  }
  std::vector<Plugin::Announcement> others;
  for (int row = 0; row < rows.size() && !rows.IsNull(row, 2); ++row) {
    others.push_back({.bytes = std::string(rows.Bytes(row, 2)),
                      .age = std::chrono::microseconds(rows.Number(row, 3))});
  }
  return others;
}

void Presence::Leave() {
  const std::scoped_lock lock(mutex_, id_mutex_);
  const bool led = leads_.exchange(false);
  if (has_announced_.exchange(false) || led) {
    elector_.RunAfterStop(database_->sql.leave, {id_});
  }
  elector_.Close();
}

}  // namespace strata::postgres
