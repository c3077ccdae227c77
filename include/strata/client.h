#ifndef STRATA_INCLUDE_STRATA_CLIENT_H_
#define STRATA_INCLUDE_STRATA_CLIENT_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "strata/client_options.h"
#include "strata/cluster_member.h"
#include "strata/db.h"

// The Db interface over the network, for a cluster of Strata or of etcd 3.4 or
// later. Only the first line differs from a program that embeds the store:
//
//   auto db = strata::Client::Connect("http://10.0.0.1:2379");
//   if (!db.ok()) return Fail(db.status());
//   auto put = (*db)->Put("color", "blue");
//   auto color = (*db)->Get("color");                  // blue
//
// The client uses neither gRPC nor protobuf, so it can be linked with any
// version of either. docs/examples/client.cc is a complete program.
// NOLINTBEGIN(google-default-arguments): programs rely on these defaults.
namespace strata {

struct CallOptions {
  // Includes all retries. Zero or less: ClientOptions::call_timeout;
  // Duration::max(): no limit.
  Duration timeout{};
  // The member that receives a read answers it from its local state, without
  // contacting the leader. The result may be stale.
  bool serializable = false;
};

// Thread-safe. The contract of Db applies, and in addition:
//
// - A call goes to any connected member, and waits if there is none. A read is
//   retried. A write is retried only if it certainly was not applied; otherwise
//   it returns Unavailable or DeadlineExceeded, and may have been applied.
// - A watch that loses its member resumes on another one, without missing or
//   repeating an event.
// - History and Changes replay a watch. Unless they concern one key that
// exists,
//   they receive the changes of all keys, and need permission to read them all.
//   So does GetStats.
// - etcd sorts the whole range for each descending read, so a long reverse scan
//   first reads the keys once in ascending order. It then takes linear time.
// - Close, the destructor and WatchReader::Stop end waiting calls immediately.
//   They may be called from any thread, also in a callback. Calls after Close
//   return Canceled.
//
// All calls and watches of a client share one thread and its connections, so a
// program needs only one client per cluster.
class Client : public Db {
 public:
  // Does not wait for the cluster; the first call does. Returns InvalidArgument
  // for a malformed endpoint or an unusable TLS file.
  static StatusOr<std::unique_ptr<Client>> Connect(
      const ClientOptions& options);
  static StatusOr<std::unique_ptr<Client>> Connect(const std::string& endpoint);

  // Receives the result of an asynchronous call. Called once, on the client's
  // thread, possibly before that call returns. It must not block: a blocking
  // call made from it returns FailedPrecondition. If null, the result is
  // dropped. An exception from it, or from a watch's `on_ready`, is ignored.
  // A call that is refused before it starts calls it on the caller's thread.
  template <typename T>
  using Done = std::function<void(StatusOr<T>)>;

  // Asynchronous versions of Db's calls. They return immediately.
  using Db::Put;
  virtual void Put(const PutRequest& request, Done<PutResult> done,
                   const CallOptions& options = {}) = 0;
  using Db::Range;
  virtual void Range(const RangeRequest& request, Done<RangeResult> done,
                     const CallOptions& options = {}) const = 0;
  using Db::DeleteRange;
  virtual void DeleteRange(const DeleteRangeRequest& request,
                           Done<DeleteRangeResult> done,
                           const CallOptions& options = {}) = 0;
  using Db::Txn;
  virtual void Txn(const TxnRequest& request, Done<TxnResult> done,
                   const CallOptions& options = {}) = 0;
  using Db::KeepLeaseAlive;
  virtual void KeepLeaseAlive(LeaseId id, Done<int64_t> done) = 0;

  // A watch for event loops: `on_ready` is called, on the client's thread, when
  // a result becomes available after Next(Duration::zero()) returned nullopt.
  // One thread can thus read many watches.
  using Db::Watch;
  virtual StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request, std::function<void()> on_ready) = 0;

  // Returns a Db that makes its calls through this client with `options`.
  // Closing it does nothing. Destroy it before the client.
  virtual std::unique_ptr<Db> With(const CallOptions& options) = 0;

  virtual StatusOr<std::vector<ClusterMember>> Members() const = 0;
  // Replaces the client's endpoints with those that the members advertise.
  virtual Status SyncEndpoints() = 0;
  virtual std::vector<std::string> endpoints() const = 0;

  // Calls any other unary method of etcd's API, such as
  // "/etcdserverpb.Maintenance/Status". The request and the response are
  // serialized protobuf messages. It is retried only as a write would be.
  virtual StatusOr<std::string> Call(std::string_view method,
                                     std::string request,
                                     const CallOptions& options = {}) = 0;
};

}  // namespace strata
// NOLINTEND(google-default-arguments)

#endif  // STRATA_INCLUDE_STRATA_CLIENT_H_
