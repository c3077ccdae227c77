// The implementation of strata/raft.h: a GroupMember with real threads, the
// peer transport and a port.

#include <algorithm>
#include <chrono>
#include <exception>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/host/fault_domain.h"
#include "base/host/reply.h"
#include "base/host/threads.h"
#include "base/loop/combining_loop.h"
#include "base/loop/run_and_wait.h"
#include "base/numbers.h"
#include "base/posix/stderr_logger.h"
#include "base/random.h"
#include "base/shortage.h"
#include "raft/group/member.h"
#include "rpc/http/access.h"
#include "rpc/http/server.h"
#include "rpc/net/address.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/node_loops.h"
#include "rpc/net/tls.h"
#include "rpc/peer/transport.h"
#include "rpc/port_mux.h"
#include "strata/raft.h"

namespace strata::raft {
namespace {

// All Raft groups derive their cluster ID from this name. The peer protocol
// refuses a caller with another cluster ID, so groups and key-value stores
// cannot talk to each other. The Gate keeps different groups apart.
constexpr std::string_view kAllGroups = "strata raft group";
// The peer protocol is etcd's, and requires each member to report an etcd
// version.
constexpr char kProtocolVersion[] = "3.6.0";

Status CheckName(const std::string& name) {
  if (!name.empty() && name.size() <= 255) return Status::Ok();
  return InvalidArgumentError("a member's name must have 1 to 255 bytes");
}

Status CheckAddress(const std::string& address) {
  const auto is_odd = [](unsigned char c) {
    return c <= ' ' || c > '~' || c == '/' || c == ',' || c == '@';
  };
  std::string_view host;
  std::string_view port;
  if (address.size() <= 255 && std::ranges::none_of(address, is_odd) &&
      rpc::SplitHostPort(address, &host, &port) && !host.empty() &&
      ParseInteger<uint16_t>(port).value_or(0) != 0) {
    return Status::Ok();
  }
  return InvalidArgumentError(Format(
      "\"{}\" is not an address like 10.0.0.1:7001", Printable(address)));
}

Status CheckPeers(const RaftGroupOptions& options) {
  RETURN_IF_ERROR(CheckName(options.name));
  if (!options.peers.contains(options.name)) {
    return InvalidArgumentError(
        Format("`peers` lacks the address of this member, \"{}\"",
               Printable(options.name)));
  }
  Roster roster;
  for (const auto& [name, address] : options.peers) {
    const SeatChange change = {SeatChange::Kind::kFound, name, address};
    RETURN_IF_ERROR(CheckName(name));
    RETURN_IF_ERROR(CheckAddress(address));
    if (const Status status = roster.Check(change); !status.ok())
      return InvalidArgumentError(status.message()).WithContext("`peers`");
    roster.Apply(change);
  }
  return options.listen.empty() ? Status::Ok() : CheckAddress(options.listen);
}

Status CheckOptions(const RaftGroupOptions& options) {
  using std::chrono::hours;
  using std::chrono::milliseconds;
  RETURN_IF_ERROR(CheckPeers(options));
  if (options.cert_file.empty() != options.key_file.empty() ||
      options.cert_file.empty() != options.ca_file.empty()) {
    return InvalidArgumentError("TLS needs cert_file, key_file and ca_file");
  }
  for (const Duration timeout :
       {options.election_timeout, options.request_timeout}) {
    if (timeout >= milliseconds(10) && timeout <= hours(24)) continue;
    return InvalidArgumentError(
        "election_timeout and request_timeout must be from 10 ms to a day");
  }
  if (options.snapshot_bytes == 0)
    return InvalidArgumentError("snapshot_bytes must be positive");
  if (options.env == nullptr || options.logger == nullptr)
    return InvalidArgumentError("`env` and `logger` must not be null");
  return Status::Ok();
}

// A member with its threads and its port. It is created and destroyed inside
// its FaultDomain.
class RunningMember {
 public:
  // The loops that run the member's tasks must end before the member is
  // destroyed. Only the background loop, which the log uses, ends after it.
  ~RunningMember() {
    Stop();
    saver_ = nullptr;
    apply_ = nullptr;
    log_ = nullptr;
    node_ = nullptr;
    member_ = nullptr;
  }

