#include "tests/correctness/sim/site.h"

#include <algorithm>
#include <chrono>
#include <memory>

#include "base/bytes.h"
#include "engine/key_value.h"

namespace strata::sim {
namespace {

ClusterOptions SiteOptions(const SimulationOptions& options, Random* random) {
  ClusterOptions made{.members = 2 * options.members, .seed = options.seed};
  made.node.snapshot_count = random->Between(20, 300);
  made.node.snapshot_catch_up_entries = random->Between(1, 50);
  made.node.batch_interval =
      std::chrono::milliseconds(random->Between(100, 2000));
  made.node.pre_vote = !random->OneIn(4);
  made.node.auto_rejoin = options.auto_rejoin;
  return made;
}

}  // namespace

Site::Site(const SimulationOptions& options)
    : random_(options.seed),
      cluster_(SiteOptions(options, &random_)),
      network_(&cluster_.world(), random_.Next(),
               [this](auto* from, auto* to, const auto& message) {
                 Heard(from, to, message);
               }) {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    cluster_.member(i).UseUrls(&network_);
    (i < options.members ? production_ : staging_)
        .push_back(&cluster_.member(i));
  }
  Configure(production_);
}

Site::~Site() {
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.member(i).Kill();
}

void Site::Configure(const Hosts& hosts) {
  std::string list;
  for (Member* const host : hosts) {
    list +=
        (list.empty() ? "" : ",") + host->options().name + "=" + host->url();
  }
  for (Member* const host : hosts) {
    host->options().initial_cluster = list;
    host->options().join.reset();
  }
}

Member* Site::Leader() const {
  for (Member* const host : production_) {
    if (!host->up() || host == lent_) continue;
    const node::Node* const node = host->node();
    const node::History history = node->history();
    if (node->replication().leader == node->member_id() &&
        history.term == node->replication().term)
      return host;
  }
  return nullptr;
}

void Site::Heard(node::Node* from, node::Node* to,
                 const raft::Message& message) {
  ++outcome_.messages;
  if (message.type == raft::MessageType::kSnapshot) ++outcome_.snapshots;
  // These show that the sender has accepted a message of its leader.
  const bool follows = message.type == raft::MessageType::kHeartbeatResponse ||
                       (message.type == raft::MessageType::kAppendResponse &&
                        !message.reject && message.index != LogIndex());
  if (!follows) return;
  const Revision common =
      std::min(from->store()->revision(), to->store()->revision());
  if (from->store()->HashKv(common).value().hash !=
      to->store()->HashKv(common).value().hash) {
    Violated(HexId(message.from.value()) + " follows " +
             HexId(message.to.value()) + ", but they differ at revision " +
             std::to_string(common.value()));
  }
}

void Site::Write(Member* host) {
  const bool staging = host == lent_ || std::ranges::count(staging_, host) > 0;
  const std::string key = (staging ? "staging/" : "production/") +
                          std::to_string(++outcome_.operations);
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  request->mutable_put()->set_key(key);
  host->node()->Propose(
      request.get(), [this, request, staging](const auto& result) {
        ++(result.ok() ? outcome_.revisions : outcome_.failed);
        if (result.ok() && !staging && promising_)
          promised_.insert(request->put().key());
      });
}

void Site::Step() {
  Member* const target = &cluster_.member(random_.Below(cluster_.size()));
  if (writing_ && target->up()) Write(target);
  cluster_.RunFor(std::chrono::milliseconds(random_.Between(1, 200)));
  for (size_t i = 0; i < cluster_.size(); ++i) {
    Member& host = cluster_.member(i);
    if (!host.up()) continue;
    if (!host->alarms().empty())
      Violated(host.options().name + " has an alarm");
    if (host.fatal().ok()) continue;
    Note(host.options().name + " stops: " + host.fatal().ToString());
    host.Kill();
  }
}

bool Site::RunUntil(const std::function<bool()>& done, Duration patience) {
  const Time end = cluster_.world().Now() + patience;
  while (ok() && !done() && cluster_.world().Now() < end) Step();
  return ok() && done();
}

void Site::RunFor(Duration duration) {
  RunUntil([] { return false; }, duration);
}

bool Site::IsWhole() const {
  Member* const host = Leader();
  if (host == nullptr) return false;
  const node::Node* const leader = host->node();
  return leader->Applied().conf_state.voters.size() == production_.size() &&
         std::ranges::all_of(production_, [&](Member* other) {
           return other->up() &&
                  other->node()->history().checksum ==
                      leader->history().checksum &&
                  other->node()->replication().leader == leader->member_id() &&
                  other->node()->Applied().index ==
                      leader->replication().last_index;
         });
}

bool Site::IsSettled() const {
  std::set<uint64_t> checksums;
  for (Member* const host : production_) {
    if (host == lent_) continue;
    if (!host->up()) return false;
    const node::Node* const node = host->node();
    const node::ReplicatorStatus status = node->replication();
    if (status.leader == MemberId() || node->history().term != status.term ||
        node->Applied().index != status.last_index)
      return false;
    checksums.insert(node->history().checksum);
  }
  return checksums.size() == 1;
}

Site::Keys Site::KeysOf(Member* member) {
  const std::string_view all("\0", 1);
  const RangeResult found =
      member->node()->store()->Range({.range = {all, all}}).value();
  Keys keys;
  for (const std::string_view kv : found.kvs)
    keys.emplace(engine::DecodeKeyValue(kv).value().key);
  return keys;
}

void Site::MayLose(const Keys& kept) {
  promised_ = kept;
  promising_ = false;
}

void Site::CheckWrites() {
  for (Member* const host : production_) {
    if (host == lent_) continue;
    const Keys keys = KeysOf(host);
    for (const std::string& key : promised_) {
      if (!keys.contains(key))
        return Violated(host->options().name +
                        " has lost the acknowledged write " + key);
    }
    if (keys.lower_bound("staging/") != keys.end())
      Violated("a write to staging is in production");
  }
}

void Site::Note(const std::string& line) {
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      cluster_.world().Now());
  if (ok())
    outcome_.story += std::to_string(now.count()) + " ms: " + line + "\n";
}

void Site::Violated(const std::string& what) {
  if (!ok()) return;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    Member& host = cluster_.member(i);
    if (!host.running()) continue;
    const auto events = host.progress().Events();
    Note(host.options().name +
         (host.up()
              ? " is " + HexId(host->member_id().value()) + ", follows " +
                    HexId(host->replication().leader.value()) + ", and has " +
                    node::DescribeHistory(host->history())
              : " waits: " + (events.empty() ? "" : events.back().detail)));
  }
  outcome_.violation = what;
}

Outcome Site::Finish() {
  outcome_.simulated = cluster_.world().Now();
  if (ok()) outcome_.story.clear();
  return outcome_;
}

}  // namespace strata::sim
