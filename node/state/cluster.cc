#include "node/state/cluster.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/json/fields.h"
#include "base/json/writer.h"
#include "engine/meta.h"
#include "node/common/errors.h"
#include "node/state/log_place.h"
#include "node/state/new_voter.h"
#include "strata/level.h"

namespace strata::node {
namespace {

constexpr std::string_view kDowngradeKey = "downgrade";

// Removes a number from the front of `text`.
bool TakeNumber(std::string_view* text) {
  const size_t digits =
      std::min(text->find_first_not_of("0123456789"), text->size());
  text->remove_prefix(digits);
  return digits > 0 && digits < 10;
}

// "3.5.0", "3.6.0-rc.1+build": three numbers, as etcd reads a version.
bool IsVersion(std::string_view text) {
  for (int number = 0; number < 3; ++number) {
    if (number > 0 && !text.starts_with('.')) return false;
    if (number > 0) text.remove_prefix(1);
    if (!TakeNumber(&text)) return false;
  }
  return text.empty() || text.front() == '-' || text.front() == '+';
}

Status CheckVersion(const std::string& version) {
  if (IsVersion(version)) return Status::Ok();
  return InvalidArgumentError(
      Format("invalid version: {}", Printable(version)));
}

// Members of a cluster at this version propose v2 requests.
bool HasV2Requests(const std::string& version) {
  const StatusOr<Level> level = Level::OfClusterVersion(version);
  return level.ok() && level->ProposesV2Requests();
}

void SaveStorageVersion(const std::string& cluster_version,
                        engine::Store* store) {
  if (const auto storage = StorageVersion(cluster_version)) {
    store->PutRecord(engine::Table::kMeta, engine::meta::kStorageVersion,
                     *storage);
  } else {
    store->EraseRecord(engine::Table::kMeta, engine::meta::kStorageVersion);
  }
}

// Whether the request carries a password's hash but not the password.
bool HasHashAlone(const etcdserverpb::InternalRaftRequest& request) {
  const auto alone = [](const auto& asked) {
    return asked.password().empty() && !asked.hashedpassword().empty();
  };
  return (request.has_auth_user_add() && alone(request.auth_user_add())) ||
         (request.has_auth_user_change_password() &&
          alone(request.auth_user_change_password()));
}

// Members of a cluster at this version hash passwords themselves, and would
// read a request that has only a hash as an empty password.
bool HashesPasswords(const std::string& version) {
  const StatusOr<Level> level = Level::OfClusterVersion(version);
  return !level.ok() || level->LogsPasswords();
}

}  // namespace

std::optional<std::string> StorageVersion(const std::string& cluster_version) {
  const StatusOr<Level> level = Level::OfClusterVersion(cluster_version);
  if (!level.ok() || !level->StoresStorageVersion()) return std::nullopt;
  return level->ClusterVersion();
}

Status Cluster::Apply(const Command& command, engine::Store* store) {
  if (const auto* change = std::get_if<raft::ConfChange>(&command)) {
    return ApplyConfChange(*change, store);
  }
  if (const auto* request =
          std::get_if<etcdserverpb::InternalRaftRequest>(&command)) {
    // A request that was rejected the first time is rejected again.
    Apply(*request, store).IgnoreError();
  }
  return Status::Ok();
}

Status Cluster::Apply(const etcdserverpb::InternalRaftRequest& request,
                      engine::Store* store) {
  if (request.has_v2()) return ApplyV2(request.v2(), store);
  if (IsLoadRequest(request)) ++snapshots_wanted_;
  if (HasHashAlone(request) && HashesPasswords(membership().cluster_version)) {
    ++snapshots_wanted_;
  }
  if (request.has_cluster_version_set()) {
    RETURN_IF_ERROR(CheckVersion(request.cluster_version_set().ver()));
    SetVersion(request.cluster_version_set().ver(), store);
  } else if (request.has_downgrade_info_set()) {
    if (request.downgrade_info_set().enabled()) {
      RETURN_IF_ERROR(CheckVersion(request.downgrade_info_set().ver()));
    }
    SetDowngrade({.enabled = request.downgrade_info_set().enabled(),
                  .target = request.downgrade_info_set().ver()},
                 store);
  } else if (request.has_cluster_member_attr_set()) {
    const auto& set = request.cluster_member_attr_set();
    const auto& urls = set.member_attributes().client_urls();
    return SetAttributes(MemberId(set.member_id()),
                         set.member_attributes().name(),
                         {urls.begin(), urls.end()}, store);
  }
  return Status::Ok();
}

Status Cluster::ApplyV2(const etcdserverpb::Request& request,
                        engine::Store* store) {
  ASSIGN_OR_RETURN(const V2Put put, ParseV2Put(request));
  if (put.kind == V2Put::Kind::kClusterVersion) {
    RETURN_IF_ERROR(CheckVersion(put.value));
    SetVersion(put.value, store);
    return Status::Ok();
  }
  const auto attributes = snapshot::DecodeMemberJson(put.value);
  // This is not corruption: the proposer sent invalid attributes.
  if (!attributes.ok()) {
    return InvalidArgumentError(
        Format("{}: {}", request.path(), attributes.status().message()));
  }
  return SetAttributes(put.member, attributes->name, attributes->client_urls,
                       store);
}

Status Cluster::ApplyConfChange(const raft::ConfChange& change,
                                engine::Store* store) {
  const WriterLock lock(&lock_);
  if (!CheckLocked(change).ok()) return Status::Ok();
  StatusOr<raft::Configuration> counted =
      raft::ChangedBy(counted_, raft::AsV2(change));
  if (!counted.ok()) return Status::Ok();
  counted_ = *std::move(counted);
  if (store != nullptr) {
    store->PutRecord(engine::Table::kMeta, engine::meta::kConfState,
                     snapshot::EncodeConfStateJson(counted_.ToConfState()));
  }
  if (change.type == raft::ConfChangeType::kRemoveNode) {
    membership_.members.erase(change.node);
    // In order, so that equal clusters compare equal.
    auto& removed = membership_.removed;
    removed.insert(
        std::upper_bound(removed.begin(), removed.end(), change.node),
        change.node);
    if (store != nullptr) {
      store->EraseRecord(engine::Table::kMembers, HexId(change.node.value()));
      store->PutRecord(engine::Table::kMembersRemoved,
                       HexId(change.node.value()), kRemovedMark);
    }
    return Status::Ok();
  }
  if (IsPromotion(change)) {
    snapshot::MemberRecord& member = membership_.members[change.node];
    member.is_learner = false;
    member.becomes_voter = false;
    SaveMember(member, store);
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(snapshot::MemberRecord member,
                   snapshot::DecodeMemberJson(change.context));
  member.id = change.node;
  // Raft takes the role from the type of the change, so the record does too.
  if (change.type == raft::ConfChangeType::kAddNode) member.is_learner = false;
  if (change.type == raft::ConfChangeType::kAddLearnerNode) {
    member.is_learner = true;
    const bool etcd_refuses =
        CountLearners(/*with_new_voters=*/true) >= kMaxLearners;
    if (etcd_refuses && IsAmongOurs(change)) ++snapshots_wanted_;
  }
  auto [at, added] = membership_.members.try_emplace(change.node, member);
  if (!added) Update(member, &at->second);
  SaveMember(at->second, store);
  return Status::Ok();
}

// The update may have been proposed before the member was promoted, so the
// learner mark is set only if raft still counts the member as a learner.
void Cluster::Update(const snapshot::MemberRecord& update,
                     snapshot::MemberRecord* member) const {
  member->peer_urls = update.peer_urls;
  const bool marks = update.is_learner && CountsAsLearner(member->id);
  // An update with `becomes_voter` comes from strata and restores a lost mark.
  if (UpdateReplacesMark() || (marks && update.becomes_voter)) {
    member->is_learner = marks;
  }
}

bool Cluster::CountsAsLearner(MemberId id) const {
  return std::ranges::count(counted_.ToConfState().learners, id) > 0;
}

void Cluster::SetStored(std::optional<raft::ConfState> stored) {
  const WriterLock lock(&lock_);
  stored_ = std::move(stored);
}

// All members must agree on this rule, so it depends on the cluster's version.
bool Cluster::UpdateReplacesMark() const {
  const StatusOr<Level> level =
      Level::OfClusterVersion(membership_.cluster_version);
  return !level.ok() || level->UpdateReplacesLearnerMark();
}

Status Cluster::SetAttributes(MemberId id, const std::string& name,
                              const std::vector<std::string>& client_urls,
                              engine::Store* store) {
  const WriterLock lock(&lock_);
  auto at = membership_.members.find(id);
  if (at == membership_.members.end()) return Status::Ok();  // removed since
  // Replace invalid UTF-8, to match what the tables and a snapshot would
  // return.
  ASSIGN_OR_RETURN(snapshot::MemberRecord kept,
                   snapshot::DecodeMemberJson(
                       snapshot::EncodeAttributesJson(name, client_urls)));
  at->second.name = std::move(kept.name);
  at->second.client_urls = std::move(kept.client_urls);
  SaveMember(at->second, store);
  return Status::Ok();
}

void Cluster::SetVersion(const std::string& version, engine::Store* store) {
  const WriterLock lock(&lock_);
  if (downgrade_.enabled ||
      (HasV2Requests(membership_.cluster_version) && !HasV2Requests(version))) {
    ++snapshots_wanted_;
  }
  membership_.cluster_version = version;
  if (store != nullptr) {
    store->PutRecord(engine::Table::kCluster, kClusterVersionKey, version);
    SaveStorageVersion(version, store);
  }
}

// As etcd: {"target-version":"3.4.0","enabled":true}
void Cluster::SetDowngrade(const Downgrade& downgrade, engine::Store* store) {
  ++snapshots_wanted_;
  if (store == nullptr) return;  // Restore has loaded the downgrade
  const WriterLock lock(&lock_);
  downgrade_ = downgrade;
  if (!downgrade.enabled) downgrade_.target.clear();
  JsonWriter json(JsonWriter::Escape::kAsGo);
  json.Begin('{');
  json.Name("target-version").Add(downgrade_.target);
  json.Name("enabled").Add(downgrade_.enabled);
  json.End('}');
  store->PutRecord(engine::Table::kCluster, kDowngradeKey, json.Take());
}

Status Cluster::Restore(const engine::Store& store) {
  ASSIGN_OR_RETURN(const auto records, store.List(engine::Table::kCluster));
  const WriterLock lock(&lock_);
  downgrade_ = {};
  for (const auto& [key, value] : records) {
    if (key != kDowngradeKey) continue;
    const JsonFields json(value);
    downgrade_.enabled = json.Bool("enabled").value_or(false);
    downgrade_.target = json.String("target-version").value_or("");
  }
  return Status::Ok();
}

void Cluster::SaveMember(const snapshot::MemberRecord& member,
                         engine::Store* store) {
  if (store == nullptr) return;
  store->PutRecord(engine::Table::kMembers, HexId(member.id.value()),
                   snapshot::EncodeMemberJson(member));
}

void Cluster::Replace(snapshot::Membership membership,
                      const raft::ConfState& counted) {
  const WriterLock lock(&lock_);
  counted_ = raft::Configuration::From(counted);
  membership_ = std::move(membership);
  std::sort(membership_.removed.begin(), membership_.removed.end());
}

std::optional<snapshot::MemberRecord> Cluster::Find(MemberId id) const {
  const ReaderLock lock(&lock_);
  const auto at = membership_.members.find(id);
  if (at == membership_.members.end()) return std::nullopt;
  return at->second;
}

bool Cluster::IsLearner(MemberId id) const {
  const ReaderLock lock(&lock_);
  const auto found = membership_.members.find(id);
  return found != membership_.members.end() && found->second.is_learner &&
         !found->second.becomes_voter;
}

bool Cluster::IsRemoved(MemberId id) const {
  const ReaderLock lock(&lock_);
  const auto& removed = membership_.removed;
  return std::find(removed.begin(), removed.end(), id) != removed.end();
}

snapshot::Membership Cluster::membership() const {
  const ReaderLock lock(&lock_);
  return membership_;
}

Downgrade Cluster::downgrade() const {
  const ReaderLock lock(&lock_);
  return downgrade_;
}

raft::ConfState Cluster::conf_state() const {
  const ReaderLock lock(&lock_);
  return counted_.ToConfState();
}

bool Cluster::IsAlone(MemberId self) const {
  const ReaderLock lock(&lock_);
  const raft::Configuration alone =
      raft::Configuration::From({.voters = {self}});
  return counted_ == alone && membership_.members.size() == 1 &&
         membership_.members.contains(self);
}

// {"id":..,"peerURLs":null,"isPromote":true}
std::string EncodePromotion(MemberId id) {
  std::string json = snapshot::EncodeMemberJson({.id = id});
  json.pop_back();
  return json + ",\"isPromote\":true}";
}

bool IsPromotion(const raft::ConfChange& change) {
  if (change.type != raft::ConfChangeType::kAddNode) return false;
  return JsonFields(change.context).Bool("isPromote").value_or(false);
}

Status Cluster::Check(const raft::ConfChange& change) const {
  const ReaderLock lock(&lock_);
  return CheckLocked(change);
}

Status Cluster::CheckLocked(const raft::ConfChange& change) const {
  if (change.node == MemberId()) return errors::MemberNotFound();
  const auto& removed = membership_.removed;
  if (std::find(removed.begin(), removed.end(), change.node) != removed.end()) {
    return errors::MemberNotFound();  // etcd's error for a removed ID
  }
  const bool known = membership_.members.contains(change.node);
  switch (change.type) {
    case raft::ConfChangeType::kAddNode:
    case raft::ConfChangeType::kAddLearnerNode:
      return CheckAdd(change);
    case raft::ConfChangeType::kRemoveNode:
      if (!known) return errors::MemberNotFound();
      // Raft refuses to remove the last voter, so the table must keep it too.
      return raft::ChangedBy(counted_, raft::AsV2(change)).ok()
                 ? Status::Ok()
                 : errors::NotEnoughStarted();
    case raft::ConfChangeType::kUpdateNode: {
      if (!known) return errors::MemberNotFound();
      ASSIGN_OR_RETURN(snapshot::MemberRecord member,
                       snapshot::DecodeMemberJson(change.context));
      member.id = change.node;
      return CheckUrls(member);
    }
  }
  return InvalidArgumentError("unknown type of membership change");
}

Status Cluster::CheckAdd(const raft::ConfChange& change) const {
  const auto at = membership_.members.find(change.node);
  if (IsPromotion(change)) {
    if (at == membership_.members.end()) return errors::MemberNotFound();
    const bool made = stored_.has_value() && CountsAsLearner(change.node) &&
                      std::ranges::count(stored_->voters, change.node) > 0;
    return at->second.is_learner || made ? Status::Ok() : errors::NotLearner();
  }
  if (at != membership_.members.end()) return errors::MemberExists();
  ASSIGN_OR_RETURN(snapshot::MemberRecord member,
                   snapshot::DecodeMemberJson(change.context));
  member.id = change.node;
  RETURN_IF_ERROR(CheckUrls(member));
  if (change.type != raft::ConfChangeType::kAddLearnerNode ||
      member.becomes_voter) {
    return Status::Ok();
  }
  return CountLearners(!IsAmongOurs(change)) < max_learners_
             ? Status::Ok()
             : errors::TooManyLearners();
}

size_t Cluster::CountLearners(bool with_new_voters) const {
  size_t learners = 0;
  for (const auto& [id, member] : membership_.members) {
    const bool counts = with_new_voters || !member.becomes_voter;
    learners += member.is_learner && counts ? 1 : 0;
  }
  return learners;
}

Status Cluster::CheckUrls(const snapshot::MemberRecord& member) const {
  for (const auto& [id, other] : membership_.members) {
    if (id == member.id) continue;
    for (const std::string& url : member.peer_urls) {
      if (std::find(other.peer_urls.begin(), other.peer_urls.end(), url) !=
          other.peer_urls.end()) {
        return errors::PeerUrlExists();
      }
    }
  }
  return Status::Ok();
}

}  // namespace strata::node