  Status Start(const std::string& directory, const RaftGroupOptions& options,
               StateMachine* machine);
  void Stop();

  GroupMember* member() const { return member_.get(); }
  CombiningLoop* apply() const { return apply_.get(); }
  rpc::NodeLoops loops() const {
    return {.node = node_.get(), .log = log_.get()};
  }

 private:
  Status Serve(const RaftGroupOptions& options, const std::string& address);

  Duration election_timeout_ = {};
  bool is_running_ = false;
  std::unique_ptr<rpc::TlsContext> tls_;
  const std::unique_ptr<Loop> background_ = NewThreadedLoop("raft-prepare");
  std::unique_ptr<CombiningLoop> node_ =
      std::make_unique<CombiningLoop>("raft");
  std::unique_ptr<CombiningLoop> log_ =
      std::make_unique<CombiningLoop>("raft-log");
  std::unique_ptr<CombiningLoop> apply_ =
      std::make_unique<CombiningLoop>("raft-apply");
  std::unique_ptr<Loop> saver_ =
      NewThreadedLoop("raft-snapshot", ThreadPriority::kLow);
  std::unique_ptr<rpc::peer::PeerTransport> transport_;
  std::unique_ptr<GroupMember> member_;
  rpc::IoThread port_thread_{"raft-port"};
  std::unique_ptr<rpc::HttpServer> server_;
  std::unique_ptr<rpc::PortMux> port_;
};

Status RunningMember::Start(const std::string& directory,
                            const RaftGroupOptions& options,
                            StateMachine* machine) {
  election_timeout_ = options.election_timeout;
  if (!options.cert_file.empty()) {
    ASSIGN_OR_RETURN(tls_,
                     rpc::TlsContext::Make({.cert_file = options.cert_file,
                                            .key_file = options.key_file,
                                            .trusted_ca_file = options.ca_file,
                                            .client_cert_auth = true,
                                            .clients_are_servers = true},
                                           options.env, options.logger));
  }
  // Test the address first, so that an unusable one fails before a group is
  // founded in the directory. The port is closed again until the snapshot is
  // restored, because peers that connected would hang until then.
  const std::string& address =
      options.listen.empty() ? options.peers.at(options.name) : options.listen;
  RETURN_IF_ERROR(rpc::OpenListeners({address}, {.env = options.env}).status());
  // The transport does not compress snapshots, because their files are already
  // compressed.
  transport_ = rpc::peer::PeerTransport::New(options.logger, tls_.get(),
                                             {.compress = false}, loops());
  const GroupMember::World world = {.loop = node_.get(),
                                    .log = log_.get(),
                                    .apply = apply_.get(),
                                    .saver = saver_.get(),
                                    .background = background_.get(),
                                    .transport = transport_.get(),
                                    .random_seed = Random::SeedFromSystem()};
  StatusOr<std::unique_ptr<GroupMember>> opened = InternalError("not opened");
  RunAndWait(apply_.get(), [&] {
    opened = GroupMember::Open(directory, options, machine, world);
  });
  if (opened.status().code() == Code::kDataLoss)
    return GroupMember::AdviseToReplace(opened.status());
  ASSIGN_OR_RETURN(member_, std::move(opened));
  is_running_ = true;
  transport_->Identify({.member = IdOfName(options.name),
                        .cluster = ClusterId(StableHash(kAllGroups)),
                        .version = kProtocolVersion,
                        .peer_urls = {GroupMember::UrlOf(
                            options, options.peers.at(options.name))}});
  member_->Start();
  return Serve(options, address);
}

Status RunningMember::Serve(const RaftGroupOptions& options,
                            const std::string& address) {
  // The body timeout is long, because the sender of a snapshot may spend a long
  // time reading its disk between two pieces.
  server_ = rpc::HttpServer::New(&port_thread_,
                                 rpc::WithoutPages(transport_->Routes()),
                                 {.body_timeout = std::chrono::seconds(60),
                                  .write_timeout = std::chrono::seconds(5)});
  ASSIGN_OR_RETURN(
      port_, rpc::PortMux::Start(
                 &port_thread_,
                 {.listen = {.env = options.env, .logger = options.logger},
                  .endpoint = "peer"},
                 {{.address = address,
                   .http = server_.get(),
                   .plain = tls_ == nullptr,
                   .tls = tls_.get()}}));
  return Status::Ok();
}

void RunningMember::Stop() {
  if (!std::exchange(is_running_, false)) return;
  const auto handed_over = std::make_shared<Reply<bool>>();
  member_->HandOver([handed_over] { handed_over->Set(true); });
  handed_over->WaitFor(election_timeout_);
  member_->Stop();
  if (port_ != nullptr) port_->Shutdown();
  if (server_ != nullptr) server_->Shutdown(Duration::zero());
  port_ = nullptr;
  server_ = nullptr;
}

// The RaftGroup that the program calls. If an allocation fails during a call,
// the member's FaultDomain breaks, and the member stops without cleaning up, as
// a crashed process would (base/host/README.md).
class Group final : public RaftGroup {
 public:
  ~Group() override;

