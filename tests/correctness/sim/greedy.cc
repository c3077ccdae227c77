#include "tests/correctness/sim/greedy.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/check.h"
#include "node/limits/load/budget.h"
#include "node/limits/load/read_pool.h"
#include "rpc/api/kv_service.h"

namespace strata::sim {
namespace {

constexpr uint64_t kGreedyBudgetBytes = 160 << 10;
constexpr uint64_t kGreedyKeys = 24;
constexpr uint64_t kGreedyConnections = 3;
constexpr char kGreedyBegin[] = "g";
constexpr char kGreedyEnd[] = "h";

std::string GreedyKey(uint64_t number) {
  return kGreedyBegin + std::to_string(number);
}

std::string BeginningOf(const std::string& value) {
  return value.substr(0, value.find('.'));
}

template <typename Request>
Request* OfGreedyKeys(Request* request) {
  request->set_key(kGreedyBegin);
  request->set_range_end(kGreedyEnd);
  return request;
}

std::vector<Truth::ReadKey> KeysOf(
    const google::protobuf::RepeatedPtrField<mvccpb::KeyValue>& kvs) {
  std::vector<Truth::ReadKey> keys;
  for (const mvccpb::KeyValue& kv : kvs) {
    keys.push_back(
        {.key = kv.key(), .value = kv.value(), .revision = kv.mod_revision()});
  }
  return keys;
}

}  // namespace

// A member's client-facing state, from one start until it stops.
struct GreedyClients::Served {
  Served(node::Node* node, Loop* worker)
      : pool(std::make_shared<node::ReadPool>(std::vector<Loop*>{worker})),
        service(node, pool, rpc::KvOptions()) {
    for (uint64_t i = 0; i < kGreedyConnections; ++i) {
      connections.push_back(std::make_shared<node::ConnectionBudget>(budget));
    }
  }

  const std::shared_ptr<node::Budget> budget =
      std::make_shared<node::Budget>(kGreedyBudgetBytes);
  std::vector<std::shared_ptr<node::ConnectionBudget>> connections;
  const std::shared_ptr<node::ReadPool> pool;
  rpc::KvService service;
  uint64_t calls = 0;         // in flight, or with an unread response
  uint64_t unread_bytes = 0;  // of responses that must have been charged
  bool gone = false;
};

struct GreedyClients::Call {
  Call(Member* to, std::shared_ptr<Served> at,
       std::shared_ptr<node::ConnectionBudget> account)
      : member(to), served(std::move(at)), budget(std::move(account)) {}

