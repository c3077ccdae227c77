#include "rpc/channel/watches.h"

#include <algorithm>
#include <chrono>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/wire.h"
#include "engine/errors.h"
#include "engine/key_value.h"
#include "rpc/api/history_call.h"
#include "rpc/channel/codec.h"
#include "rpc/channel/refusals.h"

namespace strata::client {
namespace {

using Kind = WatchUpdate::Kind;

// With more streams, the watches of the oldest one move to the newest.
constexpr size_t kStreamsMax = 16;
// The watch ID of a response that concerns the whole stream.
constexpr int64_t kWholeStream = -1;

constexpr Duration kRecheckPause = std::chrono::milliseconds(250);

// Fields of WatchRequest and WatchResponse.
enum RequestField { kCreate = 1, kCancel = 2, kRequestProgress = 3 };
enum ResponseField {
  kHeader = 1,
  kWatchId = 2,
  kIsCreated = 3,
  kIsCanceled = 4,
  kCompactRevision = 5,
  kCancelReason = 6,
  kEvent = 11,
};

std::string Request(RequestField field, std::string_view body) {
  std::string request;
  wire::AppendBytes(&request, field, body);
  return request;
}

std::string CreateRequest(const WatchSpec& spec) {
  std::string create;
  // An empty key means the smallest one.
  wire::AppendBytes(&create, 1,
                    spec.key.empty() ? std::string(1, '\0') : spec.key);
  if (!spec.end.empty()) wire::AppendBytes(&create, 2, spec.end);
  if (spec.start != Revision()) wire::AppendInt(&create, 3, spec.start.value());
  // Progress notifications keep a quiet watch ahead of compactions.
  wire::AppendUint(&create, 4, 1);
  if (spec.no_put) wire::AppendUint(&create, 5, 0);
  if (spec.no_delete) wire::AppendUint(&create, 5, 1);
  if (spec.prev_kv) wire::AppendUint(&create, 6, 1);
  if (spec.stamps) wire::AppendUint(&create, rpc::kWatchStampsField, 1);
  return Request(kCreate, create);
}

std::string CancelRequest(int64_t member_id) {
  std::string cancel;
  wire::AppendInt(&cancel, 1, member_id);
  return Request(kCancel, cancel);
}

Revision RevisionOfEvent(const WatchUpdate::Event& event) {
  return Revision(NumberIn(event.kv, 3));
}

// A member gives a text for a canceled watch, but no code.
Status CancelError(std::string_view response) {
  if (NumberIn(response, kCompactRevision) > 0) return errors::Compacted();
  const std::string reason(BytesIn(response, kCancelReason));
  if (reason.empty()) {
    return Status(Code::kCanceled, "the member canceled the watch");
  }
  Status error = ReceivedError(Code::kInvalidArgument, reason);
  if (error.reason() != Reason::kPermissionDenied) return error;
  return Status(Code::kPermissionDenied, reason, error.reason());
}

struct Response {
  int64_t id = 0;
  bool created = false;
  WatchUpdate update = {};
};

Response DecodeResponse(std::string message) {
  Response response;
  WatchUpdate& update = response.update;
  update.bytes = std::make_shared<const std::string>(std::move(message));
  bool canceled = false;
  wire::Reader reader(*update.bytes);
  wire::Field field;
  while (reader.Next(&field)) {
    const auto number = static_cast<int64_t>(field.varint);
    if (field.number == kHeader) {
      update.revision = Revision(NumberIn(field.bytes, 3));
    }
    if (field.number == kWatchId) response.id = number;
    if (field.number == kIsCreated) response.created = number != 0;
    if (field.number == kIsCanceled) canceled = number != 0;
    if (field.number == kCompactRevision) update.compacted = Revision(number);
    if (field.number == kEvent) {
      update.events.push_back(WatchUpdate::Event::Decode(field.bytes));
    }
  }
  if (canceled) update.status = CancelError(*update.bytes);
  update.kind = canceled                      ? Kind::kCanceled
                : response.created            ? Kind::kCreated
                : !update.events.empty()      ? Kind::kEvents
                : response.id == kWholeStream ? Kind::kSynced
                                              : Kind::kProgress;
  return response;
}

WatchUpdate WithoutEventsBefore(Revision start, std::string_view response) {
  std::string rest;
  wire::AppendBytes(&rest, kHeader, BytesIn(response, kHeader));
  wire::Reader reader(response);
  wire::Field field;
  while (reader.Next(&field)) {
    if (field.number == kEvent &&
        RevisionOfEvent(WatchUpdate::Event::Decode(field.bytes)) >= start) {
      wire::AppendBytes(&rest, kEvent, field.bytes);
    }
  }
  return DecodeResponse(std::move(rest)).update;
}

WatchUpdate Cancellation(const Status& why) {
  std::string response;
  wire::AppendUint(&response, kIsCanceled, 1);
  wire::AppendBytes(&response, kCancelReason, why.message());
  return {.kind = Kind::kCanceled,
          .status = why,
          .bytes = std::make_shared<const std::string>(std::move(response))};
}

}  // namespace

WatchUpdate::Event WatchUpdate::Event::Decode(std::string_view bytes) {
  Event event;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == 1) event.is_delete = field.varint != 0;
    if (field.number == 2) event.kv = field.bytes;
    if (field.number == 3) event.prev = field.bytes;
    if (field.number == rpc::kEventTimeField) {
      event.stamp.micros = static_cast<int64_t>(field.varint);
    }
    if (field.number == rpc::kEventUserField) event.stamp.user = field.bytes;
    if (field.number == rpc::kEventByField) event.stamp.by = field.bytes;
    if (field.number == rpc::kEventSequenceField) {
      event.sequence = static_cast<uint32_t>(field.varint);
    }
    if (field.number == rpc::kEventEndsRevisionField)
      event.ends_revision = field.varint != 0;
    if (field.number == rpc::kEventDeadlineField) {
      event.deadline = engine::TimestampOf(static_cast<int64_t>(field.varint));
    }
  }
  return event;
}

