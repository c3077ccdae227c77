// A server and a member of a Raft group, each the only member of its cluster.
// They have real threads, so that they can stop in order, but no port.

#include <chrono>
#include <future>
#include <string>
#include <utility>

#include "base/loop.h"
#include "engine/key_value.h"
#include "node/node.h"
#include "node/testing/requests.h"
#include "raft/group/member.h"
#include "raft/shell/transport.h"
#include "tests/correctness/faults/program.h"

namespace strata::faults {
namespace {

class NoPeers final : public raft::Transport {
 public:
  void Start(raft::Receiver*) override {}
  void Stop() override {}
  void Send(std::vector<raft::Message>) override {}
  void SendSnapshot(raft::OutgoingSnapshot) override {}
  void SetPeer(MemberId, std::vector<std::string>) override {}
  void RemovePeer(MemberId) override {}
  bool Active(MemberId) const override { return false; }
};

// Calls `begin` with a callback, and waits for the status that it receives.
Status Await(const auto& begin) {
  const auto done = std::make_shared<std::promise<Status>>();
  RETURN_IF_ERROR(
      begin([done](const Status& status) { done->set_value(status); }));
  return done->get_future().get();
}

class ServerProgram final : public Program {
 public:
  static StatusOr<std::unique_ptr<Program>> Open(Env* env) {
    node::NodeOptions options;
    options.data_dir = kDirectory;
    options.initial_advertise_peer_urls = {"http://localhost:2380"};
    options.advertise_client_urls = {"http://localhost:2379"};
    options.btree.initial_mmap_bytes = 1 << 20;
    options.batch_changes = 25;
    options.index_file.changes = 40;
    options.index_file.pause = Duration::zero();
    options.snapshot_count = 70;
    options.snapshot_catch_up_entries = 10;
    options.max_wals = options.max_snapshots = 3;
    options.wal_segment_bytes = 64 << 10;
    auto program = std::make_unique<ServerProgram>();
    const node::NodeDeps world = {.env = env,
                                  .loop = program->loop_.get(),
                                  .flusher = program->flusher_.get(),
                                  .background = program->background_.get(),
                                  .transport = &program->transport_,
                                  .log = program->log_.get(),
                                  .logger = Logger::Null(),
                                  .on_fatal = [](const Status&) {}};
    ASSIGN_OR_RETURN(program->node_, node::Node::Open(options, world));
    return program;
  }

  Status Write(Workload* workload) override {
    const auto [key, value] = workload->NextWrite();
    workload->Attempt(key, value);
    RETURN_IF_ERROR(
        Propose(value ? requests::Put(key, *value) : requests::Delete(key)));
    workload->Acknowledge();
    return Status::Ok();
  }

  Status Discard(Workload* /*workload*/) override {
    return Propose(requests::Compact(node_->store()->revision().value()));
  }

  std::vector<Reading> Read(const Workload& workload) override {
    std::vector<Reading> readings =
        ReadingsOfScan(workload, Range({.key = "key", .end = "kez"}));
    for (const auto& [key, values] : workload.allowed()) {
      const auto rows = Range({.key = key});
      if (!rows.ok()) {
        readings.push_back({key, rows.status()});
      } else {
        readings.push_back({key, rows->empty() ? Value() : rows->at(key)});
      }
    }
    return readings;
  }

  Status Close() override { return node_->Stop(); }

 private:
  Status Propose(requests::Request request) {
    // The node borrows the request until its callback has returned.
    const auto kept = std::make_shared<requests::Request>(std::move(request));
    return Await([&](const auto& done) {
      node_->Propose(kept.get(), [kept, done](const auto& result) {
        done(result.status());
      });
      return Status::Ok();
    });
  }

  StatusOr<std::map<std::string, std::string>> Range(const KeyRange& range) {
    ASSIGN_OR_RETURN(const auto result,
                     node_->store()->Range({.range = range}));
    std::map<std::string, std::string> rows;
    for (const auto& bytes : result.kvs) {
      ASSIGN_OR_RETURN(const KeyValue row, engine::DecodeKeyValue(bytes));
      rows.emplace(row.key, row.value);
    }
    return rows;
  }

