#include "library/shared/writer.h"

#include <algorithm>
#include <chrono>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/host/threads.h"
#include "base/limits.h"
#include "base/posix/namespaces.h"
#include "engine/errors.h"
#include "engine/store/lease_table.h"
#include "library/db/session_lease.h"
#include "node/expirer.h"
#include "node/state/command.h"

namespace strata::embed::shared {
namespace {

using etcdserverpb::InternalRaftRequest;

constexpr Duration kExtensionInterval = std::chrono::milliseconds(250);

thread_local bool caller_serves = false;

StatusOr<WriteReply> ToReply(StatusOr<node::ApplyResult>* applied) {
  RETURN_IF_ERROR(applied->status());
  return std::visit(
      []<typename Result>(Result& result) -> WriteReply {
        if constexpr (std::is_same_v<Result, node::LeaseGrantResult>) {
          return result.id;
        } else if constexpr (std::is_convertible_v<Result, WriteReply>) {
          return std::move(result);
        } else {
          return {};
        }
      },
      **applied);
}

StatusOr<PurgeReply> PurgeFor(const Request& request, NodeDb* db) {
  PurgeRequest purge;
  RETURN_IF_ERROR(DecodeViews(request.write, &purge));
  ASSIGN_OR_RETURN(EraseResult result, db->Forget(purge));
  return PurgeReply{std::move(result)};
}

Status ChangeKept(const Request& request, NodeDb* db) {
  KeepRule rule;
  RETURN_IF_ERROR(DecodeViews(request.write, &rule));
  return request.method == Method::kKeep ? db->Keep(rule)
                                         : db->RemoveKeepRule(rule.prefix);
}

}  // namespace

Writer::Writer(const std::string& directory, const DbOptions& options,
               SharedMemory* memory)
    : directory_(directory),
      env_(options.env),
      memory_(memory),
      mailbox_(&memory->mailbox, env_, SharedPaths(directory).folder),
      clock_offset_(MonotonicOffset()),
      name_(static_cast<uint64_t>(MachineNow().count()) | 1),
      db_(options) {}

Status Writer::Start() {
  const std::string times = SharedPaths(directory_).leases;
  const bool is_first = !env_->Exists(times);  // the first process removes it
  RETURN_IF_ERROR(lease_times_.Open(env_, times));
  RETURN_IF_ERROR(db_.Start(directory_, this));
  if (is_first) AgeLocks();
  const FaultDomain::Effect effect;
  if (effect.refused()) return AbandonedError();
  // The replay has replied to the calls that are in the log.
  mailbox_.Requeue();
  RestoreLeases();
  return Status::Ok();
}

Time Writer::MachineNow() const { return MonotonicNow() - clock_offset_; }

// Later writers continue from the times that are left.
void Writer::AgeLocks() {
  db_.AgeLocks();
  for (const engine::LeaseRecord& lease :
       db_.node()->store()->leases().List()) {
    if (!api::IsSessionLease(lease.id)) continue;
    const StatusOr<Duration> left = db_.node()->LeaseTimeLeft(lease.id);
    if (!left.ok()) continue;
    const Duration age = std::chrono::seconds(lease.ttl_seconds) - *left;
    lease_times_.Set(lease.id, MachineNow() - age).IgnoreError();
  }
}

// A renewal that has waited for the takeover is in time.
void Writer::RestoreLeases() {
  const Time now = MachineNow();
  const engine::LeaseTable& leases = db_.node()->store()->leases();
  for (const LeaseId id : mailbox_.PostedRenewals()) {
    if (leases.Find(id)) lease_times_.Set(id, now).IgnoreError();
  }
  for (const engine::LeaseRecord& lease : leases.List()) {
    const Time renewed = std::min(lease_times_.GetOrSet(lease.id, now), now);
    db_.node()->ShortenLease(
        lease.id, std::chrono::seconds(lease.ttl_seconds) - (now - renewed));
  }
}

// A lease must not expire while its renewal waits behind a slow write.
void Writer::ExtendWaitingLeases(Loop* loop) {
  for (const LeaseId id : mailbox_.PostedRenewals()) {
    if (!db_.node()->LeaseTimeLeft(id).ok()) continue;
    db_.node()->RenewLease(id, [](const StatusOr<int64_t>&) {});
  }
  loop->After(kExtensionInterval, [this, loop] { ExtendWaitingLeases(loop); });
}

Status Writer::Close(bool has_successor) {
  lease_loop_.reset();
  return db_.Stop(has_successor ? Closing::kQuickly : Closing::kThoroughly);
}

bool Writer::WantsResult(const InternalRaftRequest& request) const {
  return mailbox_.IsTaken(request.id()) &&
         !mailbox_.Has(request.id(), Mailbox::kPlain);
}

void Writer::OnRevoking(std::vector<std::string> keys) {
  revoked_keys_ = Encode(keys);
}

// Readers know no leases (node::AppliedEntry).
template <typename Data>
void Writer::Publish(LogIndex index, Term term, const Status& result,
                     size_t bytes, const Data& data) {
  if (wipes_feed_ && wipes_feed_.exchange(false)) {
    return memory_->feed.Wipe(index);
  }
  if (result.code() == Code::kNotFound ||
      result.code() == Code::kPermissionDenied) {
    return memory_->feed.Publish(index, term, {});
  }
  if (bytes + revoked_keys_.size() > Feed::kEntryBytesMax) {
    return memory_->feed.Skip(index);
  }
  memory_->feed.Publish(index, term, data(), revoked_keys_);
}

void Writer::OnApplied(const InternalRaftRequest& request, LogIndex index,
                       Term term, StatusOr<node::ApplyResult>* result) {
  const FaultDomain::Effect effect;
  if (effect.refused()) return;
  if (index > memory_->feed.end().index) {
    if (result->ok() && request.has_lease_grant()) {
      lease_times_.Set(LeaseId(request.lease_grant().id()), MachineNow())
          .IgnoreError();
    } else if (result->ok() && request.has_lease_revoke()) {
      lease_times_.Erase(LeaseId(request.lease_revoke().id()));
    }
    const auto& message = node::LoggedMessage(request);
    Publish(index, term, result->status(), message.ByteSizeLong(), [&] {
      CHECK(message.SerializeToString(&entry_));
      return std::string_view(entry_);
    });
  }
  revoked_keys_.clear();
  const CallId call = request.id();
  if (!mailbox_.IsTaken(call)) return;
  if (mailbox_.Has(call, Mailbox::kPlain)) {
    const bool adds = mailbox_.Has(call, Mailbox::kAdds);
    AnswerApplied(call, EncodeReply(PlainReplyTo(request, *result, adds)));
  } else {
    AnswerApplied(call, EncodeReply(ToReply(result)));
  }
}

// A taken call that is not plain wants its result, and so goes to OnApplied.
void Writer::OnWritten(const raft::Entry& entry, uint64_t call,
                       const StatusOr<node::PlainWrite::Result>& result) {
  const FaultDomain::Effect effect;
  if (effect.refused()) return;
  if (entry.index > memory_->feed.end().index) {
    Publish(entry.index, entry.term, result.status(), entry.data.size(),
            [&] { return std::string_view(entry.data); });
  }
  if (!mailbox_.IsTaken(call)) return;
  const bool adds = mailbox_.Has(call, Mailbox::kAdds);
  AnswerApplied(call, EncodeReply(PlainReplyTo(entry.data, result, adds)));
}

void Writer::AnswerApplied(CallId call, const std::string& reply) {
  if (!waiting_after_sync_) waiting_after_sync_ = mailbox_.CountPosted();
  mailbox_.Answer(call, reply);
}

void Writer::Serve(const std::atomic<bool>& stopping, const IsGone& is_gone) {
  for (Time next_parking = {};;) {
    const uint32_t seen = mailbox_.posted()->Read();
    MutexLock lock(&turn_);
    if (stopping || FaultDomain::Current()->failed()) return;
    if (const Time now = MonotonicNow(); now >= next_parking) {
      Park(is_gone);
      next_parking = now + kPollInterval;
    }
    const Served served = ServePosted(/*traits=*/0);
    lock.Unlock();
    if (served == Served::kNothing) {
      mailbox_.posted()->Wait(seen, kPollInterval);
    } else if (served == Served::kUnsyncedWrites &&
               !callers_serve_.exchange(false)) {
      spinner_.Until([this] { return mailbox_.CountPosted() > 0; });
    }
  }
}

void Writer::TryServeQuickCalls() NO_THREAD_SAFETY_ANALYSIS {
  if (!callers_serve_) callers_serve_ = true;
  if (!turn_.TryLock()) return;
  struct Leave {
    ~Leave() NO_THREAD_SAFETY_ANALYSIS {
      caller_serves = was_serving;
      turn->Unlock();
    }
    Mutex* turn;
    bool was_serving;  // another store
  } const leave{&turn_, std::exchange(caller_serves, true)};
  if (FaultDomain::Current()->failed()) return;
  // An exception would leave calls taken, which only a takeover completes.
  FaultDomain::Critical(
      [this]() NO_THREAD_SAFETY_ANALYSIS { ServePosted(Mailbox::kQuick); });
}

bool Writer::CallerServes() { return caller_serves; }

Writer::Served Writer::ServePosted(uint8_t traits) {
  const std::vector<CallId> calls = Take(traits);
  if (calls.empty()) return Served::kNothing;
  if (lease_loop_ == nullptr && db_.node()->store()->leases().size() > 0) {
    lease_loop_ = NewLazyLoop("strata-leases");
    ExtendWaitingLeases(lease_loop_.get());
  }
  Group group = DispatchAll(calls);
  return Commit(&group);
}

Writer::Group Writer::DispatchAll(const std::vector<CallId>& calls) {
  Group group;
  group.plain_calls.reserve(calls.size());  // so that none of them moves
  group.plain.reserve(calls.size());
  for (const CallId call : calls) {
    const Status dispatched = Dispatch(call, &group);
    if (!dispatched.ok()) Answer(call, Encode(dispatched));
  }
  return group;
}

void Writer::Park(const IsGone& is_gone) {
  const FaultDomain::Effect effect;
  if (!effect.refused()) mailbox_.Park(is_gone);
}

std::vector<CallId> Writer::Take(uint8_t traits) {
  const FaultDomain::Effect effect;
  if (effect.refused()) return {};
  return mailbox_.Take(limits::kMaxLogBatchBytes, traits);
}

// After a shortage has stopped this writer, the next one knows the outcome.
void Writer::Answer(CallId call, const std::string& reply) {
  const FaultDomain::Effect effect;
  const FaultDomain* const domain = FaultDomain::Current();
  if (domain == nullptr || !domain->failed()) mailbox_.Answer(call, reply);
}

Status Writer::Dispatch(CallId call, Group* group) {
  ASSIGN_OR_RETURN(std::string message, mailbox_.ReadRequest(call));
  if (mailbox_.Has(call, Mailbox::kPlain)) {
    PlainCall& plain = group->plain_calls.emplace_back(std::move(message));
    ASSIGN_OR_RETURN(NodeDb::GroupedCommit commit, plain.Decode(call));
    // A writer whose sync has failed may have shown writes that are lost.
    if (const uint64_t by = commit.commit.previewed_by; by != 0 && by != name_)
      commit.outcome.emplace(std::optional<WriteResult>());
    group->plain.push_back(std::move(commit));
    return Status::Ok();
  }
  Request request;
  RETURN_IF_ERROR(DecodeViews(message, &request));
  if (request.method == Method::kWrite)
    return AddWrite(call, request, &group->messages);
  if (request.method == Method::kAwaitExpiry) return AwaitExpiry(call, request);
  if (request.method == Method::kShrink) {
    shrink_loop_->Post([this, call] { Shrink(call); });
  } else if (request.method == Method::kErase) {
    shrink_loop_->Post([this, call] { Erase(call); });
  } else {
    Answer(call, Query(request));
  }
  return Status::Ok();
}

Status Writer::AddWrite(CallId call, const Request& request,
                        std::vector<Write>* writes) {
  node::Command command;
  RETURN_IF_ERROR(
      node::DecodeCommand({.data = std::string(request.write)}, &command));
  auto* const write = std::get_if<InternalRaftRequest>(&command);
  if (write == nullptr) return InternalError("the write is empty");
  write->set_id(call);
  if (write->has_lease_grant() && write->lease_grant().id() == 0) {
    // The node's IDs come from the clock, so they may repeat after a takeover.
    write->mutable_lease_grant()->set_id(static_cast<int64_t>(call >> 1));
  }
  if (write->has_lease_grant()) {
    db_.NoteRenewal(LeaseId(write->lease_grant().id()));
  }
  writes->push_back(
      {call, request.argument != 0, request.etcd_quota, std::move(*write)});
  return Status::Ok();
}

Status Writer::AwaitExpiry(CallId call, const Request& request) {
  ASSIGN_OR_RETURN(const node::Command command,
                   node::DecodeCommand({.data = std::string(request.write)}));
  const auto* const reads = std::get_if<InternalRaftRequest>(&command);
  if (reads == nullptr) return InternalError("the read is empty");
  db_.node()->expirer()->Await(*reads, [this, call](const Status& status) {
    if (status.ok() || !db_.closed()) Answer(call, Encode(status));
  });
  return Status::Ok();
}

std::string Writer::Query(const Request& request) {
  switch (request.method) {
    case Method::kRenewLease:
      return EncodeReply(Renew(LeaseId(request.argument)));
    case Method::kGetLease:
      return EncodeReply(db_.GetLease(LeaseId(request.argument)));
    case Method::kListLeases:
      return EncodeReply(db_.ListLeases());
    case Method::kGetStats:
      return EncodeReply(db_.GetStats());
    case Method::kArchiveStatus:
      return EncodeReply(db_.GetArchiveStatus());
    case Method::kIsArchived:
      return EncodeReply(IsArchived(Revision(request.argument)));
    case Method::kKeep:
    case Method::kRemoveKeepRule:
      return Encode(ChangeKept(request, &db_));
    case Method::kPurge:
      return EncodeReply(PurgeFor(request, &db_));
    case Method::kAwaitSync:  // a query is served between groups
      return Encode(Status::Ok());
    default:
      return Encode(InternalError("another process has sent an unknown call"));
  }
}

StatusOr<int64_t> Writer::Renew(LeaseId id) {
  if (db_.node()->LeaseTimeLeft(id).ok()) {
    StatusOr<int64_t> ttl = db_.KeepLeaseAlive(id);
    if (ttl.ok()) RETURN_IF_ERROR(lease_times_.Set(id, MachineNow()));
    if (ttl.status().code() != Code::kNotFound) return ttl;
  }
  // The caller must find the keys gone. Waiting for the node's own revocation
  // would block all processes for as long as the disk refuses it.
  InternalRaftRequest revoke;
  revoke.mutable_lease_revoke()->set_id(id.value());
  NodeDb::GroupedWrite write = {.request = &revoke};
  db_.WriteGroup({&write, 1});
  return write.status.ok() ? errors::LeaseNotFound() : write.status;
}

StatusOr<ArchiveStatus> Writer::IsArchived(Revision revision) {
  ASSIGN_OR_RETURN(ArchiveStatus status, db_.GetArchiveStatus());
  status.error = db_.WaitArchived(revision, Duration::zero());
  return status;
}

void Writer::Shrink(CallId call) {
  const auto shrunk = db_.Shrink([this, call](const ShrinkProgress& step) {
    memory_->shrink.file_bytes = step.file_bytes;
    memory_->shrink.live_bytes = step.live_bytes;
    memory_->shrink.written_bytes = step.written_bytes;
    memory_->shrink.call = call;
    if (step.blocker.has_value()) memory_->feed.CountReaderWait();
    return !mailbox_.IsAbandoned(call);
  });
  if (shrunk.ok() || !db_.closed()) Answer(call, EncodeReply(shrunk));
}

// An erasure logs an entry, so the feed is wiped before it ends.
void Writer::Erase(CallId call) {
  wipes_feed_ = true;
  const auto erased = db_.EraseCompacted([&](const EraseProgress& step) {
    memory_->shrink.file_bytes = static_cast<uint64_t>(step.step);
    memory_->shrink.live_bytes = step.blocked ? 1 : 0;
    memory_->shrink.written_bytes = step.written_bytes;
    memory_->shrink.call = call;
    if (step.blocked) memory_->feed.CountReaderWait();
    return !mailbox_.IsAbandoned(call);
  });
  if (erased.ok() || !db_.closed()) Answer(call, EncodeReply(erased));
}

}  // namespace strata::embed::shared