StatusOr<WatchedChange> WatchUpdate::Event::ToChange(
    const std::shared_ptr<const void>& owner) const {
  ASSIGN_OR_RETURN(const KeyValue now, engine::DecodeKeyValue(kv));
  WatchedChange change{.is_delete = is_delete,
                       .kv = {now, owner},
                       .prev = {},
                       .time = stamp.time(),
                       .user = std::string(stamp.user),
                       .deadline = deadline,
                       .by = std::string(stamp.by),
                       .sequence = sequence,
                       .ends_revision = ends_revision};
  if (!prev.empty()) {
    ASSIGN_OR_RETURN(const KeyValue before, engine::DecodeKeyValue(prev));
    change.prev.emplace(before, owner);
  }
  return change;
}

Watches::Watches(Channel* channel)
    : channel_(channel), opener_(channel, [this] { Place(); }) {}

Watches::~Watches() {
  lifetime_.End();
  links_.clear();
  for (const auto& [id, watch] : std::exchange(watches_, {})) {
    watch->sink(Cancellation(ClosedError()));
  }
}

Watches::Id Watches::Add(WatchSpec spec, Sink sink) {
  const Id id = ++last_id_;
  watches_[id] = std::make_shared<Watch>(
      Watch{.spec = std::move(spec), .sink = std::move(sink)});
  waiting_.insert(id);
  Place();
  return id;
}

std::optional<WatchSpec> Watches::Remove(Id id) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return std::nullopt;
  const std::shared_ptr<Watch> watch = found->second;
  if (watch->member_id.has_value()) {
    watch->link->stream->Write(CancelRequest(*watch->member_id));
  }
  Unlink(id);
  waiting_.erase(id);
  watches_.erase(found);
  return watch->spec;
}

void Watches::RequestProgress() {
  for (Link& link : links_) {
    link.synced.reset();
    link.stream->Write(Request(kRequestProgress, ""));
  }
}

void Watches::ReadMore() {
  for (const Link& link : links_) link.stream->ReadMore();
}

void Watches::Place() {
  if (waiting_.empty() || opener_.backing_off()) return;
  if (current_ == nullptr) {
    Link* const link = current_ = &links_.emplace_back();
    link->stream = opener_.Open(
        "/etcdserverpb.Watch/Watch", /*wait=*/Duration::zero(),
        [this, link](std::string_view bytes) { return OnMessage(link, bytes); },
        [this, link](const Status& why) {
          Break(link, why, /*resume=*/opener_.Retry(why));
        });
  }
  for (const Id id : std::exchange(waiting_, {})) {
    Watch& watch = *watches_.at(id);
    watch.link = current_;
    current_->watches.insert(id);
    current_->creating.push_back(id);
    current_->stream->Write(CreateRequest(watch.spec));
  }
}

void Watches::Unlink(Id id) {
  Watch& watch = *watches_.at(id);
  Link* const link = std::exchange(watch.link, nullptr);
  if (link == nullptr) return;
  waiting_.insert(id);
  if (watch.member_id.has_value()) link->running.erase(*watch.member_id);
  watch.member_id.reset();
  link->watches.erase(id);
  if (!link->watches.empty()) return;
  if (link == current_) current_ = nullptr;
  links_.remove_if([link](const Link& each) { return &each == link; });
}

bool Watches::OnMessage(Link* link, std::string_view message) {
  auto [member_id, created, update] = DecodeResponse(std::string(message));
  if (update.kind == Kind::kSynced) return OnSynced(link, std::move(update));
  Id id = 0;
  if (created && !link->creating.empty()) {
    id = link->creating.front();
    link->creating.pop_front();
  } else if (!created && link->running.contains(member_id)) {
    id = link->running[member_id];
  }
  if (!link->watches.contains(id)) {  // it was removed
    if (update.kind == Kind::kCreated) {
      link->stream->Write(CancelRequest(member_id));
    }
    return true;
  }
  if (update.kind == Kind::kCanceled) {
    return OnCanceled(link, id, std::move(update));
  }
  if (!created) return OnEvents(id, std::move(update));
  opener_.Succeeded();
  link->running[member_id] = id;
  link->synced.reset();  // it did not cover this watch
  Watch& watch = *watches_.at(id);
  watch.member_id = member_id;
  watch.denied = false;
  watch.has_run = true;
  if (watch.spec.start == Revision()) watch.spec.start = update.revision + 1;
  if (update.revision < watch.spec.seen) CheckStoreHas(id, watch.spec.seen);
  watch.spec.seen = std::max(watch.spec.seen, update.revision);
  return Deliver(id, std::move(update));
}

