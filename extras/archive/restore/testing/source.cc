#include "extras/archive/restore/testing/source.h"

#include <future>
#include <optional>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/backends/btree_backend.h"
#include "engine/key_value.h"
#include "node/auth/password.h"
#include "node/auth/simple_tokens.h"
#include "node/state/applier.h"
#include "node/testing/requests.h"

namespace strata::archive {

struct TestSource::Machine {
  FakeEnv env;
  std::unique_ptr<Loop> loop = NewThreadedLoop("source");
  node::Cluster cluster;
  node::Alarms alarms;
  node::Lessor lessor{loop.get(), nullptr, nullptr,
                      limits::kMinLeaseTtlSeconds};
  node::SimpleTokens tokens{Level::V3_5(), Duration(), loop.get(), nullptr};
  node::AuthStore auth{Level::V3_5(), node::kMinBcryptCost, &tokens,
                       Logger::Null()};
  node::NodeCounters counters;
  std::optional<node::Applier> applier;
  std::promise<void> compacted;
};

std::string StateText(const engine::Store& store) {
  const std::string all(1, '\0');
  const auto range = store.Range({.range = {all, all}});
  CHECK_OK(range);
  std::string text;
  for (const std::string_view encoded : range->kvs) {
    const KeyValue kv = engine::DecodeKeyValue(encoded).value();
    text += std::string(kv.key) + "=" + std::string(kv.value) + " mod " +
            std::to_string(kv.mod_revision.value()) + " lease " +
            std::to_string(kv.lease.value()) + "\n";
  }
  for (const engine::Table table :
       {engine::Table::kLease, engine::Table::kAuthUsers,
        engine::Table::kAuthRoles, engine::Table::kAlarm}) {
    for (const auto& [key, value] : store.List(table).value()) {
      text += std::string(TableName(table)) + " " + Printable(key) + " " +
              Printable(value) + "\n";
    }
  }
  return text;
}

TestSource::TestSource(const Archive* archive, Timeline timeline)
    : archive_(archive),
      timeline_(std::move(timeline)),
      machine_(std::make_unique<Machine>()) {
  Machine& m = *machine_;
  store_ = engine::Store::Open(
               engine::OpenBtreeBackend(&m.env, "db", {.initial_mmap_bytes = 0},
                                        Logger::Null())
                   .value(),
               {.flusher = m.loop.get()}, Logger::Null())
               .value();
  CHECK_OK(m.auth.Restore(*store_));
  m.applier.emplace(node::AppliedTo{store_.get(), &m.cluster, &m.alarms,
                                    &m.lessor, &m.auth, &m.counters},
                    [&m](Revision) { m.compacted.set_value(); });
  CHECK_OK(archive_->PutTimeline(timeline_));
  const snapshot::MemberRecord member{.id = MemberId(7),
                                      .peer_urls = {"http://old:2380"}};
  Append(
      raft::EntryType::kConfChange,
      raft::EncodeConfChange(
          {.node = member.id, .context = snapshot::EncodeMemberJson(member)}));
  archived_ = position().index;
}

TestSource::~TestSource() { CHECK_OK(store_->Close()); }

void TestSource::Append(raft::EntryType type, std::string data) {
  const raft::Entry entry{Term(2), LogIndex(log_.size() + 1), type,
                          std::move(data)};
  CHECK_OK(machine_->applier->Replay(entry));
  const auto seconds = static_cast<int64_t>(entry.index.value());
  log_.push_back(
      {entry, store_->revision(), timeline_.created + seconds * kSecond});
  states_[store_->revision()] = StateText(*store_);
}

void TestSource::Propose(const etcdserverpb::InternalRaftRequest& request) {
  etcdserverpb::InternalRaftRequest numbered = request;
  numbered.mutable_header()->set_id(log_.size());
  Append(raft::EntryType::kNormal, numbered.SerializeAsString());
}

void TestSource::Put(const std::string& key, const std::string& value,
                     int64_t lease) {
  Propose(requests::Put(key, value, lease));
}

void TestSource::Grant(int64_t lease, int64_t ttl_seconds) {
  Propose(requests::Grant(lease, ttl_seconds));
}

void TestSource::Revoke(int64_t lease) { Propose(requests::Revoke(lease)); }

void TestSource::Compact(Revision revision) {
  if (revision <= store_->compact_revision()) return;
  machine_->compacted = {};
  const std::future<void> done = machine_->compacted.get_future();
  Propose(requests::Compact(revision.value()));
  done.wait();
  // Set the next promise only after the callback has returned.
  std::promise<void> idle;
  machine_->loop->Post([&idle] { idle.set_value(); });
  idle.get_future().wait();
  const engine::HashKvResult hash = store_->CompactionHashes().back();
  hashes.push_back({hash.hash_revision, hash.compact_revision, hash.hash});
}

void TestSource::Churn(uint64_t seed, int count) {
  Random random(seed);
  for (int i = 0; i < count; ++i) {
    const std::string name = "k" + std::to_string(random.Below(12));
    const auto lease = static_cast<int64_t>(random.Between(1, 3));
    etcdserverpb::InternalRaftRequest request;
    switch (random.Below(16)) {
      case 0:
      case 1:
        Grant(lease, 1 + lease * lease);
        continue;
      case 2:
        Revoke(lease);
        continue;
      case 3:
        Compact(store_->revision());
        continue;
      case 4:
        Append(raft::EntryType::kNormal, "");  // a new leader's
        continue;
      case 5:
        request.mutable_delete_range()->set_key(name);
        break;
      case 6:
        request.mutable_auth_user_add()->set_name(name);
        request.mutable_auth_user_add()->set_hashedpassword("aGFzaA==");
        break;
      case 7:
        request.mutable_auth_role_add()->set_name(name);
        break;
      default:
        Put(name, std::to_string(random.Next()), random.OneIn(3) ? lease : 0);
        continue;
    }
    Propose(request);
  }
}

SegmentName TestSource::Upload(LogIndex first, LogIndex last) {
  SegmentBuilder builder(EntryChecksum(entry(first - 1).entry));
  for (LogIndex index = first; index <= last; ++index) {
    const ArchivedEntry& archived = entry(index);
    builder.Add(index, archived.entry.term, archived.entry.type,
                archived.entry.data, archived.revision, archived.time);
  }
  for (const HashCheckpoint& hash : std::exchange(hashes, {})) {
    builder.AddHash(hash);
  }
  return archive_->PutSegment(timeline_.id, builder).value();
}

SegmentName TestSource::Cut() {
  const SegmentName name = Upload(archived_ + 1, position().index);
  archived_ = name.last.index;
  CHECK_OK(archive_->AdvanceHead(timeline_.id, {.segment = name}));
  return name;
}

GapName TestSource::Drop() {
  const GapName name{timeline_.id, archived_ + 1, position().index};
  archived_ = name.last;
  CHECK_OK(archive_->PutGap(name, {.reason = "the bucket was away"}));
  return name;
}

Manifest TestSource::Base(Position position) {
  if (position == Position()) position = this->position();
  return PutBase(*archive_, timeline_,
                 {.position = position, .part_bytes = 16 << 10},
                 [this](const snapshot::ByteSink& sink) {
                   return store_->WriteSnapshot(sink);
                 })
      .value();
}

}  // namespace strata::archive
