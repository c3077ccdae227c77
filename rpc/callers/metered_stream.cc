#include "rpc/callers/metered_stream.h"

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "node/limits/callers/watcher_meter.h"
#include "rpc/api/forwarding_sink.h"

namespace strata::rpc {
namespace {

// The audit log gets a line for each watcher and each renewal. Any other call
// gets one line when it ends, and so does a stream that the server ends with an
// error. After the end nothing uses the admitter, which the sink may outlive.
class MeteredSink : public ForwardingSink, public node::WatcherMeter {
 public:
  MeteredSink(Admitter* admitter, const CallKind* kind,
              std::shared_ptr<StreamSink> sink)
      : ForwardingSink(std::move(sink)),
        admitter_(admitter),
        kind_(kind),
        has_many_requests_(kind->method != nullptr &&
                           kind->method->client_streaming()),
        credentials_(ForwardingSink::credentials()),
        call_(admitter->Start(kind, credentials_)),
        first_account_(call_.identity.account),
        account_(first_account_.get()) {}

  node::Credentials credentials() const override {
    node::Credentials credentials = credentials_;
    credentials.caller = account_.load()->name();
    credentials.watchers = const_cast<MeteredSink*>(this);
    return credentials;
  }
  void Write(StreamMessage message) override {
    account_.load()->AddSent(message.size());
    if (kind_->info.Has(kOfKeys)) ChargeRead(message.size());
    if (!has_many_requests_ && kind_->info.effect == Effect::kWrite) {
      const MutexLock lock(&mutex_);
      response_ = message.Flatten();
    }
    ForwardingSink::Write(std::move(message));
  }
  void WriteAll(StreamBatch batch) override {
    account_.load()->AddSent(batch.size());
    ForwardingSink::WriteAll(std::move(batch));
  }
  void Finish(const Status& status) override {
    End(status);
    ForwardingSink::Finish(status);
  }

  bool has_many_requests() const { return has_many_requests_; }

  // Returns the error that ends the call, if the message is refused. Returns
  // nothing if it is a call's only request, and Delay has to follow.
  std::optional<Status> OnMessage(std::string_view bytes) {
    const MutexLock lock(&mutex_);
    if (ended_) return Status::Ok();
    if (!has_many_requests_) {
      if (std::exchange(has_request_, true)) return Status::Ok();
      if (call_.identity.provisional) Confirm();
      call_.began = admitter_->options().clock->Now();
      return admitter_->Admit(bytes, /*waits=*/false, &call_);
    }
    if (kind_->info.Has(kIsWatch))
      return Status::Ok();  // the Watch handler applies the limits itself
    return Serve(bytes, {.exempt = true}, Status::Ok());
  }

  // `resume` keeps this object alive.
  void Delay(std::function<void(const Status&)> resume) {
    MutexLock lock(&mutex_);
    const Admitted call = call_;
    lock.Unlock();
    admitter_->Delay(
        call, credentials_,
        [this, resume = std::move(resume)](const Admitter::Decision& decision) {
          resume(Conclude(decision));
        });
  }

  void End(const Status& status) {
    const MutexLock lock(&mutex_);
    if (std::exchange(ended_, true)) return;
    if (has_many_requests_ &&
        (status.ok() || status.code() == Code::kCanceled)) {
      return;
    }
    admitter_->Finish(status, response_, &call_);
  }

  Status Admit(std::string_view request, const Status& allowed) override {
    const MutexLock lock(&mutex_);
    if (ended_) return allowed;
    Status result =
        Serve(request, {.adds_watcher = allowed.ok(), .exempt = !allowed.ok()},
              allowed);
    if (result.ok()) ++watchers_;
    return result;
  }

  void Count(std::string_view request) override {
    account_.load()->Begin({.bytes = request.size(), .exempt = true}, Time());
  }

  void SetWatchers(size_t count) override {
    const MutexLock lock(&mutex_);
    const auto now = static_cast<int64_t>(count);
    account_.load()->AddWatchers(now - std::exchange(watchers_, now));
  }

 private:
  Status Conclude(const Admitter::Decision& decision) {
    const MutexLock lock(&mutex_);
    if (ended_) return Status(Code::kCanceled, "context canceled");
    return admitter_->Conclude(decision, &call_);
  }

  void ChargeRead(size_t bytes) {
    const MutexLock lock(&mutex_);
    if (ended_) return;
    account_.load()->AddRead(call_.charge, bytes,
                             admitter_->options().clock->Now());
  }

  // Charges and audits one of many requests, whose result is `allowed` unless a
  // limit refuses it. These are watchers and renewals, which no rate delays.
  Status Serve(std::string_view request, const node::Charge& charge,
               const Status& allowed) REQUIRES(mutex_) {
    if (call_.identity.provisional) Confirm();
    Admitted one = admitter_->Start(kind_, credentials_, call_.identity,
                                    admitter_->options().clock->Now());
    one.charge = charge;
    const Status admitted = *admitter_->Admit(request, /*waits=*/false, &one);
    const Status& result = admitted.ok() ? allowed : admitted;
    admitter_->Finish(result, "", &one);
    return result;
  }

