#include "library/client/guarded_client.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "library/db/guard/guarded_db.h"
#include "rpc/channel/channel.h"

namespace strata::client {
namespace {

using api::CallKind;

// The callbacks of the calls in flight, so that each is called once even if the
// client's thread has to stop. Thread-safe.
class PendingCallbacks {
 public:
  struct Callback {
    virtual ~Callback() = default;
    virtual void Fail(Status error) = 0;
  };
  template <typename T>
  struct Typed final : Callback {
    void Fail(Status error) override { Finish(std::move(error)); }
    // There is no caller that could receive an exception.
    void Finish(StatusOr<T> result) {
      FaultDomain::RunCallback([&] { done(std::move(result)); }).IgnoreError();
    }
    Client::Done<T> done;
  };

  // Takes `*done`, unless it throws. Returns a positive id.
  template <typename T>
  uint64_t Add(Client::Done<T>* done) {
    auto callback = std::make_unique<Typed<T>>();
    const MutexLock lock(&mutex_);
    std::unique_ptr<Callback>& slot = callbacks_[++last_id_];
    callback->done = std::exchange(*done, nullptr);
    slot = std::move(callback);
    return last_id_;
  }
  template <typename T>
  void Finish(uint64_t id, StatusOr<T> result) {
    MutexLock lock(&mutex_);
    const auto node = callbacks_.extract(id);
    lock.Unlock();
    if (node.empty()) return;
    static_cast<Typed<T>&>(*node.mapped()).Finish(std::move(result));
  }
  void FailAll(const FaultDomain& domain) {
    MutexLock lock(&mutex_);
    const auto failed = std::exchange(callbacks_, {});
    lock.Unlock();
    for (const auto& [id, callback] : failed) callback->Fail(domain.error());
  }

 private:
  Mutex mutex_;
  uint64_t last_id_ GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, std::unique_ptr<Callback>> callbacks_ GUARDED_BY(mutex_);
};

// Runs the calls of Client::With, on whichever Client the guard has.
class WithRunner {
 public:
  WithRunner(std::weak_ptr<const void> client, api::Guard* guard,
             CallOptions options)
      : client_(std::move(client)), guard_(guard), options_(options) {}
  ~WithRunner() {
    if (db_ != nullptr) api::Dispose(domain_.get(), std::move(db_));
  }

  template <typename Body>
  auto Run(CallKind kind, const Body& body)
      -> decltype(body(std::declval<Db&>())) {
    if (client_.expired()) return Contain(ClosedError);
    return guard_->Run(kind, [&](Db& client) {
      return body(*DbOf(static_cast<Client*>(&client)));
    });
  }
  Status Close() { return Status::Ok(); }
  bool closed() const { return client_.expired() || guard_->closed(); }

 private:
  Db* DbOf(Client* client) {
    const MutexLock lock(&mutex_);
    if (domain_.get() != FaultDomain::Current()) {
      api::Leak(std::exchange(db_, client->With(options_)));
      domain_ = FaultDomain::Current()->shared_from_this();
    }
    return db_.get();
  }

  const std::weak_ptr<const void> client_;  // expires with the guard
  api::Guard* const guard_;
  const CallOptions options_;
  Mutex mutex_;
  std::shared_ptr<FaultDomain> domain_ GUARDED_BY(mutex_);
  std::unique_ptr<Db> db_ GUARDED_BY(mutex_);
};

// Shares the transactions of its client, so that they take turns, and a write
// past one of them is refused through either.
class WithDb final : public api::GuardedDb<Db, WithRunner> {
 public:
  WithDb(Db* client, const std::weak_ptr<const void>& alive, api::Guard* guard,
         CallOptions options)
      : GuardedDb(alive, guard, options), client_(client), alive_(alive) {}

 private:
  Db* ForwardsTo(std::string* /*prefix*/) override {
    return alive_.expired() ? this : client_;
  }

  Db* const client_;
  const std::weak_ptr<const void> alive_;  // expires with the client
};

class GuardedClient final : public api::GuardedDb<Client> {
 public:
  GuardedClient(api::Guard::Options options,
                std::shared_ptr<PendingCallbacks> pending)
      : GuardedDb(std::move(options)), pending_(std::move(pending)) {}
  // The last callbacks may still use this object.
  ~GuardedClient() override {
    if (guard()->domain() != nullptr) guard()->Close().IgnoreError();
  }

