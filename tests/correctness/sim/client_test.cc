#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/wire.h"
#include "engine/key_value.h"
#include "library/client/watcher.h"
#include "rpc/channel/balancer.h"
#include "rpc/channel/codec.h"
#include "rpc/channel/renewals.h"
#include "rpc/channel/watches.h"
#include "tests/correctness/history/history.h"
#include "tests/correctness/sim/client_network.h"
#include "tests/correctness/sim/nemesis.h"

// Tests the client's routing and retries against the real services, while
// members are killed, lose power, pause and are partitioned, and connections
// break. Acknowledged writes are applied once, watches neither miss nor repeat
// events, and a lease that is kept alive survives.
namespace strata::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kActors = 5;
constexpr uint64_t kKeys = 5;
constexpr int64_t kLeaseSeconds = 30;

ClientOptions OptionsFor(const Cluster& cluster, size_t members) {
  ClientOptions options;
  options.endpoints.clear();
  for (size_t i = 0; i < members; ++i) {
    options.endpoints.push_back(
        "http://" + const_cast<Cluster&>(cluster).member(i).options().name +
        ":1");
  }
  return options;
}

// One program with a client of its own.
class Program {
 public:
  Program(Cluster* cluster, ClientNetwork* network, const std::string& name,
          uint64_t seed, size_t members, std::ostream* history)
      : loop_(cluster->world().NewLoop(name)),
        connector_(network->NewConnector(loop_.get())),
        balancer_(*client::Balancer::New(OptionsFor(*cluster, members),
                                         loop_.get(), connector_.get(), seed)),
        name_(name),
        random_(seed),
        history_(history) {}
  // The loop is destroyed last, and must not run what uses the other members.
  ~Program() { loop_->Halt(); }

  // Calls, one after the other.
  void Act() {
    if (stopped_) return;
    const std::string key = "k" + std::to_string(random_.Below(kKeys));
    const uint64_t draw = random_.Below(100);
    start_ = loop_->Now().count();
    if (draw < 50) return Put(key);
    if (draw < 75) return Swap(key);
    Get(key);
  }

  void Watch(const std::string& key, const std::string& end) {
    watches_ = std::make_unique<client::Watches>(balancer_.get());
    *history_ << "watch " << name_ << " " << key << " "
              << (end.empty() ? "-" : end) << "\n";
    watcher_ = std::make_shared<client::Watcher>(
        client::WatchSpec{.key = key, .end = end, .start = Revision(2)},
        [this] { loop_->Post([this] { ReadWatch(); }); });
    watcher_->Attach(watches_.get());
  }

  void KeepLease() {
    if (renewals_ == nullptr) {
      renewals_ = std::make_unique<client::Renewals>(balancer_.get());
    }
    std::string request;
    wire::AppendInt(&request, 1, kLeaseSeconds);
    wire::AppendInt(&request, 2, 7);
    balancer_->Call("/etcdserverpb.Lease/LeaseGrant", request,
                    {.needs_leader = true}, [this](const auto&) { Renew(); });
  }

  void Stop() { stopped_ = true; }
  bool idle() const { return idle_; }
  const std::string& wrong() const { return wrong_; }
  uint64_t calls() const { return calls_; }

 private:
  // These settings leave `retry` unset, so rpc/api/method_table.h decides which
  // calls are retried.
  client::CallSettings Terms() const {
    return {.timeout = seconds(5), .needs_leader = true};
  }
  std::string When() const {
    return std::to_string(start_) + " " + std::to_string(loop_->Now().count()) +
           " " + name_ + " any ";
  }
  void Begin(std::string_view method, std::string request,
             const std::string& what,
             std::function<void(std::string)> answered) {
    idle_ = false;
    balancer_->Call(
        method, std::move(request), Terms(),
        [this, what,
         answered = std::move(answered)](StatusOr<std::string> answer) {
          ++calls_;
          if (answer.ok()) {
            answered(std::move(*answer));
          } else {
            *history_ << "lost " << When()
                      << static_cast<int>(answer.status().code()) << " " << what
                      << "\n";
          }
          idle_ = true;
          loop_->After(milliseconds(random_.Below(20)), [this] { Act(); });
        });
  }
  void Write(const std::string& kind, Revision revision,
             const std::string& rest) {
    *history_ << kind << " " << When() << revision << " " << rest << "\n";
  }
  std::string NewValue() { return name_ + "-" + std::to_string(++values_); }

