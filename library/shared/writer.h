#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "library/embedded/lease_times.h"
#include "library/embedded/local_db.h"
#include "library/shared/messages.h"
#include "library/shared/plain_calls.h"
#include "library/shared/spinner.h"
#include "library/shared/state.h"
#include "node/state/apply_hook.h"

namespace strata::embed::shared {

// Has the store open, and serves the calls of all processes. Exists only while
// its process holds kWriterLock. Used by one thread at a time, except as noted.
class Writer final : private node::ApplyHook {
 public:
  Writer(const std::string& directory, const DbOptions& options,
         SharedMemory* memory);
  ~Writer() override { Close(/*has_successor=*/true).IgnoreError(); }

  // Opens the store, and completes the previous writer's unfinished calls.
  Status Start();
  // Returns when `stopping` is set and Mailbox::posted is notified, or when the
  // FaultDomain fails.
  void Serve(const std::atomic<bool>& stopping, const IsGone& is_gone);
  // Serves the posted calls that are Mailbox::kQuick on this thread, unless
  // another has the turn. Any thread, between Start and Close.
  void TryServeQuickCalls();
  // Whether this thread is inside that method.
  static bool CallerServes();
  // Unanswered calls are left to the next writer.
  Status Close(bool has_successor);

 private:
  struct Write {
    CallId call = 0;
    bool sync = false;
    bool etcd_quota = false;
    etcdserverpb::InternalRaftRequest request = {};
  };
  // The writes among the calls that were taken together.
  struct Group {
    std::vector<Write> messages;
    std::vector<PlainCall> plain_calls;  // `plain` borrows from these
    std::vector<NodeDb::GroupedCommit> plain;
  };
  class Retries;
  enum class Served { kNothing, kUnsyncedWrites, kOther };

  bool WantsResult(
      const etcdserverpb::InternalRaftRequest& request) const override;
  void OnRevoking(std::vector<std::string> keys) override;
  void OnApplied(const etcdserverpb::InternalRaftRequest& request,
                 LogIndex index, Term term,
                 StatusOr<node::ApplyResult>* result) override;
  void OnWritten(const raft::Entry& entry, uint64_t call,
                 const StatusOr<node::PlainWrite::Result>& result) override;
  void OnNextDeadline(Timestamp next) override {
    memory_->next_deadline = next;
  }
  // `data()` returns the `bytes` of the entry.
  template <typename Data>
  void Publish(LogIndex index, Term term, const Status& result, size_t bytes,
               const Data& data);
  void AnswerApplied(CallId call, const std::string& reply);

  Served ServePosted(uint8_t traits) REQUIRES(turn_);
  std::vector<CallId> Take(uint8_t traits);
  void Answer(CallId call, const std::string& reply);
  void Park(const IsGone& is_gone);
  // The machine's monotonic clock, which all time namespaces agree on.
  Time MachineNow() const;
  void AgeLocks();
  void RestoreLeases();
  void ExtendWaitingLeases(Loop* loop);
  Group DispatchAll(const std::vector<CallId>& calls);
  // Serves the call, or adds it to `group`.
  Status Dispatch(CallId call, Group* group);
  Status AddWrite(CallId call, const Request& request,
                  std::vector<Write>* writes);
  Status AwaitExpiry(CallId call, const Request& request);
  std::string Query(const Request& request);
  StatusOr<int64_t> Renew(LeaseId id);
  StatusOr<ArchiveStatus> IsArchived(Revision revision);
  void Shrink(CallId call);  // on shrink_loop_
  void Erase(CallId call);   // on shrink_loop_

  // In writer_groups.cc.
  Served Commit(Group* group);
  void CommitMessages(std::vector<Write>* writes);
  // Returns the number of callers that have waited for the sync.
  size_t CommitPlain(NodeDb::Commits commits);
  // Returns the number of `commits`.
  size_t AnswerUnlogged(std::span<const NodeDb::GroupedCommit> commits);
  void AwaitCalls(size_t count, Duration timeout);

  const std::string directory_;
  Env* const env_;
  SharedMemory* const memory_;
  Mailbox mailbox_;
  const Duration clock_offset_;
  const uint64_t name_;  // in previews: no other writer has it, and it is not 0
  LeaseTimes lease_times_;
  std::string revoked_keys_;  // encoded, for the entry that is being applied
  std::string entry_;         // reused by OnApplied
  std::atomic<bool> wipes_feed_ = false;  // in place of the next entry
  // The calls that were posted when the first of a group was answered.
  std::optional<size_t> waiting_after_sync_;
  Mutex turn_;  // held by the thread that takes and serves calls
  // A caller has asked for the turn since Serve has last looked.
  std::atomic<bool> callers_serve_ = false;
  Spinner spinner_;
  LocalDb db_;
  std::unique_ptr<Loop> lease_loop_;  // null until there is a lease
  const std::unique_ptr<Loop> shrink_loop_ = NewLazyLoop("strata-shrink");
};

}  // namespace strata::embed::shared