  using GuardedDb::Put;
  void Put(const PutRequest& request, Done<PutResult> done,
           const CallOptions& options) override {
    BeginChange(request, std::move(done), [&](Client& db, auto tracked) {
      db.Put(request, std::move(tracked), options);
    });
  }
  using GuardedDb::Range;
  void Range(const RangeRequest& request, Done<RangeResult> done,
             const CallOptions& options) const override {
    Begin(CallKind::kRead, std::move(done), [&](Client& db, auto tracked) {
      db.Range(request, std::move(tracked), options);
    });
  }
  using GuardedDb::DeleteRange;
  void DeleteRange(const DeleteRangeRequest& request,
                   Done<DeleteRangeResult> done,
                   const CallOptions& options) override {
    BeginChange(request, std::move(done), [&](Client& db, auto tracked) {
      db.DeleteRange(request, std::move(tracked), options);
    });
  }
  using GuardedDb::Txn;
  void Txn(const TxnRequest& request, Done<TxnResult> done,
           const CallOptions& options) override {
    BeginChange(request, std::move(done), [&](Client& db, auto tracked) {
      db.Txn(request, std::move(tracked), options);
    });
  }
  using GuardedDb::KeepLeaseAlive;
  void KeepLeaseAlive(LeaseId id, Done<int64_t> done) override {
    Begin(CallKind::kRead, std::move(done), [&](Client& db, auto tracked) {
      db.KeepLeaseAlive(id, std::move(tracked));
    });
  }
  using GuardedDb::Watch;
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request, std::function<void()> on_ready) override {
    return ForwardRead([&](Client& db) {
      if (on_ready != nullptr) {
        on_ready = [notify = std::move(on_ready)] {
          FaultDomain::RunCallback(notify).IgnoreError();
        };
      }
      return api::GuardReader(db.Watch(request, std::move(on_ready)));
    });
  }

  std::unique_ptr<Db> With(const CallOptions& options) override {
    return std::make_unique<WithDb>(this, alive_, guard(), options);
  }
  StatusOr<std::vector<ClusterMember>> Members() const override {
    return ForwardRead([](Client& db) { return db.Members(); });
  }
  Status SyncEndpoints() override {
    return ForwardRead([](Client& db) { return db.SyncEndpoints(); });
  }
  StatusOr<std::string> Call(std::string_view method, std::string request,
                             const CallOptions& options) override {
    return ForwardWrite([&](Client& db) {
      return db.Call(method, std::move(request), options);
    });
  }
  std::vector<std::string> endpoints() const override {
    return OrEmpty([](Client& db) { return db.endpoints(); });
  }

 private:
  template <typename Request, typename T, typename Start>
  void BeginChange(const Request& request, Done<T> done, const Start& start) {
    Status admitted = AdmitChange(request);
    if (admitted.ok()) return Begin(CallKind::kWrite, std::move(done), start);
    if (done == nullptr) return;
    FaultDomain::RunCallback([&] { done(std::move(admitted)); }).IgnoreError();
  }

  // `done` may destroy the client, on either thread, before this returns.
  template <typename T, typename Start>
  void Begin(CallKind kind, Done<T> done, const Start& start) const {
    const std::shared_ptr<PendingCallbacks> pending = pending_;
    uint64_t id = 0;
    Status begun = Forward(kind, [&](Client& db) {
      if (done != nullptr) id = pending->Add(&done);
      start(db, Done<T>([pending, id](StatusOr<T> result) {
              pending->Finish(id, std::move(result));
            }));
      return FaultDomain::CurrentIsBroken() ? AbandonedError() : Status::Ok();
    });
    if (begun.ok()) return;
    if (id != 0) return pending->Finish<T>(id, std::move(begun));
    if (done != nullptr) done(std::move(begun));
  }

  const std::shared_ptr<PendingCallbacks> pending_;  // shared with the calls
  const std::shared_ptr<const void> alive_ = std::make_shared<char>();
};

}  // namespace

StatusOr<std::unique_ptr<Client>> NewGuardedClient(
    const ClientOptions& options,
    StatusOr<std::unique_ptr<Db>> (*connect)(const ClientOptions&)) {
  const auto pending = std::make_shared<PendingCallbacks>();
  const auto start = [options, connect,
                      pending](const api::Guard::Opening& opening) {
    FaultDomain::Current()->set_remote();
    FaultDomain::Current()->OnThreadStopped(
        [pending] { pending->FailAll(*FaultDomain::Current()); });
    ClientOptions own = options;
    own.logger = opening.logger;
    return connect(own);
  };
  auto client = std::make_unique<GuardedClient>(
      api::Guard::Options{.open = start, .logger = options.logger}, pending);
  RETURN_IF_ERROR(client->guard()->Open());
  return client;
}

}  // namespace strata::client
