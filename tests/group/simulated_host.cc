#include "tests/group/simulated_host.h"

#include "base/check.h"

namespace strata::sim {
namespace {

// A transport on the simulator's network. It performs the members' handshake
// for each message, as the real transport in rpc/peer/ does.
class GreetingTransport final : public raft::Transport {
 public:
  GreetingTransport(const GroupHost::World& world, MemberId self, Loop* loop)
      : world_(world),
        self_(self),
        loop_(loop),
        base_(world.network->NewTransport(self)) {}

  void SetHandshake(raft::Handshake* handshake) override {
    world_.handshakes->erase(self_);
    if (handshake != nullptr) (*world_.handshakes)[self_] = handshake;
  }
  void Start(raft::Receiver* receiver) override {
    base_->Start(receiver);
    Dial();
  }
  void Stop() override { base_->Stop(); }
  void Send(std::vector<raft::Message> messages) override {
    std::erase_if(messages, [this](const auto& one) { return !Greet(one.to); });
    base_->Send(std::move(messages));
  }
  void SendSnapshot(raft::OutgoingSnapshot snapshot) override {
    if (!Greet(snapshot.message.to)) return snapshot.done(false);
    base_->SendSnapshot(std::move(snapshot));
  }
  void SetPeer(MemberId member, std::vector<std::string> urls) override {
    peers_.insert(member);
    base_->SetPeer(member, std::move(urls));
  }
  void RemovePeer(MemberId member) override {
    peers_.erase(member);
    base_->RemovePeer(member);
  }
  bool Active(MemberId member) const override { return base_->Active(member); }

 private:
  void Dial() {
    for (const MemberId peer : peers_) Greet(peer);
    loop_->After(std::chrono::milliseconds(100), [this] { Dial(); });
  }
  // Returns false if the peer refuses the call.
  bool Greet(MemberId to) {
    if (!world_.network->Reaches(self_, to)) return true;
    raft::Handshake* const own = world_.handshakes->at(self_);
    raft::Handshake* const other = world_.handshakes->at(to);
    const bool is_admitted = other->Called(self_, own->Greet(to)).ok();
    if (world_.network->Reaches(to, self_))
      own->Dialed(to, other->Greet(self_)).IgnoreError();
    return is_admitted;
  }

  const GroupHost::World world_;
  const MemberId self_;
  Loop* const loop_;
  const std::unique_ptr<raft::Transport> base_;
  std::set<MemberId> peers_;
};

}  // namespace

void GroupTruth::Observe(size_t position, uint64_t command) {
  const std::string name = "command " + std::to_string(command);
  if (position < order.size()) {
    if (order[position] != command) Violate(name + " is applied out of order");
    return;
  }
  order.push_back(command);
  if (!applied.insert(command).second) Violate(name + " is applied twice");
  if (refused.contains(command)) Violate(name + " is applied after a refusal");
}

std::string Ledger::Apply(uint64_t index, std::string_view command) {
  if (index != size() + 1) truth_->Violate("the index does not rise by 1");
  commands_.push_back(std::stoull(std::string(command)));
  truth_->Observe(size() - 1, commands_.back());
  return std::to_string(size() - 1);
}

StateMachine::Saver Ledger::Snapshot() {
  return [commands = commands_](std::ostream& out) {
    for (const uint64_t command : commands) out << ' ' << command;
    return Status::Ok();
  };
}

Status Ledger::Restore(std::istream& in) {
  ++truth_->restores;
  commands_.clear();

  for (uint64_t command = 0; in >> command; commands_.push_back(command))
    truth_->Observe(size(), command);
  return Status::Ok();
}

GroupHost::GroupHost(const World& world, RaftGroupOptions options,
                     bool has_own_files)
    : world_(world),
      options_(std::move(options)),
      has_own_files_(has_own_files),
      ledger_(world.truth) {
  options_.env = &disk_;
}

Status GroupHost::Start(uint64_t seed) {
  for (const char* const name : {"node", "log", "apply", "saver"})
    loops_.push_back(std::make_unique<MemberLoop>(world_.world, name, &clock_));
  transport_ =
      std::make_unique<GreetingTransport>(world_, id(), loops_[0].get());
  ASSIGN_OR_RETURN(member_,
                   raft::GroupMember::Open("data", options_, &*ledger_,
                                           {.loop = loops_[0].get(),
                                            .log = loops_[1].get(),
                                            .apply = loops_[2].get(),
                                            .saver = loops_[3].get(),
                                            .transport = transport_.get(),
                                            .random_seed = seed}));
  member_->Start();
  return Status::Ok();
}

void GroupHost::Crash(const PowerLoss& loss) {
  for (const auto& loop : loops_) loop->Halt();
  disk_.Crash(loss);
  member_ = nullptr;
  transport_ = nullptr;
  loops_.clear();
  clock_.paused = false;
  unanswered = 0;
  if (!has_own_files_) ledger_.emplace(world_.truth);
}

void GroupHost::LoseDirectory(bool joins) {
  Crash(PowerLoss::Everything());
  CHECK_OK(disk_.RemoveAll("data"));
  CHECK_OK(disk_.SyncDir("/"));
  ledger_.emplace(world_.truth);
  has_lost_directory_ = true;
  options_.join = joins;
}

void GroupHost::SetPaused(bool paused) {
  clock_.paused = paused;
  if (paused) return;
  for (const auto& loop : loops_) loop->Resume(/*timers_first=*/true);
}

void GroupHost::Delay(uint64_t which, Duration delay) {
  if (member_ != nullptr) loops_[1 + which % 3]->SetDelay(delay);
}

void GroupHost::EndDelays() {
  for (const auto& loop : loops_) loop->SetDelay({});
}

}  // namespace strata::sim
