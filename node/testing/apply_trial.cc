#include "node/testing/apply_trial.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "engine/key_value.h"
#include "engine/watch/event.h"
#include "node/state/command.h"
#include "raft/shell/transport.h"
#include "snapshot/snap_file.h"
#include "wal/wal.h"

namespace strata::testing {
namespace {

constexpr char kLog[] = "data/member/wal";
constexpr auto kFlushed = std::chrono::seconds(1);  // simulated

// An entry may be rejected only for using a feature that this version lacks.
bool CanBeApplied(const raft::Entry& entry) {
  node::Command command;
  Status status = node::DecodeCommand(entry, &command);
  if (status.ok()) status = node::CheckCommand(command, entry.index);
  CHECK(status.ok() || status.code() == Code::kUnimplemented) << status;
  return status.ok();
}

// A sole member resets the version at its next start, with an entry that the
// other trial member's log does not have.
bool SetsVersion(const raft::Entry& entry) {
  const auto command = node::DecodeCommand(entry);
  CHECK_OK(command);
  const auto* request =
      std::get_if<etcdserverpb::InternalRaftRequest>(&*command);
  return request != nullptr && (request->has_cluster_version_set() ||
                                request->v2().path() == "/0/version");
}

std::string TableText(const engine::Store& store, engine::Table table) {
  const auto rows = store.List(table);
  CHECK_OK(rows);
  std::string text;
  for (const auto& [key, value] : *rows) {
    text += std::string(engine::TableName(table)) + " " + Printable(key) +
            " = " + Printable(value) + "\n";
  }
  return text;
}

std::string KeysText(const engine::Store& store) {
  const auto all = store.Range({.range = {"", std::string_view("\0", 1)}});
  CHECK_OK(all);
  std::string text;
  for (const std::string_view kv : all->kvs) text += Printable(kv, 80) + "\n";
  return text;
}

std::string MembersText(const snapshot::Membership& membership) {
  std::string text = "version " + membership.cluster_version + "\n";
  for (const auto& [id, member] : membership.members) {
    text += HexId(id.value()) + " " + snapshot::EncodeMemberJson(member) + "\n";
  }
  for (const MemberId id : membership.removed) {
    text += "removed " + HexId(id.value()) + "\n";
  }
  return text;
}

}  // namespace

class TrialMember::SilentTransport final : public raft::Transport {
 public:
  void Start(raft::Receiver*) override {}
  void Stop() override {}
  void Send(std::vector<raft::Message>) override {}
  void SendSnapshot(raft::OutgoingSnapshot) override {}
  void SetPeer(MemberId, std::vector<std::string>) override {}
  void RemovePeer(MemberId) override {}
  bool Active(MemberId) const override { return false; }
};

TrialMember::TrialMember(Level level, bool of_two)
    : transport_(of_two ? std::make_unique<SilentTransport>() : nullptr) {
  node::NodeOptions& options = node_.options();
  options.level = level;
  options.btree.initial_mmap_bytes = 0;
  options.min_lease_ttl_seconds = 1'000'000;  // no lease expires in a trial
  CHECK_OK(node_.Open());
  node_.Kill();
  options.level.reset();  // what is logged may change the cluster's version
  if (!of_two) return;
  node_.set_transport(transport_.get());
  Log({{.type = raft::EntryType::kConfChange,
        .data = raft::EncodeConfChange(
            {.node = kSilentMember,
             .context = snapshot::EncodeMemberJson(
                 {.id = kSilentMember, .peer_urls = {"http://s"}})})}});
}

TrialMember::~TrialMember() { Stop(); }

void TrialMember::Log(const std::vector<raft::Entry>& entries) {
  WalContent content;
  const auto wal =
      Wal::Open(&env_, kLog, {}, LogIndex(),
                {.segment_bytes = node_.options().wal_segment_bytes},
                Logger::Null(), &content);
  CHECK_OK(wal);
  last_ = content.entries.back().index;
  const Term term = content.entries.back().term;
  std::vector<raft::Entry> logged = entries;
  for (raft::Entry& entry : logged) {
    entry.index = ++last_;
    entry.term = term;
  }
  content.hard_state.commit = last_;
  (*wal)->Append(logged, content.hard_state);
  CHECK_OK((*wal)->Sync());
}

void TrialMember::Start() {
  CHECK_OK(node_.Open());
  node_.RunFor(std::chrono::milliseconds(10));
  CHECK_OK(node_.fatal());
  CHECK_GE(node_->store()->applied(), last_);
  Watch();
}

void TrialMember::Ask(const raft::Entry& entry) {
  StatusOr<node::Command> command = node::DecodeCommand(entry);
  CHECK_OK(command);
  auto* const request =
      std::get_if<etcdserverpb::InternalRaftRequest>(&*command);
  if (request == nullptr) return;
  const auto answer = node_.Propose(std::move(*request));
  CHECK(answer.status().message() != "no answer");
  CHECK_OK(node_.fatal());
}

void TrialMember::Watch() {
  watch_ = node_->watch_hub()->NewStream([] {});
  watch_->Watch(
      {.range = {"", std::string_view("\0", 1)},
       .start = std::max(node_->store()->compact_revision() + 1, Revision(1)),
       .prev_kv = true});
}

void TrialMember::Flush() {
  node_.RunFor(kFlushed);
  while (const auto response = watch_->Next()) {
    for (const auto& event : response->events) {
      CHECK_OK(engine::DecodeKeyValue(event->kv()));
      CHECK_LE(event->key().size(), event->kv().size());
    }
  }
  CHECK_OK(node_.fatal());
  CHECK_EQ(node_->store()->flushed(), node_->store()->applied());
}

void TrialMember::Stop() {
  watch_.reset();
  node_.Kill();
}

std::string TrialMember::State() {
  engine::Store& store = *node_->store();
  const auto hash = store.Hash();
  CHECK_OK(hash);
  CHECK_OK(node_->CheckMembers());
  std::string text = "revision " + std::to_string(store.revision().value()) +
                     " compacted " +
                     std::to_string(store.compact_revision().value()) +
                     " hash " + std::to_string(hash->hash) + "\n" +
                     MembersText(node_->membership()) + KeysText(store);
  const node::Downgrade downgrade = node_->downgrade();
  if (downgrade.enabled) text += "downgrade to " + downgrade.target + "\n";
  for (const node::AlarmRecord& alarm : node_->alarms()) {
    text += "alarm " + std::to_string(alarm.type) + " of " +
            HexId(alarm.member.value()) + "\n";
  }
  for (const engine::Table table :
       {engine::Table::kLease, engine::Table::kAlarm, engine::Table::kCluster,
        engine::Table::kMembers, engine::Table::kMembersRemoved}) {
    text += TableText(store, table);
  }
  return text;
}

std::vector<raft::Entry> RandomEntries(const Chance& chance, size_t count) {
  std::vector<raft::Entry> entries;
  for (; count > 0; --count) {
    raft::Entry entry = RandomEntry(chance);
    if (CanBeApplied(entry)) entries.push_back(std::move(entry));
  }
  return entries;
}

void RunApplyTrial(const Chance& chance, size_t entries) {
  constexpr Level kLevels[] = {Level::V3_4(), Level::V3_5(), Level::V3_6()};
  const Level level = kLevels[chance(std::size(kLevels))];
  const bool of_two = chance(2) == 1;
  std::vector<raft::Entry> all = RandomEntries(chance, entries);
  if (!of_two) {
    std::erase_if(all, [](const raft::Entry& entry) {
      return entry.type != raft::EntryType::kNormal || SetsVersion(entry);
    });
  }
  TrialMember at_once(level, of_two);
  if (of_two) {
    at_once.Log(all);
    at_once.Start();
  } else {
    at_once.Start();
    for (const raft::Entry& entry : all) at_once.Ask(entry);
  }
  at_once.Flush();
  at_once.Stop();
  at_once.Start();  // from its backend
  at_once.Flush();

  TrialMember in_pieces(level, of_two);
  const auto middle =
      all.begin() + static_cast<int64_t>(chance(all.size() + 1));
  in_pieces.Log({all.begin(), middle});
  in_pieces.Start();
  if (chance(2) == 1) in_pieces.Flush();
  in_pieces.Stop();
  in_pieces.Log({middle, all.end()});
  in_pieces.Start();  // from its log, and what its backend had
  in_pieces.Flush();
  const std::string expected = at_once.State();
  const std::string state = in_pieces.State();
  CHECK(state == expected) << "\n" << state << "is not\n" << expected;
}

}  // namespace strata::testing
