#include "node/state/alarms.h"

#include <string>

#include "base/bytes.h"
#include "base/format.h"
#include "node/common/errors.h"
#include "node/state/quota.h"
#include "strata/level.h"

namespace strata::node {
namespace {

using etcdserverpb::AlarmRequest;
using etcdserverpb::InternalRaftRequest;

// A record's key is the alarm itself; it has no value.
std::string RecordKey(const AlarmRecord& alarm) {
  etcdserverpb::AlarmMember message;
  message.set_memberid(alarm.member.value());
  message.set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.type));
  return message.SerializeAsString();
}

bool IsRefusedWhenCorrupt(const InternalRaftRequest& request) {
  return request.has_put() || request.has_range() ||
         request.has_delete_range() || request.has_txn() ||
         request.has_compaction() || request.has_lease_grant() ||
         request.has_lease_revoke();
}

// A new cluster has no version, or 3.0.0, until its leader has reached all
// members. The rule of the later releases applies during that time.
bool NoSpaceRefusesNestedPuts(const Cluster& cluster) {
  const std::string version = cluster.membership().cluster_version;
  const StatusOr<Level> level = Level::OfClusterVersion(version);
  return !level.ok() || version == "3.0.0" || level->NoSpaceRefusesNestedPuts();
}

}  // namespace

// An alarm without type and member would have an empty key; backends reject it.
bool CanBeRaised(const AlarmRecord& alarm, std::string_view cluster_version) {
  const StatusOr<Level> level = Level::OfClusterVersion(cluster_version);
  if (!level.ok() || level->RaisesAnyAlarm()) return alarm != AlarmRecord();
  // etcd 3.5 crashes on an unknown type; later releases store it.
  if (*level >= Level::V3_6()) return alarm.type != etcdserverpb::NONE;
  return alarm.type == etcdserverpb::NOSPACE ||
         alarm.type == etcdserverpb::CORRUPT;
}

Status Alarms::Restore(const engine::Store& store) {
  ASSIGN_OR_RETURN(const auto records, store.List(engine::Table::kAlarm));
  const MutexLock lock(&mutex_);
  raised_.clear();
  for (const auto& [key, value] : records) {
    etcdserverpb::AlarmMember message;
    if (!message.ParseFromString(key)) {
      return DataLossError(
          Format("the alarm table has an invalid key: {}", Printable(key)));
    }
    raised_.insert({MemberId(message.memberid()), message.alarm()});
  }
  Count();
  return Status::Ok();
}

AlarmResult Alarms::Apply(const AlarmRequest& request, engine::Store* store) {
  const AlarmRecord alarm{MemberId(request.memberid()), request.alarm()};
  switch (request.action()) {
    case AlarmRequest::GET:
      return {ListType(alarm.type)};
    case AlarmRequest::ACTIVATE:
      if (!IsRaised(alarm)) Raise(alarm, store);
      return {{alarm}};
    case AlarmRequest::DEACTIVATE:
      if (!IsRaised(alarm)) return {};
      Clear(alarm, store);
      return {{alarm}};
    default:
      return {};
  }
}

void Alarms::Raise(const AlarmRecord& alarm, engine::Store* store) {
  store->PutRecord(engine::Table::kAlarm, RecordKey(alarm), "");
  const MutexLock lock(&mutex_);
  raised_.insert(alarm);
  Count();
}

void Alarms::Clear(const AlarmRecord& alarm, engine::Store* store) {
  store->EraseRecord(engine::Table::kAlarm, RecordKey(alarm));
  const MutexLock lock(&mutex_);
  raised_.erase(alarm);
  Count();
}

void Alarms::Count() {
  no_space_ = AnyOf(etcdserverpb::NOSPACE);
  corrupt_ = AnyOf(etcdserverpb::CORRUPT);
}

bool Alarms::AnyOf(int type) const {
  for (const AlarmRecord& alarm : raised_) {
    if (alarm.type == type) return true;
  }
  return false;
}

Status Alarms::Refusal(const InternalRaftRequest& request,
                       const Cluster& cluster) const {
  if (corrupt_ && IsRefusedWhenCorrupt(request)) return errors::Corrupt();
  if (!no_space_ || QuotaCost(request) == 0) return Status::Ok();
  return HasOnlyNestedPuts(request) && !NoSpaceRefusesNestedPuts(cluster)
             ? Status::Ok()
             : errors::NoSpace();
}

Status Alarms::Refusal(const PlainWrite& write) const {
  if (corrupt_) return errors::Corrupt();
  return no_space_ && write.puts() > 0 ? errors::NoSpace() : Status::Ok();
}

Status Alarms::RefusalBeforeProposing(const InternalRaftRequest& request,
                                      const Cluster& cluster) const {
  return no_space_ && HasOnlyNestedPuts(request) ? Refusal(request, cluster)
                                                 : Status::Ok();
}

std::vector<AlarmRecord> Alarms::ListType(int type) const {
  const MutexLock lock(&mutex_);
  std::vector<AlarmRecord> alarms;
  for (const AlarmRecord& alarm : raised_) {
    if (type == etcdserverpb::NONE || alarm.type == type) {
      alarms.push_back(alarm);
    }
  }
  return alarms;
}

std::vector<AlarmRecord> Alarms::List() const {
  return ListType(etcdserverpb::NONE);
}

bool Alarms::IsRaised(const AlarmRecord& alarm) const {
  const MutexLock lock(&mutex_);
  return raised_.contains(alarm);
}

}  // namespace strata::node