  void Put(const std::string& key) {
    const std::string value = NewValue();
    Begin("/etcdserverpb.KV/Put",
          client::Encode(PutRequest{.key = key, .value = value}),
          "put " + key + " " + value, [=, this](std::string answer) {
            Write("put", client::DecodePut(std::move(answer))->revision,
                  key + " " + value);
          });
  }

  void Swap(const std::string& key) {
    const std::string value = NewValue();
    const Revision expected = last_[key];
    TxnRequest txn;
    txn.compare.push_back({.range = {.key = key, .end = {}},
                           .target = CompareTarget::kMod,
                           .number = expected.value()});
    txn.success.emplace_back(PutRequest{.key = key, .value = value});
    txn.failure.emplace_back(RangeRequest{.range = {.key = key, .end = {}}});
    Begin("/etcdserverpb.KV/Txn", client::Encode(txn, false),
          "cas " + key + " " + value, [=, this](std::string answer) {
            const TxnResult done = *client::DecodeTxn(std::move(answer));
            bool found = false;
            if (done.succeeded) {
              last_[key] = done.revision;
            } else {
              const auto& range = std::get<RangeResult>(done.responses.at(0));
              found = !range.kvs.empty();
              last_[key] =
                  found ? engine::DecodeKeyValue(range.kvs[0])->mod_revision
                        : Revision();
            }
            Write("cas", done.revision,
                  key + " " + std::to_string(expected.value()) + " " + value +
                      (done.succeeded ? " 1" : " 0") + (found ? " 1" : " 0"));
          });
  }

  void Get(const std::string& key) {
    const RangeRequest request{.range = {.key = key, .end = {}}};
    Begin("/etcdserverpb.KV/Range", client::Encode(request, false),
          "get " + key + " -", [=, this](std::string answer) {
            const RangeResult result = *client::DecodeRange(std::move(answer));
            std::string read = key + " - l";
            for (const std::string_view encoded : result.kvs) {
              const KeyValue kv = *engine::DecodeKeyValue(encoded);
              read += " " + std::string(kv.key) + " " + std::string(kv.value) +
                      " " + std::to_string(kv.mod_revision.value());
            }
            Write("get", result.revision, read);
          });
  }

  void ReadWatch() {
    for (;;) {
      const auto next = watcher_->Next(Duration::zero());
      if (!next.ok()) {
        wrong_ = name_ + ": " + next.status().ToString();
        return;
      }
      if (watcher_->TakeWakeUp()) watcher_->Attach(watches_.get());
      if (!next->has_value()) return;
      if ((*next)->events.empty()) {
        *history_ << "begin " << name_ << " 2\n";
        continue;
      }
      *history_ << "events " << name_;
      for (const auto& event : (*next)->events) {
        const KeyValue kv = *engine::DecodeKeyValue(event.kv);
        *history_ << (event.is_delete ? " del " : " put ") << kv.mod_revision
                  << " " << kv.key << " "
                  << (event.is_delete ? "-" : std::string(kv.value));
      }
      *history_ << "\n";
    }
  }

  void Renew() {
    const Time asked = loop_->Now();
    renewals_->Renew(LeaseId(7), seconds(5), [=, this](const auto& response) {
      const StatusOr<int64_t> renewed = client::RenewedTtl(response);
      if (renewed.ok()) renewed_ = asked;
      const bool gone = renewed.status().code() == Code::kNotFound;
      // Whether it was granted is unknown until it has been renewed.
      if (gone && renewed_ == Time()) return KeepLease();
      // A clock that is 5 % fast expires it that much earlier.
      if (gone && wrong_.empty() &&
          loop_->Now() - renewed_ < seconds(kLeaseSeconds) * 9 / 10) {
        wrong_ = "a lease ended " +
                 std::to_string((loop_->Now() - renewed_) / seconds(1)) +
                 " s after it was renewed";
      }
      if (gone) return;
      loop_->After(seconds(kLeaseSeconds) / 3, [this] { Renew(); });
    });
  }

  const std::unique_ptr<SimLoop> loop_;
  const std::unique_ptr<client::Connector> connector_;
  const std::unique_ptr<client::Balancer> balancer_;
  std::unique_ptr<client::Watches> watches_;
  std::unique_ptr<client::Renewals> renewals_;
  std::shared_ptr<client::Watcher> watcher_;
  const std::string name_;
  Random random_;
  std::ostream* const history_;
  int64_t start_ = 0;
  uint64_t values_ = 0;
  uint64_t calls_ = 0;
  std::map<std::string, Revision> last_;
  Time renewed_{};  // 0: never
  bool stopped_ = false;
  bool idle_ = true;
  std::string wrong_;
};

