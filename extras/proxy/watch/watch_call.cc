#include "extras/proxy/watch/watch_call.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "extras/proxy/cluster/call_settings.h"
#include "rpc/api/unary.h"

namespace strata::proxy {
namespace {

using etcdserverpb::ResponseHeader;
using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchResponse;

WatchSpec FormOf(const WatchCreateRequest& request, int64_t id) {
  const auto leaves_out = [&](int what) {
    return std::ranges::count(request.filters(), what) > 0;
  };
  return {.id = id,
          .no_put = leaves_out(WatchCreateRequest::NOPUT),
          .no_delete = leaves_out(WatchCreateRequest::NODELETE),
          .progress_notify = request.progress_notify(),
          .fragment = request.fragment()};
}

WatchedRange RangeOf(const WatchCreateRequest& request) {
  // An empty key means the smallest key.
  return {.key = request.key().empty() ? std::string(1, '\0') : request.key(),
          .end = request.range_end(),
          .prev_kv = request.prev_kv()};
}

WatchResponse Refusal(const ResponseHeader& header, std::string reason) {
  WatchResponse refusal;
  *refusal.mutable_header() = header;
  refusal.set_watch_id(kNoWatcher);
  refusal.set_created(true);
  refusal.set_canceled(true);
  refusal.set_cancel_reason(std::move(reason));
  return refusal;
}

}  // namespace

WatchCall::WatchCall(WatchProxy* proxy, std::shared_ptr<rpc::StreamSink> sink)
    : proxy_(proxy), sink_(std::move(sink)) {}

void WatchCall::Post(void (WatchCall::*function)()) {
  proxy_->deps_.channel->loop()->Post(
      [self = shared_from_this(), function] { (self.get()->*function)(); });
}

bool WatchCall::OnMessage(std::string_view bytes) {
  proxy_->deps_.channel->loop()->Post(
      [self = shared_from_this(), message = std::string(bytes)] {
        if (!self->over_) self->Handle(message);
      });
  return false;
}

void WatchCall::OnWritable() { Post(&WatchCall::Write); }
void WatchCall::OnDone() { Post(&WatchCall::Close); }

void WatchCall::Handle(const std::string& bytes) {
  etcdserverpb::WatchRequest request;
  if (const Status parsed = rpc::ParseRequest(bytes, &request); !parsed.ok()) {
    return sink_->Finish(parsed);
  }
  if (request.has_create_request()) {
    Create(request.create_request());
  } else if (request.has_cancel_request()) {
    Cancel(request.cancel_request().watch_id());
  } else if (request.has_progress_request()) {
    RequestProgress();
  }
  paused_ = true;
  ReadMoreIfBelowLimit();
}

void WatchCall::ReadMoreIfBelowLimit() {
  if (!paused_ ||
      creations_.size() + answers_.size() >= limits::kProxyPendingRequests) {
    return;
  }
  paused_ = false;
  sink_->ReadMore();
}

std::optional<int64_t> WatchCall::ChooseId(int64_t wanted) {
  if (wanted != 0) {
    return watchers_.contains(wanted) ? std::nullopt : std::optional(wanted);
  }
  while (watchers_.contains(next_id_)) ++next_id_;
  return next_id_++;
}

void WatchCall::Create(const WatchCreateRequest& request) {
  const std::optional<int64_t> id = ChooseId(request.watch_id());
  if (!id.has_value()) {
    creations_.push_back(
        {.id = kNoWatcher,
         .answer = Refusal(
             header_, "mvcc: duplicate watch ID provided on the WatchStream")});
    return AnswerCreations();
  }
  const std::string token(sink_->credentials().token);
  if (upstream_ == nullptr) upstream_ = proxy_->UpstreamOf(token);
  auto watcher =
      std::make_unique<Watcher>(Watcher{.owner = this,
                                        .spec = FormOf(request, *id),
                                        .range = RangeOf(request),
                                        .next = request.start_revision()});
  proxy_->authorizer_.Ask(
      token, watcher->range,
      [self = shared_from_this(), id = *id](const auto& header) {
        if (!self->over_) self->Entered(id, header);
      });
  watchers_[*id] = std::move(watcher);
  creations_.push_back({.id = *id});
}

void WatchCall::Entered(int64_t id, const StatusOr<ResponseHeader>& header) {
  Watcher* const watcher = watchers_.at(id).get();
  if (!header.ok()) {
    if (IsTransient(header.status())) return OnLost(header.status());
    return OnRefused(watcher,
                     Refusal(header_, rpc::GrpcErrorText(header.status())));
  }
  header_ = *header;
  FindCreation(id)->header = *header;
  if (watcher->next == 0) watcher->next = header->revision() + 1;
  upstream_->SetFreshToken(std::string(sink_->credentials().token));
  upstream_->Join(watcher);
}

WatchCall::Creation* WatchCall::FindCreation(int64_t id) {
  return &*std::ranges::find(creations_, id, &Creation::id);
}

void WatchCall::OnCreated(Watcher* watcher) {
  Creation* const creation = FindCreation(watcher->spec.id);
  WatchResponse answer;
  *answer.mutable_header() = creation->header;
  answer.set_watch_id(watcher->spec.id);
  answer.set_created(true);
  creation->answer = std::move(answer);
  AnswerCreations();
}

void WatchCall::OnRefused(Watcher* watcher, const WatchResponse& answer) {
  Creation* const creation = FindCreation(watcher->spec.id);
  creation->answer = answer;
  creation->answer->set_watch_id(kNoWatcher);
  creation->id = kNoWatcher;
  watchers_.erase(watcher->spec.id);
  AnswerCreations();
}

void WatchCall::AnswerCreations() {
  while (!creations_.empty() && creations_.front().answer.has_value()) {
    const Creation creation = std::move(creations_.front());
    creations_.pop_front();
    Say(*creation.answer);
    if (creation.id == kNoWatcher) continue;
    Watcher* const watcher = watchers_.at(creation.id).get();
    watcher->created = true;
    OnReady(watcher);
    if (!watcher->canceled) continue;
    proxy_->deps_.channel->loop()->Post(
        [self = shared_from_this(), id = creation.id] {
          if (!self->over_) self->Cancel(id);
        });
  }
}

void WatchCall::Cancel(int64_t id) {
  const auto found = watchers_.find(id);
  if (found == watchers_.end()) return;
  Watcher* const watcher = found->second.get();
  if (!watcher->created) {
    watcher->canceled = true;
    return;
  }
  Remove(watcher);
  WatchResponse answer;
  *answer.mutable_header() = header_;
  answer.set_watch_id(id);
  answer.set_canceled(true);
  Say(answer);
}

void WatchCall::Remove(Watcher* watcher) {
  if (watcher->queued) std::erase(ready_, watcher);
  upstream_->Leave(watcher);
  watchers_.erase(watcher->spec.id);
}

void WatchCall::RequestProgress() {
  if (!watchers_.empty()) upstream_->RequestProgress(this);
}

void WatchCall::OnProgress(const ResponseHeader& header) {
  progress_ = header;
  WriteSoon();
}

void WatchCall::OnNoLeader() {
  if (!sink_->metadata().asks_for_leader) return;
  OnLost(
      UnavailableError("etcdserver: no leader").WithReason(Reason::kNoLeader));
}

void WatchCall::OnLost(const Status& why) {
  // The client reconnects, and resumes from the last revision that it received.
  sink_->Finish(UnavailableError(why.message()));
}

void WatchCall::Close() {
  over_ = true;
  if (upstream_ == nullptr) return;
  upstream_->Forget(this);
  for (const auto& [id, watcher] : watchers_) upstream_->Leave(watcher.get());
  creations_.clear();
  ready_.clear();
  answers_.clear();
  watchers_.clear();
  upstream_ = nullptr;
}

void WatchCall::Say(const WatchResponse& response) {
  answers_.push_back(response.SerializeAsString());
  WriteSoon();
}

void WatchCall::OnReady(Watcher* watcher) {
  if (!watcher->created || watcher->queued) return;
  watcher->queued = true;
  ready_.push_back(watcher);
  WriteSoon();
}

void WatchCall::WriteSoon() {
  if (!std::exchange(writing_, true)) Post(&WatchCall::Write);
}

void WatchCall::Write() {
  writing_ = false;
  while (!over_ && sink_->Writable()) {
    if (!answers_.empty()) {
      sink_->Write(rpc::StreamMessage(std::move(answers_.front())));
      answers_.pop_front();
      ReadMoreIfBelowLimit();
    } else if (!ready_.empty()) {
      Watcher* const watcher = ready_.front();
      ready_.pop_front();
      watcher->queued = false;
      WriteEvents(watcher);
    } else {
      return WriteProgress();
    }
  }
}

void WatchCall::WriteEvents(Watcher* watcher) {
  Group* const group = watcher->group;
  if (group->HasLost(*watcher)) return upstream_->JoinAgain(watcher);
  const std::shared_ptr<const Batch> batch = group->Read(*watcher);
  if (batch == nullptr) return;
  if (batch->kind() == Batch::Kind::kMoved) {
    return upstream_->JoinAgain(watcher);
  }
  if (batch->kind() == Batch::Kind::kEnded) {
    return WriteEnd(watcher, batch->response());
  }
  for (rpc::StreamMessage& message : batch->MessagesFor(
           watcher->spec, watcher->next, proxy_->deps_.max_message_bytes)) {
    sink_->Write(std::move(message));
  }
  watcher->next = std::max(watcher->next, batch->next());
  group->Pass(watcher);
  if (group->Read(*watcher) != nullptr) OnReady(watcher);
}

void WatchCall::WriteEnd(Watcher* watcher, WatchResponse end) {
  // A compaction cancels only the watchers that need a compacted revision.
  if (end.compact_revision() > 0 && watcher->next >= end.compact_revision()) {
    return upstream_->JoinAgain(watcher);
  }
  end.set_watch_id(watcher->spec.id);
  sink_->Write(rpc::StreamMessage(end.SerializeAsString()));
  Remove(watcher);
}

void WatchCall::WriteProgress() {
  if (!progress_.has_value()) return;
  WatchResponse response;
  *response.mutable_header() = *std::exchange(progress_, std::nullopt);
  response.set_watch_id(kNoWatcher);
  // Report no progress while a watcher is catching up; the client retries.
  const bool all = std::ranges::all_of(watchers_, [](const auto& entry) {
    const Group* const group = entry.second->group;
    return group != nullptr && group->current();
  });
  if (all) sink_->Write(rpc::StreamMessage(response.SerializeAsString()));
}

}  // namespace strata::proxy