  NoPeers transport_;
  const std::unique_ptr<Loop> background_ = NewThreadedLoop("background");
  const std::unique_ptr<Loop> flusher_ = NewThreadedLoop("flusher");
  const std::unique_ptr<Loop> log_ = NewThreadedLoop("log");
  const std::unique_ptr<Loop> loop_ = NewThreadedLoop("node");
  std::unique_ptr<node::Node> node_;
};

// A command is "key=value", or "key" for a delete. A snapshot is a list of
// commands, each after its length.
struct KeyMachine final : StateMachine {
  std::string Apply(uint64_t, std::string_view command) override {
    const size_t equals = command.find('=');
    const std::string key(command.substr(0, equals));
    keys.erase(key);
    if (equals != command.npos) keys.emplace(key, command.substr(equals + 1));
    return "";
  }
  Saver Snapshot() override {
    return [copy = keys](std::ostream& out) {
      for (const auto& [key, value] : copy) {
        out << key.size() + 1 + value.size() << ' ' << key << '=' << value;
      }
      return Status::Ok();
    };
  }
  Status Restore(std::istream& in) override {
    keys.clear();
    for (std::streamsize bytes = 0; in >> bytes;) {
      std::string command(bytes, '\0');
      in.ignore().read(command.data(), bytes);
      Apply(0, command);
    }
    return Status::Ok();
  }

  std::map<std::string, std::string> keys;
};

class GroupProgram final : public Program {
 public:
  static StatusOr<std::unique_ptr<Program>> Open(Env* env) {
    const RaftGroupOptions options = {
        .name = "a",
        .peers = {{"a", "localhost:7001"}},
        .election_timeout = std::chrono::milliseconds(50),
        .request_timeout = std::chrono::minutes(10),
        .snapshot_bytes = 150 << 10,
        .env = env};
    auto program = std::make_unique<GroupProgram>();
    const raft::GroupMember::World world = {
        .loop = program->loop_.get(),
        .log = program->log_.get(),
        .apply = program->apply_.get(),
        .saver = program->saver_.get(),
        .background = program->background_.get(),
        .transport = &program->transport_,
        .random_seed = Random::SeedFromSystem()};
    ASSIGN_OR_RETURN(program->member_,
                     raft::GroupMember::Open(kDirectory, options,
                                             &program->machine_, world));
    program->member_->Start();
    return program;
  }

  Status Write(Workload* workload) override {
    const auto [key, value] = workload->NextWrite();
    workload->Attempt(key, value);
    RETURN_IF_ERROR(Await([&](const auto& done) {
      return member_->Propose(
          value ? key + "=" + *value : key,
          [done](const auto& result) { done(result.status()); },
          /*counted=*/false);
    }));
    workload->Acknowledge();
    return Status::Ok();
  }

  std::vector<Reading> Read(const Workload& workload) override {
    const Status current = Await([&](const auto& done) {
      return member_->ReadBarrier(done, /*counted=*/false);
    });
    if (!current.ok()) return ReadingsOfScan(workload, current);
    return ReadingsOfScan(workload, machine_.keys);
  }

  Status Close() override {
    member_->Stop();
    return Status::Ok();
  }

 private:
  // The loops that run the member's tasks end before it, and the log's after.
  NoPeers transport_;
  KeyMachine machine_;
  const std::unique_ptr<Loop> background_ = NewThreadedLoop("background");
  std::unique_ptr<raft::GroupMember> member_;
  const std::unique_ptr<Loop> loop_ = NewThreadedLoop("node");
  const std::unique_ptr<Loop> log_ = NewThreadedLoop("log");
  const std::unique_ptr<Loop> apply_ = NewThreadedLoop("apply");
  const std::unique_ptr<Loop> saver_ = NewThreadedLoop("saver");
};

}  // namespace

DirectoryKind ServerKind() {
  return {.name = "server",
          .log = "data/member/wal",
          .open = ServerProgram::Open,
          .open_read_only = EmbeddedKinds().front().open_read_only};
}

DirectoryKind GroupKind() {
  return {.name = "group", .log = "data/wal", .open = GroupProgram::Open};
}

}  // namespace strata::faults
