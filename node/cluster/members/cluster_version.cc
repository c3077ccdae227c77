#include "node/cluster/members/cluster_version.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "node/common/errors.h"
#include "node/directory/opening.h"

namespace strata::node {
namespace {

// A new cluster has no version until all members have responded. The leader
// polls every kFirstPeriod, and after kFirstLooks tries proposes kLeastVersion.
constexpr Duration kFirstPeriod = std::chrono::milliseconds(500);
constexpr int kFirstLooks = 20;

// After a restore, a member whose release is older than the backup does not
// take the backup's cluster version. It serves nothing until one is logged.
bool SomeHaveNoVersion(const Releases& others) {
  return std::ranges::any_of(others, [](const auto& other) {
    return other.second.ok() && !other.second->has_cluster_version;
  });
}

etcdserverpb::InternalRaftRequest DowngradeRequest(const Downgrade& downgrade) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_downgrade_info_set()->set_enabled(downgrade.enabled);
  request.mutable_downgrade_info_set()->set_ver(downgrade.target);
  return request;
}

}  // namespace

void ClusterVersion::WarnIfBelowCluster() {
  const std::string version = member_->cluster.membership().cluster_version;
  const StatusOr<Level> level = Level::OfClusterVersion(version);
  if (!level.ok() || *level <= member_->level) return;
  if (std::exchange(warned_below_cluster_, true)) return;
  member_->world.logger->Warn(
      "this member started before it knew the cluster version, and its level "
      "is lower; restart it without a lower --etcd-level",
      {{"etcd-level", member_->level.ToString()},
       {"cluster-version", version}});
}

void ClusterVersion::Watch() {
  WarnIfBelowCluster();
  member_->timers.After(member_->options.downgrade_check_period,
                        [this] { Watch(); });
  Look();
}

void ClusterVersion::Look() {
  const Term term = member_->EstablishedTerm();
  if (consensus_->elects_leader() && term == Term()) return;
  AskReleases(member_, [this, term](const Releases& others) {
    // If this member now leads in another term, it has already asked again.
    if (member_->timers.stopped() || member_->EstablishedTerm() != term) return;
    others_ = others;
    Decide(others);
  });
}

void ClusterVersion::Decide(const Releases& others) {
  std::vector<Release> releases = {
      *ParseRelease(member_->level.ClusterVersion())};
  for (const auto& [id, said] : others) {
    const auto release = said.ok() ? ParseRelease(said->version) : std::nullopt;
    if (release) releases.push_back(*release);
  }
  const std::string now = member_->cluster.membership().cluster_version;
  if (releases.size() <= others.size()) {
    if (now.empty()) DecideFirst();
    return;
  }
  for (auto& request : Changes(releases, SomeHaveNoVersion(others), others))
    Propose(std::move(request));
}

ClusterVersion::Requests ClusterVersion::DecideAlone() {
  return Changes({*ParseRelease(member_->level.ClusterVersion())},
                 /*restored=*/true, {});
}

ClusterVersion::Requests ClusterVersion::Changes(
    const std::vector<Release>& releases, bool restored,
    const Releases& others) {
  const auto [lowest, highest] = std::ranges::minmax(releases);
  const std::string now = member_->cluster.membership().cluster_version;
  const std::optional<Release> current = ParseRelease(now);
  const Downgrade downgrade = member_->cluster.downgrade();
  const std::optional<Release> target =
      downgrade.enabled ? ParseRelease(downgrade.target) : std::nullopt;
  const auto set = [this](const Release& release) {
    return ClusterVersionRequest(member_->level, ToVersion(release));
  };
  if (!current || now == kLeastVersion || (lowest < *current && restored) ||
      (!target && *current < lowest))
    return {set(lowest)};
  if (!target) return {};
  // A single member of Strata 1.2 never ended a downgrade, and may have been
  // upgraded several times since.
  if (lowest[1] > (*target)[1] + 1) return {DowngradeRequest({}), set(lowest)};
  if (*target < *current)
    return EndsAMember(others) ? Requests() : Requests{set(*target)};
  // Members of 3.4 do not know the request that ends a downgrade: there a
  // client sends it when they have been replaced.
  if (lowest != *target || highest != *target || member_->level < Level::V3_5())
    return {};
  member_->world.logger->Info("the cluster has been downgraded",
                              {{"cluster-version", now}});
  return {DowngradeRequest({})};
}