// Records all of a member's changes, by watching from the start.
void Show(Cluster* cluster, Member* member, std::ostream* history) {
  const auto stream = member->node()->watch_hub()->NewStream([] {});
  stream->Watch({.range = {.key = std::string_view("\0", 1),
                           .end = std::string_view("\0", 1)},
                 .start = Revision(2)});
  const Revision last = member->node()->store()->revision();
  for (Revision shown(1); shown < last;) {
    const auto response = stream->Next();
    if (!response.has_value()) {
      cluster->RunFor(milliseconds(10));
      continue;
    }
    ASSERT_FALSE(response->canceled) << response->cancel_reason;
    for (const auto& event : response->events) {
      shown = event->revision();
      *history << "shown " << member->options().name << " " << shown
               << (event->is_delete() ? " del " : " put ") << ToHex(event->kv())
               << "\n";
    }
  }
}

struct Outcome {
  std::string violation;
  uint64_t calls = 0;
  uint64_t broken = 0;
};

Outcome RunSeed(uint64_t seed) {
  constexpr size_t kMembers = 3;
  Random seeds(seed);
  Cluster cluster({.members = kMembers, .seed = seed});
  ClientNetwork network(&cluster, seeds.Next());
  network.SetBreaks(50);
  Nemesis nemesis(&cluster, seeds.Next(),
                  [&](Member* member) { network.GoesDown(member); });
  EXPECT_EQ(cluster.StartAll(), Status::Ok());
  std::stringstream history;
  std::vector<std::unique_ptr<Program>> programs;
  const auto add = [&](const std::string& name) {
    programs.push_back(std::make_unique<Program>(
        &cluster, &network, name, seeds.Next(), kMembers, &history));
    return programs.back().get();
  };
  for (int i = 0; i < kActors; ++i) add("c" + std::to_string(i))->Act();
  add("w0")->Watch("k", "l");
  add("w1")->Watch("k1", "");
  add("keeper")->KeepLease();
  nemesis.SpareOpenDatabases();
  nemesis.Start();

  Outcome run;
  const auto run_for = [&](Duration duration) {
    const Time end = cluster.world().Now() + duration;
    while (cluster.world().Now() < end && run.violation.empty()) {
      cluster.RunFor(milliseconds(50));
      run.violation = nemesis.Attend();
    }
  };
  run_for(seconds(40));
  nemesis.Recover();
  run_for(seconds(5));
  // Restart the members that a disk fault has stopped.
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.member(i).up()) cluster.member(i).Start().IgnoreError();
  }
  run_for(seconds(15));
  for (const auto& program : programs) program->Stop();
  run_for(seconds(15));
  Member* const leader = cluster.WaitForLeader();
  if (leader == nullptr) run.violation = "nobody leads";
  for (const auto& program : programs) {
    if (!program->idle()) run.violation = "a call has no end";
    if (!program->wrong().empty()) run.violation = program->wrong();
    run.calls += program->calls();
  }
  if (run.violation.empty()) {
    Show(&cluster, leader, &history);
    const auto read = testing::History::Read(&history);
    run.violation = read.ok() ? read->Check() : read.status().ToString();
  }
  run.broken = network.broken();
  programs.clear();
  for (size_t i = 0; i < cluster.size(); ++i) {
    network.GoesDown(&cluster.member(i));
    cluster.member(i).Kill();
  }
  return run;
}

uint64_t Number(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);
  return text == nullptr ? otherwise : std::stoull(text);
}

TEST(ClientSimTest, OnceAndInOrder) {
  const uint64_t first = Number("SEED", 1);
  const uint64_t seeds = Number("SEEDS", 20);
  uint64_t calls = 0;
  uint64_t broken = 0;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    const Outcome run = RunSeed(seed);
    EXPECT_EQ(run.violation, "") << "SEED=" << seed << " SEEDS=1";
    calls += run.calls;
    broken += run.broken;
  }
  std::cout << calls << " calls, " << broken << " connections broke\n";
  EXPECT_GT(calls, seeds * 500);
  EXPECT_GT(broken, seeds * 10);
}

}  // namespace
}  // namespace strata::sim