  // A provisional caller has no watchers, as their access check has failed.
  void Confirm() REQUIRES(mutex_) {
    Identity identity = call_.identity;
    admitter_->Confirm(credentials_, &identity);
    if (identity.provisional || watchers_ > 0) return;
    call_.identity = std::move(identity);
    account_ = call_.identity.account.get();
  }

  Admitter* const admitter_;
  const CallKind* const kind_;
  const bool has_many_requests_;
  const node::Credentials credentials_;

  Mutex mutex_;
  Admitted call_ GUARDED_BY(mutex_);
  bool has_request_ GUARDED_BY(mutex_) = false;
  bool ended_ GUARDED_BY(mutex_) = false;
  std::string response_ GUARDED_BY(mutex_);  // of a lock or a campaign
  int64_t watchers_ GUARDED_BY(mutex_) = 0;  // charged to the account

  // Sending takes no lock. The account changes at most once, and the first one
  // is kept for a sender that still uses it.
  const std::shared_ptr<node::CallerAccount> first_account_;
  std::atomic<node::CallerAccount*> account_;
};

// For a call with many requests.
class MeteredHandler : public StreamHandler {
 public:
  MeteredHandler(std::shared_ptr<MeteredSink> sink,
                 std::shared_ptr<StreamHandler> handler)
      : sink_(std::move(sink)), handler_(std::move(handler)) {}

  bool OnMessage(std::string_view bytes) override {
    const Status admitted = *sink_->OnMessage(bytes);
    if (admitted.ok()) return handler_->OnMessage(bytes);
    sink_->Finish(admitted);
    return false;
  }
  void OnWritable() override { handler_->OnWritable(); }
  void OnReadsDone() override { handler_->OnReadsDone(); }
  void OnDone() override {
    sink_->End(Status(Code::kCanceled, "context canceled"));
    handler_->OnDone();
  }

 private:
  const std::shared_ptr<MeteredSink> sink_;
  const std::shared_ptr<StreamHandler> handler_;
};

// For a call with one request. If that is delayed, another thread than the
// transport's delivers it, so the mutex keeps the handler's callbacks apart.
class DelayingHandler : public StreamHandler,
                        public std::enable_shared_from_this<DelayingHandler> {
 public:
  DelayingHandler(std::shared_ptr<MeteredSink> sink,
                  std::shared_ptr<StreamHandler> handler)
      : sink_(std::move(sink)), handler_(std::move(handler)) {}

  bool OnMessage(std::string_view bytes) override {
    {
      const MutexLock lock(&mutex_);
      if (const auto admitted = sink_->OnMessage(bytes))
        return Deliver(*admitted, bytes);
      delayed_ = true;
    }
    sink_->Delay(std::bind_front(&DelayingHandler::Resume, shared_from_this(),
                                 std::string(bytes)));
    return false;
  }
  void OnWritable() override {
    const MutexLock lock(&mutex_);
    handler_->OnWritable();
  }
  void OnReadsDone() override {
    const MutexLock lock(&mutex_);
    reads_done_ = true;
    if (!delayed_) handler_->OnReadsDone();
  }
  void OnDone() override {
    const MutexLock lock(&mutex_);
    sink_->End(Status(Code::kCanceled, "context canceled"));
    std::exchange(handler_, nullptr)->OnDone();
  }

 private:
  bool Deliver(const Status& admitted, std::string_view bytes)
      REQUIRES(mutex_) {
    if (admitted.ok()) return handler_->OnMessage(bytes);
    sink_->Finish(admitted);
    return false;
  }

  void Resume(const std::string& bytes, const Status& admitted) {
    const MutexLock lock(&mutex_);
    delayed_ = false;
    if (handler_ == nullptr) return;
    if (Deliver(admitted, bytes)) sink_->ReadMore();
    if (reads_done_) handler_->OnReadsDone();
  }

  const std::shared_ptr<MeteredSink> sink_;

  Mutex mutex_;
  std::shared_ptr<StreamHandler> handler_ GUARDED_BY(mutex_);  // null: done
  bool delayed_ GUARDED_BY(mutex_) = false;
  bool reads_done_ GUARDED_BY(mutex_) = false;
};

}  // namespace

std::shared_ptr<StreamHandler> OpenMeteredStream(
    Admitter* admitter, const CallKind* kind,
    const decltype(StreamMethod::open)& begin,
    std::shared_ptr<StreamSink> sink) {
  auto metered = std::make_shared<MeteredSink>(admitter, kind, std::move(sink));
  std::shared_ptr<StreamHandler> handler = begin(metered);
  if (!metered->has_many_requests()) {
    return std::make_shared<DelayingHandler>(std::move(metered),
                                             std::move(handler));
  }
  return std::make_shared<MeteredHandler>(std::move(metered),
                                          std::move(handler));
}

}  // namespace strata::rpc
