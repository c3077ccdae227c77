#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/env.h"
#include "base/testing/fake_env.h"
#include "node/proto/raft_internal.pb.h"
#include "node/replication/entry_source.h"
#include "node/testing/requests.h"
#include "node/testing/sim_node.h"

namespace strata::node {

// A real node, which records its entries and serves them to a standby. For
// tests, in one thread.
class SimPrimary final : public EntrySource {
 public:
  SimPrimary() {
    CHECK_OK(node_.Open());
    TakeBase();
  }

  StatusOr<ApplyResult> Propose(
      const etcdserverpb::InternalRaftRequest& request) {
    StatusOr<ApplyResult> result = node_.Propose(request);
    const LogIndex index = node_->store()->applied();
    log[index] = {.entries = {{.term = node_->replication().term,
                               .index = index,
                               .data = request.SerializeAsString()}},
                  .wall_nanos = 1,
                  .revision = node_->store()->revision()};
    return result;
  }

  void Put(const std::string& key, const std::string& value,
           int64_t lease = 0) {
    CHECK_OK(Propose(requests::Put(key, value, lease)));
  }

  // From now on, FetchDatabase returns the present state.
  void TakeBase() {
    node_.RunFor(std::chrono::seconds(1));
    const auto image = node_->store()->Image();
    CHECK_OK(image);
    base_index_ = (*image)->applied();
    base_.clear();
    CHECK_OK((*image)->Write([this](std::string_view bytes) {
      base_ += bytes;
      return Status::Ok();
    }));
  }

  engine::Store* store() { return node_->store(); }

  // EntrySource.
  std::string history() const override { return "00000000000000aa"; }
  StatusOr<Batch> Read(LogIndex after) override {
    RETURN_IF_ERROR(error);
    Batch batch = {.stores_lease_checkpoints = stores_lease_checkpoints};
    if (log.contains(after)) batch.revision_before = log[after].revision;
    auto next = log.upper_bound(after);
    if (next != log.end() && next->first != after + 1) {
      return OutOfRangeError("gap");
    }
    for (; next != log.end() && next->first == ++after; ++next) {
      batch.entries.push_back(next->second.entries.front());
      batch.wall_nanos = next->second.wall_nanos;
      batch.revision = next->second.revision;
    }
    return batch;
  }
  Status FetchDatabase(LogIndex after, const std::string& path) override {
    if (base_index_ <= after) return NotFoundError("no later base");
    return WriteFileAtomically(standby_env, path, base_);
  }
  void Cancel() override {}

  Env* standby_env = nullptr;
  bool stores_lease_checkpoints = false;
  std::map<LogIndex, Batch> log;  // one entry each
  Status error;                   // of Read

 private:
  FakeEnv env_;
  SimNode node_{&env_};
  std::string base_;
  LogIndex base_index_;
};

}  // namespace strata::node