// A member that is only behind shows an earlier revision too. A linearizable
// read tells it from a store that has lost writes.
void Watches::CheckStoreHas(Id id, Revision seen) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return;
  const std::string key =
      std::max(found->second->spec.key, std::string(1, '\0'));
  const auto judge = [this, id, seen](const StatusOr<std::string>& response) {
    const Code code = response.status().code();
    if (code == Code::kUnavailable || code == Code::kDeadlineExceeded) {
      channel_->loop()->After(kRecheckPause, lifetime_.Guard([this, id, seen] {
        CheckStoreHas(id, seen);
      }));
    } else if (response.ok() && RevisionIn(*response) < seen) {
      const Status gone_back = OutOfRangeError(
          Format("the store has gone back from revision {} to {}, as after a "
                 "restore; read the keys again, and start a new watch",
                 seen, RevisionIn(*response)));
      Deliver(id, Cancellation(gone_back));
    }
  };
  channel_->Call("/etcdserverpb.KV/Range",
                 Encode(RangeRequest{.range = {key}, .count_only = true},
                        /*serializable=*/false),
                 opener_.identity(), lifetime_.Guard(judge));
}

bool Watches::OnEvents(Id id, WatchUpdate update) {
  WatchSpec& spec = watches_.at(id)->spec;
  if (update.kind == Kind::kProgress) {
    spec.start = std::max(spec.start, update.revision + 1);
    spec.seen = std::max(spec.seen, update.revision);
    return !spec.progress || Deliver(id, std::move(update));
  }
  // An etcd member that catches up may send events from before the start.
  if (RevisionOfEvent(update.events.front()) < spec.start) {
    update = WithoutEventsBefore(spec.start, *update.bytes);
    if (update.events.empty()) return true;
  }
  spec.start = RevisionOfEvent(update.events.back()) + 1;
  spec.seen = std::max(spec.seen, spec.start - 1);
  return Deliver(id, std::move(update));
}

// No start advances here: early releases of etcd 3.4 and 3.5 reply to a
// progress request before they have sent the events that precede it.
bool Watches::OnSynced(Link* link, WatchUpdate update) {
  link->synced = update;
  const auto synced = [](const Link& each) { return each.synced.has_value(); };
  if (!std::ranges::all_of(links_, synced)) return true;
  std::set<Id> ids;
  for (Link& each : links_) {
    if (each.synced->revision < update.revision) update = *each.synced;
    each.synced.reset();
    for (const auto& [member_id, id] : each.running) ids.insert(id);
  }
  return DeliverToAll(ids, update);
}

bool Watches::OnCanceled(Link* link, Id id, WatchUpdate update) {
  Status why = update.status;
  // Early releases of etcd 3.4 report an invalid token as a denied permission.
  if (why.code() == Code::kPermissionDenied &&
      !std::exchange(watches_.at(id)->denied, true)) {
    why = Status(Code::kUnauthenticated, why.message(), why.reason());
  }
  // The member may still count the watchers of a broken connection.
  if (why.reason() == Reason::kTooManyRequests && watches_.at(id)->has_run &&
      !watches_.at(id)->member_id && opener_.Retry(EtcdError(why.reason()))) {
    Unlink(id);
    return true;
  }
  // Only the current link has the latest token.
  const bool resume =
      IsTokenRefusal(why) && (link != current_ || opener_.Retry(why));
  if (!resume) return Deliver(id, std::move(update));
  if (link == current_) current_ = nullptr;
  Unlink(id);
  Place();
  if (current_ == nullptr && links_.size() >= kStreamsMax) {
    Break(&links_.front(), why, /*resume=*/true);
  }
  return true;
}

void Watches::Break(Link* link, const Status& why, bool resume) {
  const WatchUpdate update =
      resume ? WatchUpdate{.kind = Kind::kInterrupted, .status = why}
             : Cancellation(why);
  const std::set<Id> ids = link->watches;
  for (const Id id : ids) {
    Unlink(id);
    if (!resume) waiting_.erase(id);
  }
  DeliverToAll(ids, update);
}

bool Watches::Deliver(Id id, WatchUpdate update) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return true;
  const std::shared_ptr<Watch> watch = found->second;
  if (update.kind == Kind::kCanceled) Remove(id);
  return watch->sink(std::move(update));
}

bool Watches::DeliverToAll(const std::set<Id>& ids, const WatchUpdate& update) {
  const Lifetime::Token token = lifetime_.token();
  bool more = true;
  for (const Id id : ids) {
    if (token.alive()) more = Deliver(id, update) && more;
  }
  return more;
}

}  // namespace strata::client
