#include "extras/proxy/testing/fake_cluster.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/lifetime.h"
#include "engine/requests.h"

namespace strata::proxy {
namespace {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchResponse;

// Revisions per response to a lagging watcher.
constexpr int64_t kStep = 3;

}  // namespace

class FakeCluster::Stream : public client::Stream {
 public:
  Stream(FakeCluster* cluster, std::string token,
         std::shared_ptr<client::StreamReader> reader)
      : cluster_(cluster),
        token_(std::move(token)),
        reader_(std::move(reader)) {
    cluster_->streams_.insert(this);
  }
  ~Stream() override {
    lifetime_.End();
    cluster_->streams_.erase(this);
  }

  bool Writable() const override { return true; }
  void EndWrites() override {}
  void ReadMore() override {}
  void Write(std::string message) override {
    Post([this, message = std::move(message)] {
      etcdserverpb::WatchRequest request;
      CHECK(request.ParseFromString(message));
      if (request.has_create_request()) Create(request.create_request());
      if (request.has_cancel_request()) {
        watchers_.erase(request.cancel_request().watch_id());
      }
      if (request.has_progress_request()) {
        WatchResponse response;
        response.set_watch_id(-1);
        Send(response);
      }
    });
  }

  void End(const Status& status) {
    watchers_.clear();
    Post([reader = reader_, status] { reader->OnEnd(status); });
  }
  // Sends each watcher its next events.
  void Deliver() {
    Post([this] {
      bool more = false;
      const Lifetime::Token token = lifetime_.token();
      for (auto watcher = watchers_.begin(); watcher != watchers_.end();) {
        const auto next = std::next(watcher);
        more |= SendEvents(watcher->first, &watcher->second);
        if (!token.alive()) return;
        watcher = next;
      }
      if (more) Deliver();
    });
  }

  size_t watchers() const { return watchers_.size(); }

 private:
  struct Watcher {
    WatchCreateRequest request;
    int64_t next;
  };

  void Post(std::function<void()> function) {
    cluster_->loop_->Post(lifetime_.Guard(std::move(function)));
  }

  // The reader may destroy this stream.
  void Send(WatchResponse response) {
    *response.mutable_header() = cluster_->Header();
    std::shared_ptr(reader_)->OnMessage(response.SerializeAsString());
  }

  void Create(const WatchCreateRequest& request) {
    WatchResponse response;
    response.set_created(true);
    if (cluster_->refused_.contains(token_)) {
      response.set_canceled(true);
      response.set_watch_id(-1);
      response.set_cancel_reason(cluster_->refused_.at(token_));
      return Send(response);
    }
    response.set_watch_id(next_id_);
    const int64_t start = request.start_revision();
    watchers_[next_id_++] = {
        .request = request,
        .next = start == 0 ? cluster_->revision_ + 1 : start};
    Deliver();
    Send(response);
  }

  // Returns whether more events remain.
  bool SendEvents(int64_t id, Watcher* watcher) {
    WatchResponse response;
    response.set_watch_id(id);
    if (watcher->next < cluster_->compacted_) {
      response.set_canceled(true);
      response.set_compact_revision(cluster_->compacted_);
      watchers_.erase(id);
      Send(response);
      return false;
    }
    const KeyRange range{.key = watcher->request.key(),
                         .end = watcher->request.range_end()};
    const int64_t end = watcher->next + kStep;
    for (const mvccpb::Event& event : cluster_->history_) {
      const int64_t revision = event.kv().mod_revision();
      if (revision < watcher->next || revision >= end) continue;
      if (range.Contains(event.kv().key())) *response.add_events() = event;
    }
    watcher->next =
        std::max(watcher->next, std::min(end, cluster_->revision_ + 1));
    const bool more = watcher->next <= cluster_->revision_;
    if (!response.events().empty()) Send(response);
    return more;
  }

  FakeCluster* const cluster_;
  const std::string token_;
  const std::shared_ptr<client::StreamReader> reader_;
  std::map<int64_t, Watcher> watchers_;
  int64_t next_id_ = 0;
  Lifetime lifetime_;
};

FakeCluster::~FakeCluster() { CHECK(streams_.empty()); }

etcdserverpb::ResponseHeader FakeCluster::Header() const {
  etcdserverpb::ResponseHeader header;
  header.set_revision(revision_);
  return header;
}

void FakeCluster::Write(const std::vector<std::string>& keys,
                        const std::string& value) {
  ++revision_;
  for (const std::string& key : keys) {
    mvccpb::Event event;
    event.set_type(value.empty() ? mvccpb::Event::DELETE : mvccpb::Event::PUT);
    event.mutable_kv()->set_key(key);
    event.mutable_kv()->set_value(value);
    event.mutable_kv()->set_mod_revision(revision_);
    history_.push_back(std::move(event));
  }
  for (Stream* const stream : streams_) stream->Deliver();
}

void FakeCluster::Compact(int64_t revision) {
  compacted_ = std::max(compacted_, revision);
}

void FakeCluster::Break(const Status& status) {
  for (Stream* const stream : streams_) stream->End(status);
}

size_t FakeCluster::watchers() const {
  size_t sum = 0;
  for (const Stream* const stream : streams_) sum += stream->watchers();
  return sum;
}

void FakeCluster::Call(std::string_view method, std::string,
                       const client::CallSettings& settings, Done done) {
  ++calls_;
  CHECK(method == "/etcdserverpb.KV/Txn");
  loop_->Post([this, token = settings.token, done = std::move(done)] {
    if (refused_.contains(token)) {
      return done(Status(Code::kUnauthenticated, refused_.at(token)));
    }
    etcdserverpb::TxnResponse response;
    *response.mutable_header() = Header();
    done(response.SerializeAsString());
  });
}

std::unique_ptr<client::Stream> FakeCluster::Open(
    std::string_view method, const client::CallSettings& settings,
    std::shared_ptr<client::StreamReader> reader) {
  CHECK(method == "/etcdserverpb.Watch/Watch");
  return std::make_unique<Stream>(this, settings.token, std::move(reader));
}

}  // namespace strata::proxy