  Member* const member;
  const std::shared_ptr<Served> served;
  node::CallBudget budget;
  google::protobuf::Arena arena;
  etcdserverpb::TxnRequest* const txn =
      etcdserverpb::TxnRequest::default_instance().New(&arena);
  std::vector<std::string> values;  // that it puts
  bool polite = false;
};

GreedyClients::GreedyClients(Cluster* cluster, Truth* truth, uint64_t seed)
    : cluster_(cluster),
      truth_(truth),
      random_(seed),
      loop_(cluster->world().NewLoop("greedy")) {}

GreedyClients::~GreedyClients() {
  for (const auto& [id, served] : served_) {
    served->gone = true;
    served->pool->Stop();
  }
  loop_->Halt();
}

void GreedyClients::Start(const bool* stopped) {
  stopped_ = stopped;
  Schedule();
}

void GreedyClients::GoesDown(Member* member) {
  const auto found = served_.find(member->id());
  if (found == served_.end()) return;
  found->second->gone = true;
  found->second->pool->Stop();
  served_.erase(found);
}

bool GreedyClients::idle() const {
  return std::ranges::all_of(
      served_, [](const auto& entry) { return entry.second->calls == 0; });
}

// Calls come in bursts, so that they compete for the budget, and the data
// changes between the admission of a write and its apply.
void GreedyClients::Schedule() {
  loop_->After(std::chrono::milliseconds(random_.Between(1, 1500)), [this] {
    Schedule();
    Member* const member = &cluster_->member(random_.Below(cluster_->size()));
    if (*stopped_ || !member->up() || member->powered_off() ||
        member->paused()) {
      return;
    }
    for (uint64_t calls = random_.Between(1, 6); calls > 0; --calls) {
      BeginOne(member);
    }
  });
}

void GreedyClients::BeginOne(Member* member) {
  std::shared_ptr<Served>& served = served_[member->id()];
  if (served == nullptr) {
    served = std::make_shared<Served>(member->node(), loop_.get());
  }
  const uint64_t kind = random_.Below(10);
  const bool polite = kind == 0;
  const auto call = std::make_shared<Call>(
      member, served,
      polite ? std::make_shared<node::ConnectionBudget>(served->budget)
             : served->connections[random_.Below(kGreedyConnections)]);
  call->polite = polite;
  Fill(call.get(), kind);
  ++served->calls;
  served->service.Txn({.budget = &call->budget}, call->txn,
                      [this, call](const StatusOr<std::string>& answer) {
                        if (!call->served->gone) Answered(call, answer);
                      });
  if (!polite && random_.OneIn(8)) call->budget.Cancel();
}

void GreedyClients::Fill(Call* call, uint64_t kind) {
  etcdserverpb::TxnRequest* const txn = call->txn;
  const auto add_ranges = [&](uint64_t ranges) {
    for (uint64_t i = 0; i < ranges; ++i) {
      OfGreedyKeys(txn->add_success()->mutable_request_range());
    }
  };
  if (call->polite) {
    txn->add_success()->mutable_request_range()->set_key(GreedyKey(0));
  } else if (kind < 3) {
    add_ranges(random_.Between(1, 12));
  } else if (kind < 6) {
    for (int puts = 0; puts < 4; ++puts) AddPut(call);
  } else if (kind < 9) {
    add_ranges(random_.Below(6));
    AddPut(call);
    add_ranges(random_.OneIn(4) ? 100 : random_.Below(6));
  } else {
    OfGreedyKeys(txn->add_success()->mutable_request_delete_range())
        ->set_prev_kv(true);
  }
}

void GreedyClients::AddPut(Call* call) {
  ++values_;
  call->values.push_back("greedy" + std::to_string(values_));
  auto* const put = call->txn->add_success()->mutable_request_put();
  put->set_key(GreedyKey(values_ % kGreedyKeys));
  put->set_value(call->values.back() +
                 std::string(random_.Between(1, 2000), '.'));
}

// As a transport does, keeps the response charged until the client has read it.
void GreedyClients::Answered(const std::shared_ptr<Call>& call,
                             const StatusOr<std::string>& answer) {
  uint64_t bytes = 0;
  if (answer.ok()) {
    if (answer->size() > node::CallBudget::kFreeBytes) bytes = answer->size();
    CheckResponse(*call, *answer);
  } else {
    Refused(*call, answer.status());
  }
  Served& served = *call->served;
  served.unread_bytes += bytes;
  if (served.budget->used() < served.unread_bytes) {
    truth_->Violated("a response of " + std::to_string(bytes) +
                     " bytes was built before it was charged");
  }
  call->budget.Settle(bytes);
  const uint64_t reading_ms = random_.OneIn(4) ? random_.Below(2000) : 0;
  loop_->After(std::chrono::milliseconds(reading_ms), [call, bytes] {
    call->budget.Settle(0);
    call->served->unread_bytes -= bytes;
    --call->served->calls;
  });
}

void GreedyClients::Refused(const Call& call, const Status& status) {
  if (status.code() == Code::kOutOfRange ||
      (call.polite && status == node::OutOfMemoryError()) ||
      (status.code() == Code::kDataLoss && !call.member->IsOfRot(status))) {
    truth_->Violated("a greedy client's call failed: " + status.ToString());
  }
  if (status.code() != Code::kResourceExhausted) return;
  refused_values_.insert(call.values.begin(), call.values.end());
}

void GreedyClients::CheckResponse(const Call& call, const std::string& bytes) {
  etcdserverpb::TxnResponse response;
  CHECK(response.ParseFromString(bytes));
  truth_->Look(call.member);
  if (call.polite) return;
  for (const etcdserverpb::ResponseOp& op : response.responses()) {
    if (op.has_response_range()) {
      const auto& range = op.response_range();
      truth_->CheckRead({.what = "a greedy range"}, kGreedyBegin, kGreedyEnd,
                        KeysOf(range.kvs()), range.header().revision());
    } else if (const auto& erased = op.response_delete_range();
               erased.deleted() > 0) {
      truth_->CheckRead({.what = "a greedy delete's previous keys"},
                        kGreedyBegin, kGreedyEnd, KeysOf(erased.prev_kvs()),
                        erased.header().revision() - 1);
    }
  }
}

void GreedyClients::CheckEnd() {
  for (const auto& [id, served] : served_) {
    if (served->budget->used() == 0) continue;
    truth_->Violated(std::to_string(served->budget->used()) +
                     " bytes of the memory budget were never returned");
  }
  for (uint64_t number = 0; number < kGreedyKeys; ++number) {
    const std::string key = GreedyKey(number);
    // From version to version, and one revision at a time while it is deleted.
    for (int64_t revision = truth_->known(); revision > 1; --revision) {
      const Truth::Version* const version = truth_->At(key, revision);
      if (version == nullptr) continue;
      revision = version->revision;
      if (!refused_values_.contains(BeginningOf(version->value))) continue;
      return truth_->Violated("a write that was refused is applied at " +
                              std::to_string(revision));
    }
  }
}

}  // namespace strata::sim
