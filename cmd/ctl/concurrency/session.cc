#include "cmd/ctl/concurrency/session.h"

#include <chrono>
#include <limits>
#include <utility>

#include "rpc/channel/codec.h"
#include "rpc/channel/refusals.h"

namespace strata::ctl {
namespace {

using etcdserverpb::RangeResponse;
using What = SessionEvent::What;

constexpr char kRangeMethod[] = "/etcdserverpb.KV/Range";
constexpr Duration kRetryPause = std::chrono::milliseconds(100);

// The error of a wait that such an event ends; OK if it ends none.
Status WaitError(What event) {
  if (event == What::kWatch) return Status::Ok();
  return event == What::kInterrupt ? Status(Code::kCanceled, "context canceled")
                                   : NotFoundError("session expired");
}

}  // namespace

Session::Session(Context* context, const std::string& name)
    : context_(context),
      queue_(name),
      events_(std::numeric_limits<size_t>::max()),
      interrupts_(std::make_unique<Interrupts>([this] {
        events_.Push({.what = What::kInterrupt, .watched = {}});
      })) {}

Session::~Session() {
  watches_.reset();
  keeper_.reset();
  if (lease_ == 0) return;
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(lease_);
  // If the revocation fails, the lease expires.
  const auto answer = Call<etcdserverpb::LeaseRevokeResponse>(
      *context_, "/etcdserverpb.Lease/LeaseRevoke", request);
  answer.status().IgnoreError();
}

StatusOr<int64_t> Session::Grant(int64_t ttl_seconds) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(ttl_seconds);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::LeaseGrantResponse>(
                       *context_, "/etcdserverpb.Lease/LeaseGrant", request));
  return answer.id();
}

Status Session::Enter(const std::string& value, int64_t ttl_seconds) {
  ASSIGN_OR_RETURN(lease_, Grant(ttl_seconds));
  ASSIGN_OR_RETURN(client::Channel* const channel, context_->channel());
  keeper_ = std::make_unique<LoopBound<client::LeaseKeeper>>(
      channel, LeaseId(lease_), [this](const auto& answer) {
        if (!answer.ok())
          events_.Push({.what = What::kLeaseLost, .watched = {}});
      });
  key_ = queue_.KeyOf(LeaseId(lease_));
  etcdserverpb::PutRequest request;
  request.set_key(key_);
  request.set_value(value);
  request.set_lease(lease_);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::PutResponse>(
                       *context_, "/etcdserverpb.KV/Put", request));
  created_ = Revision(answer.header().revision());
  return Status::Ok();
}

StatusOr<RangeResponse> Session::Read(const RangeRequest& request) {
  const bool started = lease_ != 0 || watch_ != 0;
  while (true) {
    const StatusOr<std::string> bytes = context_->CallBytes(
        kRangeMethod, client::Encode(request, /*serializable=*/false), {});
    if (bytes.ok()) return ParseResponse<RangeResponse>(kRangeMethod, *bytes);
    if (!started || !client::IsOutage(bytes.status())) return bytes.status();
    while (const auto next = events_.PopWithin(kRetryPause)) {
      RETURN_IF_ERROR(WaitError(next->what));
    }
  }
}

StatusOr<RangeResponse> Session::WaitForTurn() {
  while (true) {
    ASSIGN_OR_RETURN(const auto before, Read(queue_.Predecessor(created_)));
    if (before.kvs().empty()) break;
    ASSIGN_OR_RETURN(
        const What event,
        WatchForDelete(before.kvs(0).key(), before.header().revision()));
    RETURN_IF_ERROR(WaitError(event));
  }
  const RangeRequest request = {.range = {key_, {}}};
  ASSIGN_OR_RETURN(auto own, Read(request));
  if (own.kvs().empty()) return NotFoundError("session expired");
  return own;
}

What Session::Hold(int64_t revision) {
  while (true) {
    const StatusOr<What> event = WatchForDelete(key_, revision);
    if (!event.ok()) return What::kLeaseLost;
    if (*event != What::kWatch) return *event;
    // A compaction also ends a watch.
    const StatusOr<RangeResponse> own = Read({.range = {key_, {}}});
    if (own.status().code() == Code::kCanceled) return What::kInterrupt;
    if (!own.ok() || own->kvs().empty() ||
        Revision(own->kvs(0).create_revision()) != created_) {
      return What::kLeaseLost;
    }
    revision = own->header().revision();
  }
}

StatusOr<What> Session::WatchForDelete(const std::string& key,
                                       int64_t revision) {
  etcdserverpb::WatchCreateRequest request;
  request.set_key(key);
  request.set_start_revision(revision);
  RETURN_IF_ERROR(Watch(request));
  while (true) {
    const SessionEvent next = Next();
    bool deleted = next.watched.canceled();  // so the key is read again
    for (const mvccpb::Event& event : next.watched.events()) {
      deleted = deleted || event.type() == mvccpb::Event::DELETE;
    }
    if (next.what == What::kWatch && !deleted) continue;
    EndWatch();
    return next.what;
  }
}

Status Session::Watch(const etcdserverpb::WatchCreateRequest& request) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context_->channel());
  watches_ = std::make_unique<WatchFeed>(channel);
  watches_->Add(request, [this, number = ++watch_](const auto& answer) {
    return events_.Push(
        {.what = What::kWatch, .watched = answer, .watch = number});
  });
  return Status::Ok();
}

void Session::EndWatch() {
  watches_.reset();
  ++watch_;  // Next skips the responses that it has left in the inbox
}

SessionEvent Session::Next() {
  while (true) {
    SessionEvent next = events_.Pop();
    if (next.what != What::kWatch || next.watch == watch_) {
      return next;
    }
  }
}

}  // namespace strata::ctl