  Status Start(const std::string& directory, const RaftGroupOptions& options,
               StateMachine* machine);

  StatusOr<std::string> Propose(std::string_view command) override {
    return AwaitApplier<StatusOr<std::string>>([&](const auto& done) {
      return member()->Propose(command, done, /*counted=*/false);
    });
  }
  Status Propose(std::string_view command, Applied done) override {
    return Begin(done != nullptr, [&] {
      return member()->Propose(command, std::move(done),
                               /*counted=*/true);
    });
  }
  Status ReadBarrier() override {
    return AwaitApplier<Status>([&](const auto& done) {
      return member()->ReadBarrier(done, /*counted=*/false);
    });
  }
  Status ReadBarrier(std::function<void(const Status&)> done) override {
    return Begin(done != nullptr, [&] {
      return member()->ReadBarrier(std::move(done), /*counted=*/true);
    });
  }
  Status AddMember(const std::string& name,
                   const std::string& address) override {
    RETURN_IF_ERROR(CheckName(name));
    RETURN_IF_ERROR(CheckAddress(address));
    return Change({SeatChange::Kind::kAdd, name, address});
  }
  Status PromoteMember(const std::string& name) override {
    return Change({SeatChange::Kind::kPromote, name});
  }
  Status RemoveMember(const std::string& name) override {
    return Change({SeatChange::Kind::kRemove, name});
  }
  Status TransferLeadership(const std::string& name) override {
    return AwaitNode(
        [&](const auto& done) { member()->TransferLeadership(name, done); });
  }
  RaftStatus GetStatus() const override {
    if (const Status status = CheckDomain(); !status.ok())
      return {.error = status};
    return member()->GetStatus();
  }
  Status Stop() override;

 private:
  GroupMember* member() const { return running_->member(); }
  Status CheckDomain() const;
  Status CheckMayBlock() const;

