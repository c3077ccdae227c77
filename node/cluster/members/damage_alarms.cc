#include "node/cluster/members/damage_alarms.h"

#include <algorithm>
#include <chrono>
#include <variant>

#include "base/format.h"

namespace strata::node {
namespace {

constexpr Duration kNoticeInterval = std::chrono::seconds(5);
constexpr Duration kNoticeLifetime = 3 * kNoticeInterval;

void AddCorrupt(MemberId member, std::vector<AlarmRecord>* alarms) {
  const AlarmRecord alarm{member, etcdserverpb::CORRUPT};
  if (std::ranges::count(*alarms, alarm) == 0) alarms->push_back(alarm);
}

}  // namespace

void DamageAlarms::Report(const Status& damage, bool halted) {
  const MutexLock lock(&mutex_);
  if (halted_ || (!damage_.ok() && !halted)) return;
  damage_ = damage;
  halted_ = halted;
  if (!may_have_peers_) {
    return logger_->Error(
        halted ? "the database is damaged, and a write depends on the damaged "
                 "data; the store accepts no more writes"
               : "the database is damaged; reads of the damaged data fail",
        {{"error", damage},
         {"advice",
          "close the store; `stratautl db repair` recovers all that is intact, "
          "and `stratautl db advice` lists the other options"}});
  }
  logger_->Error(
      halted ? "the database is damaged, and a write depends on the damaged "
               "data; this member applies no more writes"
             : "the database is damaged; raising the CORRUPT alarm",
      {{"error", damage},
       {"advice",
        "stop this member and run `stratautl db advice` on its data "
        "directory; with --auto-rejoin a cluster replaces it by itself"}});
}

void DamageAlarms::Clear() {
  const MutexLock lock(&mutex_);
  damage_ = Status::Ok();
  halted_ = false;
}

Status DamageAlarms::HaltedError(Code code) const {
  const MutexLock lock(&mutex_);
  const std::string whose = may_have_peers_ ? "this member's" : "the";
  return Status(code,
                Format("{} database is damaged: {}", whose, damage_.message()),
                Reason::kDamaged);
}

Status DamageAlarms::damage() const {
  const MutexLock lock(&mutex_);
  return damage_;
}

bool DamageAlarms::IsDamaged(MemberId member) const {
  const MutexLock lock(&mutex_);
  if (member == self_) return !damage_.ok();
  const auto notice = notices_.find(member);
  return notice != notices_.end() &&
         clock_->Now() - notice->second < kNoticeLifetime;
}

void DamageAlarms::AddOwn(std::vector<AlarmRecord>* alarms) const {
  if (IsDamaged(self_)) AddCorrupt(self_, alarms);
}

void DamageAlarms::AddAll(std::vector<AlarmRecord>* alarms) const {
  AddOwn(alarms);
  const MutexLock lock(&mutex_);
  for (const auto& [member, time] : notices_) {
    if (clock_->Now() - time < kNoticeLifetime) AddCorrupt(member, alarms);
  }
}

std::optional<std::string> DamageAlarms::TakeNotice() {
  const MutexLock lock(&mutex_);
  if (damage_.ok()) return std::nullopt;
  const Time now = clock_->Now();
  if (notice_sent_ && now - *notice_sent_ < kNoticeInterval)
    return std::nullopt;
  notice_sent_ = now;
  etcdserverpb::InternalRaftRequest notice;
  notice.mutable_header()->set_id(0);  // etcd needs a header
  notice.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::GET);
  notice.mutable_alarm()->set_memberid(self_.value());
  notice.mutable_alarm()->set_alarm(etcdserverpb::CORRUPT);
  return notice.SerializeAsString();
}

void DamageAlarms::Applied(const etcdserverpb::InternalRaftRequest& request,
                           StatusOr<ApplyResult>* result) {
  const etcdserverpb::AlarmRequest& alarm = request.alarm();
  const MemberId member(alarm.memberid());
  const bool corrupt = alarm.alarm() == etcdserverpb::CORRUPT;
  const bool query = alarm.action() == etcdserverpb::AlarmRequest::GET;
  if (query && corrupt && request.header().id() == 0 && member != self_) {
    const MutexLock lock(&mutex_);
    notices_[member] = clock_->Now();
  }
  auto* const response =
      result->ok() ? std::get_if<AlarmResult>(&**result) : nullptr;
  if (response == nullptr) return;
  if (query && (corrupt || alarm.alarm() == etcdserverpb::NONE)) {
    AddAll(&response->alarms);
  }
  if (alarm.action() == etcdserverpb::AlarmRequest::DEACTIVATE && corrupt &&
      IsDamaged(member)) {
    AddCorrupt(member, &response->alarms);
    const MutexLock lock(&mutex_);
    notices_.erase(member);
    if (member == self_ && !halted_) damage_ = Status::Ok();
  }
}

}  // namespace strata::node
