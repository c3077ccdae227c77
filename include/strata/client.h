#ifndef STRATA_INCLUDE_STRATA_CLIENT_H_
#define STRATA_INCLUDE_STRATA_CLIENT_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "strata/client_options.h"
#include "strata/db.h"

// The same store over the network: a cluster of Strata or of etcd, from 3.4 on.
// A program turns from embedded to remote by its first line:
//
//   auto db = strata::Client::Connect("http://10.0.0.1:2379");
//   if (!db.ok()) return Fail(db.status());
//   auto put = (*db)->Put("color", "blue");
//   auto color = (*db)->Get("color");                  // blue
//
// Its header and its code know no gRPC and no protobuf, so it can be linked
// beside any version of either. docs/examples/client.cc is a whole program.
// Programs rely on the default arguments of these interfaces.
// NOLINTBEGIN(google-default-arguments)
namespace strata {

// On what terms calls are made.
struct CallOptions {
  // Includes all retries. Zero or less: ClientOptions::call_timeout;
  // Duration::max(): no limit.
  Duration timeout{};
  // Reads are answered by the member that is asked, as it knows the store: at
  // once, and perhaps from the past.
  bool serializable = false;
};

// A member of the cluster, as its members table has it.
struct ClusterMember {
  MemberId id{};
  std::string name = {};  // empty: it has not been started yet
  std::vector<std::string> peer_urls = {};
  std::vector<std::string> client_urls = {};
  bool is_learner = false;
};

// Thread-safe. What strata.h says of Db holds here, and:
//
// - A call goes to any member that is connected; while there is none, it waits
//   for one. A change is sent again only if it was surely not made. If that is
//   not known, it ends with Unavailable or DeadlineExceeded, and may have been
//   made. A read is sent again.
// - A watch goes on at the next revision at another member when it loses its
//   own: nothing is left out and nothing comes twice.
// - Close, the destructor and WatchReader::Stop end waiting calls immediately.
//   They may be called from any thread, also in a callback. Calls after Close
//   return Canceled.
//
// One client has one thread and one connection to each endpoint, which all
// calls and watches share: a program needs one client of a cluster.
class Client : public Db {
 public:
  // Does not wait for the cluster: the first call does. InvalidArgument for
  // endpoints that are none, and for TLS files that are of no use.
  static StatusOr<std::unique_ptr<Client>> Connect(
      const ClientOptions& options);
  static StatusOr<std::unique_ptr<Client>> Connect(const std::string& endpoint);

  // Takes what became of a call. Called once, on the client's thread, perhaps
  // before the call that begins it has returned. It must not block: a call that
  // waits is refused there (FailedPrecondition). If null, the result is
  // dropped.
  template <typename T>
  using Done = std::function<void(StatusOr<T>)>;

  // The same calls, which return at once.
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

  // A watch whose reader need not wait: `on_ready` is called, on the client's
  // thread, when Next(Duration::zero()) has something after it had nothing. So
  // one thread reads thousands.
  using Db::Watch;
  virtual StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request, std::function<void()> on_ready) = 0;

  // This store, with calls on other terms. Closing it closes nothing. Must be
  // gone before the client.
  virtual std::unique_ptr<Db> With(const CallOptions& options) = 0;

  // Leases() tells no error; this does.
  virtual StatusOr<std::vector<LeaseId>> ListLeases() const = 0;

  // The cluster's members, and the endpoints that they advertise as this
  // client's from now on.
  virtual StatusOr<std::vector<ClusterMember>> Members() const = 0;
  virtual Status SyncEndpoints() = 0;
  virtual std::vector<std::string> endpoints() const = 0;

  // All else of etcd's API: `method` is "/etcdserverpb.Maintenance/Status",
  // request and answer are the messages' bytes, made by a protobuf library of
  // your choice. It counts as a change: it is not sent twice.
  virtual StatusOr<std::string> Call(std::string_view method,
                                     std::string request,
                                     const CallOptions& options = {}) = 0;
};

}  // namespace strata
// NOLINTEND(google-default-arguments)

#endif  // STRATA_INCLUDE_STRATA_CLIENT_H_