  template <typename Body>
  auto Call(const Body& body) -> decltype(body()) {
    RETURN_IF_ERROR(CheckDomain());
    const FaultDomain::Call call(domain_.get());
    const FaultDomain::Scope scope(domain_.get(), FaultDomain::Role::kCritical);
    try {
      return FaultDomain::Critical(body);
    } catch (const std::exception&) {
      return OutOfMemoryError(Code::kUnknown);
    }
  }
  // Starts a request that reports its result to a callback. If the node's loop
  // is idle, the calling thread runs it and sends the request, which saves a
  // thread switch.
  template <typename Body>
  Status Begin(bool has_callback, const Body& start) {
    if (!has_callback) return InvalidArgumentError("the callback is null");
    return Call([&] {
      Status status;
      running_->loops().RunNode([&] { status = start(); });
      return status;
    });
  }
  // Starts a request, and blocks until the applier has delivered its result.
  // The calling thread has to wait anyway, so it also writes the log and runs
  // the applier. Waking a thread for each would take a third as long as the
  // log's sync.
  template <typename Result, typename Body>
  Result AwaitApplier(const Body& start) {
    RETURN_IF_ERROR(CheckMayBlock());
    return Call([&]() -> Result {
      // The outcome is on the heap and shared with the callback, because an
      // exception may end this call before the callback runs.
      struct Outcome {
        std::optional<Result> result;
        bool is_done = false;
      };
      const auto outcome = std::make_shared<Outcome>();
      Status admitted;
      // The request is started outside RunUntilDone. Inside it, this thread
      // would occupy the applier's loop while it writes the log, so a hanging
      // disk would block the applier.
      running_->loops().RunNodeAndLog([&] {
        admitted = start([outcome](Result result) {
          outcome->result.emplace(std::move(result));
          outcome->is_done = true;
        });
      });
      RETURN_IF_ERROR(admitted);
      running_->apply()->RunUntilDone(&outcome->is_done, [] {});
      return *std::move(outcome->result);
    });
  }
  // Like AwaitApplier, but the result does not pass through the applier's loop.
  // For calls that must work even while StateMachine::Apply is stuck.
  template <typename Body>
  Status AwaitNode(const Body& start) {
    RETURN_IF_ERROR(CheckMayBlock());
    return Call([&] {
      const auto reply = std::make_shared<Reply<Status>>();
      start([reply](const Status& status) { reply->Set(status); });
      return reply->Take();
    });
  }
  Status Change(const SeatChange& change) {
    return AwaitNode([&](const auto& done) { member()->Change(change, done); });
  }

  const std::shared_ptr<FaultDomain> domain_ = std::make_shared<FaultDomain>();
  RunningMember* running_ = nullptr;  // owned, but leaked if the domain breaks
  Mutex stop_mutex_;
};

Status Group::CheckDomain() const {
  if (domain_->inherited()) {
    return FailedPreconditionError(
        "this member was inherited through fork(), and works only in the "
        "process that started it");
  }
  return domain_->broken() ? domain_->error() : Status::Ok();
}

Status Group::CheckMayBlock() const {
  if (!domain_->IsInside()) return Status::Ok();
  return FailedPreconditionError(
      "the state machine and callbacks must not wait for their own group; use "
      "the form with a callback, or another thread");
}

Status Group::Start(const std::string& directory,
                    const RaftGroupOptions& options, StateMachine* machine) {
  const StandardDescriptorGuard standard_descriptors;
  ASSIGN_OR_RETURN(const std::string path,
                   AbsolutePath(options.env, directory));
  const auto running = std::make_shared<RunningMember*>();
  Status status = RunInDomain(domain_.get(), [=] {
    *running = new RunningMember;
    return (*running)->Start(path, options, machine);
  });
  if (!domain_->broken()) running_ = *running;
  return status;
}

Status Group::Stop() {
  RETURN_IF_ERROR(CheckMayBlock());
  return Call([&] {
    const MutexLock lock(&stop_mutex_);
    running_->Stop();
    return Status::Ok();
  });
}

Group::~Group() {
  if (domain_->inherited()) return;
  if (running_ != nullptr && !domain_->broken()) {
    RunInDomain(domain_.get(), [running = running_] {
      delete running;
      return Status::Ok();
    }).IgnoreError();
  }
  if (domain_->broken()) domain_->Abandon();
}

}  // namespace
}  // namespace strata::raft

namespace strata {

StatusOr<std::unique_ptr<RaftGroup>> RaftGroup::Start(
    const std::string& directory, const RaftGroupOptions& options,
    StateMachine* machine) {
  try {
    if (directory.empty() || machine == nullptr)
      return InvalidArgumentError("a member needs a directory and a machine");
    RETURN_IF_ERROR(raft::CheckOptions(options));
    RaftGroupOptions own = options;
    own.logger = OrStderr(options.logger);
    auto group = std::make_unique<raft::Group>();
    RETURN_IF_ERROR(group->Start(directory, own, machine));
    return group;
  } catch (const std::exception& exception) {
    return ExceptionError(exception);
  }
}

}  // namespace strata
