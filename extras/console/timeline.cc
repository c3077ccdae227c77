#include "extras/console/timeline.h"

#include <algorithm>
#include <utility>

namespace strata::console {
namespace {

constexpr size_t kMaxRemoved = 16;

}  // namespace

void Timeline::Observe(ClusterState state, Time now) {
  const ClusterState before = std::exchange(state_, std::move(state));
  // Until a new member has applied its own name, it replays the past.
  const auto self = before.membership.members.find(self_);
  if (self != before.membership.members.end() && !self->second.name.empty()) {
    CompareMembers(before, now);
    CompareAlarms(before, now);
  }
  CompareConnections(before, now);
  CompareLeaders(before, now);
}

void Timeline::CompareLeaders(const ClusterState& before, Time now) {
  if (state_.leader == MemberId()) {
    if (before.leader != MemberId()) Add(now, "no_leader", self_);
  } else if (state_.leader != before.leader || state_.term != before.term) {
    const Term last = std::exchange(leader_term_, state_.term);
    const bool is_news = last != Term() && last != state_.term;
    Add(now, is_news ? "elected" : "leader", state_.leader,
        std::to_string(state_.term.value()));
  }
}

void Timeline::CompareMembers(const ClusterState& before, Time now) {
  const auto& old_members = before.membership.members;
  for (const auto& [id, record] : old_members) {
    if (state_.membership.members.contains(id)) continue;
    if (removed_.size() == kMaxRemoved) removed_.pop_back();
    removed_.push_front(record);
    lost_.erase(id);
    Add(now, "removed", id);
  }
  for (const auto& [id, record] : state_.membership.members) {
    const auto old = old_members.find(id);
    if (old != old_members.end()) {
      if (old->second.is_learner && !record.is_learner) {
        Add(now, "promoted", id);
      }
      if (old->second.peer_urls != record.peer_urls) Add(now, "moved", id);
      continue;
    }
    const auto former = std::ranges::find(removed_, record.peer_urls,
                                          &snapshot::MemberRecord::peer_urls);
    if (former == removed_.end()) {
      Add(now, "added", id, record.is_learner ? "learner" : "voter");
    } else {
      Add(now, "rejoined", id, IdText(former->id));
      if (record.name.empty()) events_.back().name = former->name;
    }
  }
  const std::string& version = state_.membership.cluster_version;
  if (!before.membership.cluster_version.empty() &&
      before.membership.cluster_version != version) {
    Add(now, "version", MemberId(), version);
  }
}

void Timeline::CompareAlarms(const ClusterState& before, Time now) {
  const auto add_missing = [&](const char* kind, const ClusterState& from,
                               const ClusterState& in) {
    for (const node::AlarmRecord& alarm : from.alarms) {
      if (std::ranges::count(in.alarms, alarm) > 0) continue;
      Add(now, kind, alarm.member, AlarmName(alarm));
    }
  };
  add_missing("cleared", before, state_);
  add_missing("alarm", state_, before);
}

void Timeline::CompareConnections(const ClusterState& before, Time now) {
  for (const auto& [id, record] : state_.membership.members) {
    if (state_.connected.contains(id)) {
      if (lost_.erase(id) > 0) Add(now, "back", id);
    } else if (before.connected.contains(id)) {
      lost_.insert(id);
      Add(now, "lost", id);
    }
  }
}

std::string Timeline::NameOf(MemberId id) const {
  const auto member = state_.membership.members.find(id);
  if (member != state_.membership.members.end()) return member->second.name;
  const auto former =
      std::ranges::find(removed_, id, &snapshot::MemberRecord::id);
  return former == removed_.end() ? "" : former->name;
}

void Timeline::Add(Time time, const char* kind, MemberId member,
                   std::string detail) {
  if (events_.size() == kMaxEvents) events_.pop_front();
  events_.push_back({time, kind, member, NameOf(member), std::move(detail)});
  ++count_;
}

Json Timeline::Describe(Time now) const {
  Json events = Json::array();
  for (const Event& event : events_) {
    events.push_back(
        {{"age", Seconds(now - event.time)},
         {"kind", event.kind},
         {"member", IdText(event.member)},
         {"name", event.name.empty() ? NameOf(event.member) : event.name},
         {"detail", event.detail}});
  }
  return {{"events", std::move(events)}};
}

}  // namespace strata::console
