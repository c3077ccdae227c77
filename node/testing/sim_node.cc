#include "node/testing/sim_node.h"

#include <utility>

#include "base/check.h"
#include "engine/key_value.h"
#include "node/auth/password.h"
#include "node/testing/requests.h"

namespace strata::node {
namespace {

constexpr auto kPatience = std::chrono::seconds(10);  // simulated

}  // namespace

SimNode::SimNode(Env* env) : env_(env) {
  options_.data_dir = "data";
  options_.initial_advertise_peer_urls = {"http://localhost:2380"};
  options_.advertise_client_urls = {"http://localhost:2379"};
  options_.btree.initial_mmap_bytes = 1 << 20;
  options_.wal_segment_bytes = 64 << 10;
  options_.auth.bcrypt_cost = kMinBcryptCost;
}

SimNode::~SimNode() { Kill(); }

Status SimNode::Open() {
  Kill();
  fatal_ = Status::Ok();
  loop_ = world_.NewLoop("node");
  log_ = world_.NewLoop("log");
  flusher_ = world_.NewLoop("flusher");
  background_ = world_.NewLoop("background");
  const NodeDeps world{
      .env = env_,
      .loop = loop_.get(),
      .flusher = flusher_.get(),
      .background = background_.get(),
      .transport = transport_,
      .log = log_.get(),
      .logger = Logger::Null(),
      .on_fatal = [this](const Status& status) { fatal_ = status; },
      .source = source_};
  ASSIGN_OR_RETURN(node_, Node::Open(options_, world));
  return Status::Ok();
}

void SimNode::Kill() {
  for (auto* loop : {&loop_, &log_, &flusher_, &background_}) {
    if (*loop != nullptr) (*loop)->Halt();
  }
  node_.reset();
  background_.reset();
  flusher_.reset();
  log_.reset();
  loop_.reset();
}

StatusOr<ApplyResult> ProposeAndWait(SimWorld* world, Node* node,
                                     etcdserverpb::InternalRaftRequest request,
                                     Duration patience) {
  // Shared, because the response may arrive after the wait has timed out.
  struct Call {
    etcdserverpb::InternalRaftRequest request;
    std::optional<StatusOr<ApplyResult>> answer;
  };
  auto call = std::make_shared<Call>();
  call->request = std::move(request);
  node->Propose(&call->request, [call](StatusOr<ApplyResult> answer) {
    call->answer = std::move(answer);
  });
  world->RunUntil([&] { return call->answer.has_value(); }, patience);
  if (!call->answer) return UnavailableError("no answer");
  return std::move(*call->answer);
}

StatusOr<ApplyResult> SimNode::Propose(
    etcdserverpb::InternalRaftRequest request) {
  return ProposeAndWait(&world_, node_.get(), std::move(request), kPatience);
}

StatusOr<Revision> SimNode::Put(std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const ApplyResult result,
                   Propose(requests::Put(key, value)));
  return std::get<PutResult>(result).revision;
}

std::optional<std::string> ReadValue(Node* node, std::string_view key,
                                     Revision revision) {
  RangeRequest request;
  request.range.key = key;
  request.revision = revision;
  auto result = node->store()->Range(request);
  CHECK_OK(result);
  if (result->kvs.empty()) return std::nullopt;
  auto kv = engine::DecodeKeyValue(result->kvs.front());
  CHECK_OK(kv);
  return std::string(kv->value);
}

}  // namespace strata::node
