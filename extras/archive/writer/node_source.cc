#include "extras/archive/writer/node_source.h"

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "node/proto/rpc.pb.h"

namespace strata::archive {
namespace {

class NodeSource final : public Source {
 public:
  NodeSource(node::Node* node, const Backlog* backlog, ApplySettings settings)
      : node_(node),
        store_(node->store()),
        backlog_(backlog),
        settings_(std::move(settings)) {}

  ClusterId cluster() const override { return node_->cluster_id(); }
  MemberId member() const override { return node_->member_id(); }
  ApplySettings settings() const override { return settings_; }
  HistoryIdentity identity() const override {
    const node::Lineage lineage = node_->history().lineage;
    return {.id = lineage.id,
            .forced = lineage.origin == node::Origin::kForced,
            .copied = lineage.origin == node::Origin::kRestored ||
                      lineage.origin == node::Origin::kCloned};
  }
  uint64_t EpochAt(LogIndex index) const override {
    if (!SharesLog()) return node_->history().EpochAt(index);
    // The log's entry is the one that was applied here if the log, asked
    // afterwards, still has the last one.
    const Backlog::Point last = backlog_->last();
    node::EntryIds* const ids = backlog_->shared_ids();
    const uint64_t id = index <= last.position.index ? ids->Read(index) : 0;
    if (id == 0 || last.fingerprint.epoch == 0) return 0;
    return ids->Read(last.position.index) == last.fingerprint.epoch ? id : 0;
  }
  bool IsLeader() const override {
    return node_->replication().leader == member();
  }
  bool IsOnlyMember() const override {
    return !SharesLog() && node_->membership().members.size() == 1;
  }
  bool SharesLog() const override { return backlog_->shared_ids() != nullptr; }
  StatusOr<std::optional<Origin>> SeedOrigin() const override {
    if (!SharesLog()) return std::optional<Origin>();
    ASSIGN_OR_RETURN(const auto record,
                     store_->Get(engine::Table::kMeta, kSeedOriginKey));
    if (!record) return std::optional<Origin>();
    Origin origin;
    RETURN_IF_ERROR(DecodeRecord(*record, &origin));
    return std::optional(origin);
  }

  // An alarm without a member means that no majority agrees on a hash.
  Status CheckIntact() const override {
    RETURN_IF_ERROR(node_->CheckDamage());
    for (const node::AlarmRecord& alarm : node_->alarms()) {
      if (alarm.type != etcdserverpb::CORRUPT) continue;
      if (alarm.member != member() && alarm.member != MemberId()) continue;
      return DataLossError(
          "a CORRUPT alarm says that this member's data may differ from the "
          "others'; replace the member, or disarm the alarm");
    }
    return Status::Ok();
  }
  void CatchUp(Done done) override { node_->ReadIndex(std::move(done)); }
  void Require(LogIndex index) override {
    if (SharesLog()) backlog_->shared_ids()->ReportUpTo(index);
  }

  LogIndex applied() const override { return store_->applied(); }
  LogIndex flushed() const override { return store_->flushed(); }
  Revision compact_revision() const override {
    return store_->compact_revision();
  }
  uint64_t database_bytes() const override {
    const engine::BackendSizes sizes = store_->Sizes();
    return sizes.in_use_bytes + sizes.saved_bytes;
  }
  std::vector<HashCheckpoint> CompactionHashes() const override {
    std::vector<HashCheckpoint> hashes;
    for (const engine::HashKvResult& each : store_->CompactionHashes()) {
      hashes.push_back({.revision = each.hash_revision,
                        .compact_revision = each.compact_revision,
                        .hash = each.hash});
    }
    return hashes;
  }
  void Flush(Done done) override { store_->Flush(std::move(done)); }
  StatusOr<std::shared_ptr<const engine::StoreImage>> Image() const override {
    return store_->Image();
  }

 private:
  node::Node* const node_;
  engine::Store* const store_;
  const Backlog* const backlog_;
  const ApplySettings settings_;
};

}  // namespace

std::unique_ptr<Source> NewNodeSource(node::Node* node,
                                      const node::NodeOptions& options,
                                      const Backlog* backlog) {
  return std::make_unique<NodeSource>(
      node, backlog,
      ApplySettings{
          .level = node->level().ToString(),
          .min_lease_ttl_seconds = options.min_lease_ttl_seconds,
          .persist_lease_checkpoints = options.persist_lease_checkpoints});
}

}  // namespace strata::archive
