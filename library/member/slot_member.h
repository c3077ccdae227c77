#pragma once

#include <functional>
#include <memory>
#include <type_traits>
#include <vector>

#include "library/db/forwarding_db.h"
#include "library/embedded/callbacks.h"
#include "library/member/db_slot.h"
#include "library/member/resuming_watch.h"
#include "strata/member.h"

namespace strata::server {

// The calls of a Member that only forward to the Db of its current node.
class SlotMember : public api::ForwardingDb<SlotMember, Member> {
 public:
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    return NewResumingWatch(slot_, request);
  }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override {
    return ForwardWrite([&](Db& db) {
      return db.Shrink([this, progress](const ShrinkProgress& step) {
        const embed::CallbackScope scope(this);
        return progress == nullptr || progress(step);
      });
    });
  }
  StatusOr<EraseResult> EraseCompacted(const EraseWatch& progress) override {
    return ForwardWrite(
        [&](Db& db) { return db.EraseCompacted(AsCallback(progress)); });
  }
  StatusOr<EraseResult> Purge(const PurgeRequest& request,
                              const EraseWatch& progress) override {
    return ForwardWrite(
        [&](Db& db) { return db.Purge(request, AsCallback(progress)); });
  }
  Status Refresh() override { return Status::Ok(); }  // also without a node
  Revision revision() const override {
    const auto db = slot_->Last();
    return db == nullptr ? Revision() : db->revision();
  }
  bool closed() const override { return slot_->closed(); }

  MemberId id() const override {
    const auto db = slot_->Last();
    return db == nullptr ? MemberId() : db->id();
  }
  Leadership leadership() const override {
    return OrEmpty([](ClusterDb& db) { return db.leadership(); });
  }
  StatusOr<std::vector<ClusterMember>> Members() const override {
    return ForwardRead([](ClusterDb& db) { return db.Members(); });
  }
  Status MoveLeader(MemberId to) override {
    return ForwardWrite([&](ClusterDb& db) { return db.MoveLeader(to); });
  }

  // For ForwardingDb.
  template <typename Body>
  std::invoke_result_t<Body, ClusterDb&> Forward(api::CallKind /*kind*/,
                                                 const Body& body) const {
    const StatusOr<std::shared_ptr<ClusterDb>> db = slot_->Get();
    if (!db.ok()) return db.status();
    return body(**db);
  }

 protected:
  const std::shared_ptr<DbSlot>& slot() const { return slot_; }

 private:
  // Borrows `progress`.
  EraseWatch AsCallback(const EraseWatch& progress) {
    return [this, &progress](const EraseProgress& step) {
      const embed::CallbackScope scope(this);
      return progress == nullptr || progress(step);
    };
  }

  // Shared with watches, which may outlive the Member.
  const std::shared_ptr<DbSlot> slot_ = std::make_shared<DbSlot>();
};

}  // namespace strata::server
