// The methods of Writer that commit a group of writes with one sync.
#include <algorithm>
#include <chrono>
#include <deque>
#include <forward_list>
#include <functional>
#include <optional>
#include <utility>

#include "base/host/threads.h"
#include "library/shared/writer.h"

namespace strata::embed::shared {
namespace {

constexpr Duration kGatherMax = std::chrono::milliseconds(2);
// A sync waits this long for a caller that has got a preview, and for all.
constexpr Duration kRetryWaitMax = std::chrono::milliseconds(1);
constexpr Duration kRetriesWaitMax = std::chrono::milliseconds(8);

}  // namespace

// Lets the transactions of a group that have conflicted commit again before its
// sync. They get their previews one at a time, in their order of arrival, so
// that they do not conflict with each other again.
class Writer::Retries {
 public:
  Retries(Writer* writer, NodeDb::Commits first)
      : writer_(writer), last_(first) {}

  // For NodeDb::CommitGroup.
  NodeDb::Commits More();
  const std::forward_list<Group>& groups() const { return groups_; }
  size_t previews() const { return previews_; }

 private:
  void PreviewNext();

  Writer* const writer_;
  const Time end_ = MonotonicNow() + kRetriesWaitMax;
  std::forward_list<Group> groups_;  // that More has returned
  NodeDb::Commits last_;
  std::deque<const NodeDb::GroupedCommit*> conflicts_;
  std::optional<Time> awaited_until_;  // set while a retry is expected
  size_t previews_ = 0;
};

NodeDb::Commits Writer::Retries::More() {
  for (const NodeDb::GroupedCommit& one : last_) {
    if (one.commit.previewed_by != 0) awaited_until_.reset();
    if (one.wants_preview && one.outcome.has_value() && one.outcome->ok() &&
        !(*one.outcome)->has_value()) {
      conflicts_.push_back(&one);
    }
  }
  const Time now = MonotonicNow();
  if (now >= end_) return {};
  while (!awaited_until_.has_value() && !conflicts_.empty()) PreviewNext();
  if (!awaited_until_.has_value() || now >= *awaited_until_) return {};
  // Any other kind of call ends the group.
  writer_->AwaitCalls(1, *awaited_until_ - now);
  groups_.push_front(writer_->DispatchAll(writer_->Take(Mailbox::kSmall)));
  return last_ = groups_.front().plain;
}

void Writer::Retries::PreviewNext() {
  const NodeDb::GroupedCommit& conflict = *conflicts_.front();
  conflicts_.pop_front();
  const auto reply = PreviewReplyTo(conflict, writer_->db_, writer_->name_);
  if (!reply.has_value()) return;
  writer_->Answer(conflict.call, Encode(Status::Ok(), *reply));
  awaited_until_ = MonotonicNow() + kRetryWaitMax;
  ++previews_;
}

Writer::Served Writer::Commit(Group* group) {
  if (group->messages.empty() && group->plain.empty()) return Served::kOther;
  const bool syncs =
      std::ranges::any_of(group->messages, &Write::sync) ||
      std::ranges::any_of(group->plain, &NodeDb::GroupedCommit::sync);
  const Time began = syncs ? MonotonicNow() : Time();
  waiting_after_sync_ = syncs ? std::nullopt : std::optional<size_t>(0);
  if (!group->messages.empty()) CommitMessages(&group->messages);
  const size_t count = group->messages.size() + CommitPlain(group->plain);
  if (!syncs) return Served::kUnsyncedWrites;
  // Callers that just got a reply often write again. If the next sync began
  // without them, they would take turns with the others, at half the rate.
  AwaitCalls(count + waiting_after_sync_.value_or(0),
             std::min((MonotonicNow() - began) / 2, kGatherMax));
  return Served::kOther;
}

void Writer::CommitMessages(std::vector<Write>* writes) {
  std::vector<NodeDb::GroupedWrite> group;
  group.reserve(writes->size());
  for (Write& write : *writes) {
    group.push_back({.request = &write.request,
                     .sync = write.sync,
                     .etcd_quota = write.etcd_quota});
  }
  db_.WriteGroup(group);
  for (size_t i = 0; i < group.size(); ++i) {
    // OnApplied has replied to those that were applied.
    const Status& refusal = group[i].status;
    if (!refusal.ok()) Answer((*writes)[i].call, Encode(refusal));
  }
}

size_t Writer::CommitPlain(NodeDb::Commits commits) {
  if (commits.empty()) return 0;
  if (std::ranges::none_of(commits, &NodeDb::GroupedCommit::wants_preview)) {
    db_.CommitGroup(commits, /*more=*/nullptr);
    return AnswerUnlogged(commits);
  }
  Retries retries(this, commits);
  db_.CommitGroup(commits, [&retries] { return retries.More(); });
  size_t count = AnswerUnlogged(commits);
  for (const Group& late : retries.groups())
    count += AnswerUnlogged(late.plain);
  return count - retries.previews();
}

// What is not logged is answered only now, when the writes that it has met are
// durable and published.
size_t Writer::AnswerUnlogged(std::span<const NodeDb::GroupedCommit> commits) {
  for (const NodeDb::GroupedCommit& one : commits) {
    if (!mailbox_.IsTaken(one.call)) continue;
    const Revision compacted = db_.node()->store()->compact_revision();
    Answer(one.call, EncodeReply(PlainReplyTo(one, compacted)));
  }
  return commits.size();
}

void Writer::AwaitCalls(size_t count, Duration timeout) {
  const Time deadline = MonotonicNow() + timeout;
  for (; timeout > Duration::zero(); timeout = deadline - MonotonicNow()) {
    const uint32_t seen = mailbox_.posted()->Read();
    if (mailbox_.CountPosted() >= count) return;
    mailbox_.posted()->Wait(seen, timeout);
  }
}

}  // namespace strata::embed::shared