void ClusterVersion::DecideFirst() {
  if (++first_looks_ > kFirstLooks)
    return Propose(ClusterVersionRequest(member_->level, kLeastVersion));
  member_->timers.After(kFirstPeriod, [this] { Look(); });
}

// Members of etcd 3.5 exit when the cluster's version falls below theirs, so
// they must be replaced first. Strata members can keep their directories.
bool ClusterVersion::EndsAMember(const Releases& others) {
  const auto ends = std::ranges::find_if(others, [](const auto& other) {
    const auto& [id, said] = other;
    if (!said.ok() || said->knows_new_voters) return false;
    const auto level = Level::OfClusterVersion(said->version);
    return level.ok() && level->EndsWhenVersionFalls();
  });
  const MemberId id = ends == others.end() ? MemberId() : ends->first;
  if (std::exchange(holds_version_, id) != id && id != MemberId()) {
    member_->world.logger->Warn(
        "the downgrade is blocked by a member that would exit at the lower "
        "version; replace that member first",
        {{"member-id", HexId(id.value())}, {"version", ends->second->version}});
  }
  return id != MemberId();
}

void ClusterVersion::Propose(etcdserverpb::InternalRaftRequest request) {
  if (!request.has_downgrade_info_set()) {
    member_->world.logger->Info(
        "setting the cluster version",
        {{"version", request.has_v2() ? request.v2().val()
                                      : request.cluster_version_set().ver()}});
  }
  consensus_->ProposeOwn(
      std::make_shared<etcdserverpb::InternalRaftRequest>(std::move(request)),
      member_->EstablishedTerm(), [](const Status&) {});
}

// --- downgrades ---

// A cluster can go back by one release at a time.
Status ClusterVersion::CheckDowngrade(const std::string& target) const {
  const std::optional<Release> release = ParseRelease(target);
  if (!release) return errors::WrongDowngradeFormat();
  const std::optional<Release> current =
      ParseRelease(member_->cluster.membership().cluster_version);
  if (!current) return errors::ClusterVersionNotFound();
  const Release before = {(*current)[0], (*current)[1] - 1};
  if (*release != before) return errors::InvalidDowngradeTarget();
  if (member_->cluster.downgrade().enabled) {
    return errors::DowngradeInProgress();
  }
  return member_->CheckReconfigurable();
}

void ClusterVersion::ValidateDowngrade(
    const std::string& target, std::function<void(const Status&)> done) {
  if (!ParseRelease(target)) return done(errors::WrongDowngradeFormat());
  consensus_->ReadIndex(
      [this, target, done = std::move(done)](const Status& read) {
        done(read.ok() ? CheckDowngrade(target) : read);
      });
}

void ClusterVersion::EnableDowngrade(const std::string& target,
                                     std::function<void(const Status&)> done) {
  ValidateDowngrade(target, [this, target,
                             done = std::move(done)](const Status& valid) {
    if (!valid.ok()) return done(valid);
    ProposeDowngrade(
        {.enabled = true, .target = ToVersion(*ParseRelease(target))}, done);
  });
}

void ClusterVersion::CancelDowngrade(std::function<void(const Status&)> done) {
  consensus_->ReadIndex([this, done = std::move(done)](const Status& read) {
    if (!read.ok()) return done(read);
    if (!member_->cluster.downgrade().enabled) {
      return done(errors::NoDowngrade());
    }
    ProposeDowngrade({}, done);
  });
}

void ClusterVersion::ProposeDowngrade(const Downgrade& downgrade,
                                      std::function<void(const Status&)> done) {
  consensus_->ProposeOwn(std::make_shared<etcdserverpb::InternalRaftRequest>(
                             DowngradeRequest(downgrade)),
                         Term(),
                         [this, done = std::move(done)](const Status& logged) {
                           if (logged.ok()) Look();
                           done(logged);
                         });
}

}  // namespace strata::node
