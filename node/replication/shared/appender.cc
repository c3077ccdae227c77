#include "node/replication/shared/appender.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/histogram.h"
#include "base/limits.h"
#include "node/common/errors.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::node {

void Appender::Add(const Envelope& header, std::unique_ptr<Proposal> proposal) {
  const uint64_t count = ++pending_;
  const uint64_t bytes = pending_bytes_ += PendingBytes(*proposal);
  const bool fits = FitsQueue(*proposal, count, bytes);
  // Shared, because a write that Submit refuses is answered here.
  const auto write = std::make_shared<Write>(
      Write{.header = header, .proposal = std::move(proposal)});
  if (fits && context_->Submit([this, write] {
        write->deadline = context_->Deadline();
        queue_.push_back(std::move(*write));
        Send();
      })) {
    return;
  }
  Release(*write->proposal);
  write->proposal->reply(fits ? errors::Stopped() : errors::TooManyRequests());
}

void Appender::Add(const Envelope& header,
                   std::function<void(const Status&)> done) {
  auto proposal = std::make_unique<Proposal>();
  proposal->reply = [done =
                         std::move(done)](const StatusOr<ApplyResult>& result) {
    done(result.status());
  };
  Add(header, std::move(proposal));
}

void Appender::Release(const Proposal& proposal) {
  --pending_;
  pending_bytes_ -= PendingBytes(proposal);
}

std::vector<std::string> Appender::TakeBatch() {
  std::vector<std::string> batch;
  uint64_t bytes = 0;
  const Time now = context_->loop->Now();
  while (!queue_.empty() && batch.size() < limits::kMaxLogBatchEntries) {
    Write& write = queue_.front();
    Proposal& proposal = *write.proposal;
    bytes += proposal.bytes;
    if (!batch.empty() && bytes > limits::kMaxLogBatchBytes) break;
    write.header.continues = !batch.empty();
    write.header.writer = writer_;
    write.header.sequence = ++sequence_;
    proposal.batch_began = now;
    batch.push_back(EncodeEnvelope(
        write.header, proposal.request == nullptr
                          ? std::string()
                          : proposal.request->SerializeAsString()));
    sent_.emplace(sequence_, std::move(write));
    queue_.pop_front();
  }
  return batch;
}

void Appender::Send() {
  if (context_->stuck()) return Fail(context_->trouble, /*all=*/false);
  if (queue_.empty() || thread_.busy() || !context_->trouble.ok()) return;
  const uint64_t first = sequence_ + 1;
  thread_.Run(
      [log = &context_->log, batch = TakeBatch()] {
        return log->Append(
            std::vector<std::string_view>(batch.begin(), batch.end()));
      },
      [this, first](const Status& appended) {
        if (!appended.ok()) {
          context_->Report("cannot append to the replication log", appended);
          context_->Interrupt(context_->written_at);
          while (sent_.lower_bound(first) != sent_.end()) {
            GiveUp(sent_.lower_bound(first), appended);
          }
        }
        Send();
        context_->on_grown(thread_.busy() ? nullptr : &thread_);
      });
}

std::unique_ptr<Proposal> Appender::Take(const Envelope& header) {
  if (header.writer != writer_) return nullptr;
  auto write = sent_.extract(header.sequence);
  if (write.empty()) return nullptr;
  Release(*write.mapped().proposal);
  return std::move(write.mapped().proposal);
}

void Appender::RefuseFirst(const Status& why) {
  const std::unique_ptr<Proposal> proposal = std::move(queue_.front().proposal);
  queue_.pop_front();
  Release(*proposal);
  Bump(&context_->deps.counters->proposals_failed);
  proposal->reply(
      context_->ForCaller(why).WithContext("the write was not applied"));
}

void Appender::GiveUp(std::map<uint64_t, Write>::iterator write,
                      const Status& why) {
  const std::unique_ptr<Proposal> proposal = std::move(write->second.proposal);
  sent_.erase(write);
  Release(*proposal);
  Bump(&context_->deps.counters->proposals_failed);
  proposal->reply(UnavailableError(
      Format("the write may still be applied: {}", why.message())));
}

void Appender::Fail(const Status& why, bool all) {
  while (!queue_.empty()) RefuseFirst(why);
  while (all && !sent_.empty()) GiveUp(sent_.begin(), why);
}

void Appender::Expire() {
  const Time now = context_->loop->Now();
  while (!sent_.empty() && sent_.begin()->second.deadline <= now) {
    context_->Interrupt(context_->written_at);
    GiveUp(sent_.begin(), context_->TimeoutError());
  }
  while (!queue_.empty() && queue_.front().deadline <= now) {
    RefuseFirst(context_->TimeoutError());
  }
}

}  // namespace strata::node
