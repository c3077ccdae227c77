#include "engine/testing/store_model.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <deque>
#include <map>
#include <numeric>
#include <string>
#include <vector>

#include "base/random.h"
#include "engine/backends/btree_backend.h"
#include "engine/backends/forwarding_backend.h"
#include "engine/backends/leveldb_backend.h"
#include "engine/backends/mem_backend.h"
#include "engine/read/stamps.h"
#include "engine/read/time_search.h"
#include "engine/store/lease_table.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/store_impl.h"
#include "engine/testing/read_checks.h"
#include "engine/testing/store_testing.h"

namespace strata::testing {
namespace {

// A backend that outlives the store that writes it, as a disk does, and whose
// disk is full now and then.
class Lent : public engine::ForwardingBackend {
 public:
  using ForwardingBackend::ForwardingBackend;

  Status Write(const engine::Batch& batch) override {
    if (++writes_ % 5 == 0) return ResourceExhaustedError("no space left");
    return backend_->Write(batch);
  }

 private:
  int writes_ = 0;
};

using MakeBackend = std::function<std::shared_ptr<engine::Backend>(bool first)>;

std::shared_ptr<engine::Backend> OpenBtree(const std::string& directory,
                                           bool first) {
  if (first) {
    CHECK_OK(Env::Posix()->RemoveAll(directory));
    CHECK_OK(Env::Posix()->MakeDirs(directory));
  }
  BtreeOptions options;
  options.fsync = false;
  auto backend = engine::OpenBtreeBackend(Env::Posix(), directory + "/db",
                                          options, Logger::Null());
  CHECK_OK(backend.status());
  return std::move(*backend);
}

std::shared_ptr<engine::Backend> OpenLeveldb(const std::string& directory,
                                             bool first) {
  if (first) CHECK_OK(Env::Posix()->RemoveAll(directory));
  auto backend = engine::OpenLeveldbBackend(
      Env::Posix(), directory, {.write_buffer_bytes = 64 << 10, .fsync = false},
      Logger::Null());
  CHECK_OK(backend.status());
  return std::move(*backend);
}

// An entry of the log: a list of operations in one transaction, or a
// compaction.
struct Entry {
  std::vector<std::string> lines;
  std::string answer;  // the first time; the same when it is replayed
  engine::Stamp stamp = {};
};

std::string Key(Random* random) {
  const char* const bases[] = {"a", "b", "longer/than/a/head/", "\xff"};
  return std::string(bases[random->Below(4)]) +
         std::to_string(random->Below(6));
}

// A store and the model, given the same things to do.
class Pair {
 public:
  Pair(uint64_t seed, Level level, MakeBackend make_backend)
      : random_(seed),
        times_random_(seed),
        level_(level),
        make_backend_(std::move(make_backend)),
        disk_(make_backend_(true)) {
    Open();
    for (const char* const lease : {"1", "2"}) {
      Add({.lines = {std::string("grant ") + lease}, .answer = {}});
    }
  }

  ~Pair() {
    store_.reset();
    flusher_.reset();
  }

  void Step() {
    switch (random_.Below(20)) {
      case 0:
        return Compact();
      case 1:
        if (random_.OneIn(10)) Crash();
        return;
      case 2:
      case 3:
        CheckTimes();
        return CheckHash();
      case 4:
        CheckNarrowReads();
        [[fallthrough]];
      case 5:
      case 6:
      case 7:
      case 8:
      case 9:
        return CheckRange();
      default:
        return Change();
    }
  }

  void CheckAll() {
    for (int64_t at = std::max<int64_t>(model_.compacted(), 1);
         at <= model_.revision(); ++at) {
      RangeRequest all{
          .range = {std::string_view("\0", 1), std::string_view("\0", 1)},
          .revision = Revision(at)};
      ASSERT_EQ(Range(all), model_.Range(all, false)) << "at " << at;
    }
    CheckHash();
    CheckTimes();
    static_cast<engine::StoreImpl*>(store_.get())->Check();
  }

  void Crash() {
    const bool clean = random_.OneIn(3);
    if (clean) {
      // A full disk fails it now and then; what it lacks is replayed.
      store_->Close().IgnoreError();
    }
    store_.reset();
    flusher_.reset();
    CHECK_OK(
        disk_->Check([](const std::string& fault) { ADD_FAILURE() << fault; }));
    disk_.reset();
    disk_ = make_backend_(false);
    Open();
    const uint64_t flushed = store_->flushed().value();
    ASSERT_LE(flushed, log_.size());
    for (uint64_t i = flushed; i < log_.size(); ++i) {
      ASSERT_EQ(ApplyToStore(log_[i]), log_[i].answer) << "entry " << i + 1;
      store_->EndEntry(LogIndex(i + 1), Term(1));
    }
    ASSERT_EQ(store_->revision(), Revision(model_.revision()));
    ASSERT_EQ(store_->compact_revision(), Revision(model_.compacted()));
    CheckAll();
  }

 private:
  void Open() {
    flusher_ = NewThreadedLoop("flusher");
    engine::StoreOptions options;
    options.level = level_;
    options.flusher = flusher_.get();
    options.batch_interval = std::chrono::milliseconds(random_.Between(1, 5));
    options.batch_changes = random_.Between(1, 60);
    options.compaction_batch = random_.Between(1, 20);
    options.compaction_stage = random_.Between(1, 40);
    options.eager_deletes_max = times_random_.Below(4);
    options.index_file = {.changes = options.batch_changes,
                          .piece_bytes = 200,
                          .pause = {},
                          .rest = 0};
    auto store = engine::Store::Open(std::make_unique<Lent>(disk_), options,
                                     Logger::Null());
    CHECK_OK(store.status());
    store_ = std::move(*store);
  }

  std::string Range(const RangeRequest& request) {
    const auto result = store_->Range(request);
    return result.ok() ? ToString(*result) : result.ToString();
  }

  std::string RangeLine() {
    std::string line = "get " + Key(&random_);
    if (!random_.OneIn(4)) {
      line += random_.OneIn(4) ? " end=\\x00" : " end=" + Key(&random_);
    }
    if (random_.OneIn(3)) {
      line += " limit=" + std::to_string(random_.Below(6));
    }
    const char* const orders[] = {"", "", " order=asc", " order=desc"};
    const char* const targets[] = {"", " target=version", " target=mod",
                                   " target=create", " target=value"};
    line += orders[random_.Below(4)];
    line += targets[random_.Below(5)];
    if (random_.OneIn(4)) line += " keys_only";
    if (random_.OneIn(8)) line += " count_only";
    const char* const filters[] = {
        " min_mod=", " max_mod=", " min_create=", " max_create="};
    for (const char* const filter : filters) {
      if (random_.OneIn(8)) line += filter + std::to_string(PastRevision());
    }
    return line;
  }

  int64_t PastRevision() {
    const auto now = static_cast<uint64_t>(model_.revision());
    const uint64_t back = random_.Below(std::min<uint64_t>(now, 60));
    return model_.revision() - static_cast<int64_t>(back);
  }

  void CheckRange() {
    std::string line = RangeLine();
    if (random_.OneIn(2)) {
      line += " rev=" +
              std::to_string(PastRevision() + (random_.OneIn(20) ? 60 : 0));
    }
    const TranscriptCommand command = ParseTranscriptCommand(line);
    const RangeRequest request = ToRange(command);
    ASSERT_EQ(Range(request), model_.Range(request, false)) << line;
  }

  void CheckNarrowReads() {
    const std::string key = Key(&random_);
    const Revision at(std::max(PastRevision(), model_.compacted()));
    ASSERT_GE(
        CheckChangeReader(*store_, std::array{KeyRange{.key = key}},
                          {.from = std::max(at, store_->compact_revision() + 1),
                           .end = store_->revision() + 1,
                           .max_changes = random_.Between(1, 20)}),
        0);
    ASSERT_TRUE(PageAgrees(*store_, {.range = {key, std::string_view("\0", 1)},
                                     .revision = at,
                                     .max_bytes = random_.Below(100)}));
  }

  void CheckHash() {
    const int64_t at = random_.OneIn(2) ? model_.revision() : PastRevision();
    const auto ours = store_->HashKv(Revision(at));
    const bool refused = at < model_.compacted();
    // The compaction at `at`, which may be finished or not, leaves a hash.
    const bool left_behind =
        ours.ok() && ours->compact_revision < Revision(model_.compacted());
    ASSERT_EQ(ours.ok(), !refused || left_behind)
        << at << " " << model_.compacted();
    if (!ours.ok()) return;
    const int64_t compacted = ours->compact_revision.value();
    ASSERT_EQ(ours->hash, model_.Hash(at, compacted, left_behind))
        << "at " << at << " after " << compacted;
  }

  // The clock sometimes jumps, and some entries have no time.
  engine::Stamp NextStamp() {
    constexpr uint64_t kJump = 100'000'000;
    clock_ += static_cast<int64_t>(times_random_.Below(2'000'000));
    if (times_random_.OneIn(30)) {
      clock_ += static_cast<int64_t>(times_random_.Below(2 * kJump) - kJump);
    }
    constexpr std::array<std::string_view, 3> kUsers = {"", "ann", "bob"};
    if (times_random_.OneIn(20)) return {};
    return {clock_, kUsers[times_random_.Below(kUsers.size())],
            kUsers[static_cast<size_t>(clock_) % kUsers.size()]};
  }

  void CheckTimes() {
    const Revision first(std::max<int64_t>(model_.compacted(), 2));
    const Revision last(model_.revision());
    const engine::ChangeList list =
        store_->ReadChanges({.from = first, .end = last + 1}).value();
    for (const engine::Change& change : list.changes) {
      const engine::Stamp& expected = stamps_.at(change.id.main);
      ASSERT_EQ(change.stamp.micros, expected.micros) << change.id.main;
      ASSERT_EQ(change.stamp.user, expected.user) << change.id.main;
      ASSERT_EQ(change.stamp.by, expected.by) << change.id.main;
    }
    const int64_t time =
        clock_ - static_cast<int64_t>(times_random_.Below(100'000'000));
    engine::TimeSearch search(time, /*now_micros=*/std::nullopt);
    for (Revision at(2); at <= last; ++at) {
      const engine::Stamp& stamp = stamps_.at(at);
      if (stamp.known()) search.Add(engine::TimeSpan::Of(at, stamp.micros));
    }
    const engine::TimeBounds expected = search.Finish(Revision(1), last);
    const engine::TimeBounds found =
        engine::BoundsAt(*store_->Pin()->keyspace(),
                         Timestamp(std::chrono::microseconds(time)))
            .value();
    // A compaction may make a time unknown, but never gives it another result.
    const bool is_known = expected.Exact().ok() && expected.earliest >= first;
    if (first > Revision(2) && !is_known && !found.Exact().ok()) return;
    ASSERT_EQ(found.earliest, expected.earliest);
    ASSERT_EQ(found.latest, expected.latest);
  }

  void Compact() {
    const int64_t at = PastRevision();
    Add({.lines = {"compact " + std::to_string(at)}, .answer = {}});
  }

  void Change() {
    Entry entry;
    const uint64_t operations = random_.OneIn(2) ? 1 : random_.Between(1, 6);
    for (uint64_t i = 0; i < operations; ++i) {
      entry.lines.push_back(ChangeLine(operations > 1));
    }
    Add(std::move(entry));
  }

  std::string ChangeLine(bool in_txn) {
    const std::string key = Key(&random_);
    if (in_txn && random_.OneIn(3)) return RangeLine();
    if (random_.OneIn(4)) {
      std::string line = "del " + key;
      if (random_.OneIn(3)) line += " end=" + Key(&random_);
      return line;
    }
    std::string line =
        "put " + key + " v" + std::to_string(random_.Below(1000));
    if (random_.OneIn(5)) {
      line += " lease=" + std::to_string(random_.Between(1, 2));
    }
    return line;
  }

  void Add(Entry entry) {
    const std::string expected = ApplyToModel(entry);
    entry.stamp = NextStamp();
    stamps_.emplace(Revision(model_.revision()), entry.stamp);
    entry.answer = ApplyToStore(entry);
    ASSERT_EQ(entry.answer, expected) << entry.lines[0];
    log_.push_back(std::move(entry));
    store_->EndEntry(LogIndex(log_.size()), Term(1));
  }

  std::string ApplyToModel(const Entry& entry) {
    if (entry.lines[0].starts_with("grant")) return "ok";
    if (entry.lines[0].starts_with("compact")) {
      const int64_t at = std::stoll(entry.lines[0].substr(8));
      return model_.Compact(at) ? "ok" : "refused";
    }
    std::string answer;
    model_.Begin();
    for (const std::string& line : entry.lines) {
      const TranscriptCommand command = ParseTranscriptCommand(line);
      if (command.name == "put") {
        const PutRequest put = ToPut(command);
        model_.Put(std::string(put.key), std::string(put.value),
                   put.lease.value());
        answer += "put";
      } else if (command.name == "del") {
        answer +=
            "del " + std::to_string(model_.Delete(ToDelete(command).range));
      } else {
        answer += model_.Range(ToRange(command), true);
      }
      answer += " at " + std::to_string(model_.read_revision()) + "\n";
    }
    model_.End();
    return answer;
  }

  std::string ApplyToStore(const Entry& entry) {
    store_->SetStamp(entry.stamp);
    if (entry.lines[0].starts_with("grant")) {
      const LeaseId lease(std::stoll(entry.lines[0].substr(6)));
      const engine::LeaseRecord record{.id = lease, .ttl_seconds = 100};
      return store_->GrantLease(record).ok() ? "ok" : "refused";
    }
    if (entry.lines[0].starts_with("compact")) {
      const Revision at(std::stoll(entry.lines[0].substr(8)));
      return store_->Compact(at, nullptr).ok() ? "ok" : "refused";
    }
    std::deque<TranscriptCommand> commands;
    TxnRequest txn;
    for (const std::string& line : entry.lines) {
      const auto& command = commands.emplace_back(ParseTranscriptCommand(line));
      if (command.name == "put") {
        txn.success.emplace_back(ToPut(command));
      } else if (command.name == "del") {
        txn.success.emplace_back(ToDelete(command));
      } else {
        txn.success.emplace_back(ToRange(command));
      }
    }
    const auto result = store_->Txn(txn);
    CHECK_OK(result.status());
    std::string answer;
    for (const OpResult& op : result->responses) answer += Describe(op) + "\n";
    return answer;
  }

  static std::string Describe(const OpResult& op) {
    if (auto* put = std::get_if<PutResult>(&op)) {
      return "put at " + std::to_string(put->revision.value());
    }
    if (auto* erase = std::get_if<DeleteRangeResult>(&op)) {
      return "del " + std::to_string(erase->deleted) + " at " +
             std::to_string(erase->revision.value());
    }
    const auto& range = std::get<RangeResult>(op);
    return ToString(range) + " at " + std::to_string(range.revision.value());
  }

  Random random_;
  Random times_random_;
  const Level level_;
  const MakeBackend make_backend_;
  std::shared_ptr<engine::Backend> disk_;
  std::unique_ptr<Loop> flusher_;
  std::unique_ptr<engine::Store> store_;
  StoreModel model_;
  std::vector<Entry> log_;
  int64_t clock_ = 1'000'000'000'000'000;  // long before the real one
  std::map<Revision, engine::Stamp> stamps_;
};

void RunSeed(uint64_t seed, int steps, Level level,
             const MakeBackend& make_backend) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  Pair pair(seed, level, make_backend);
  for (int i = 0; i < steps; ++i) {
    pair.Step();
    if (::testing::Test::HasFailure()) return;
  }
  pair.Crash();
}

Level LevelOf(uint64_t seed) {
  return seed % 2 == 0 ? Level::V3_4() : Level::V3_5();
}

// $SEED if it is set; otherwise the `count` seeds from `first` on.
std::vector<uint64_t> ModelSeeds(uint64_t first, size_t count) {
  if (const char* const seed = std::getenv("SEED")) return {std::stoull(seed)};
  std::vector<uint64_t> seeds(count);
  std::iota(seeds.begin(), seeds.end(), first);
  return seeds;
}

TEST(StoreModelTest, AgreesOverMem) {
  for (const uint64_t seed : ModelSeeds(1, 8)) {
    const std::shared_ptr<engine::Backend> memory = engine::NewMemBackend();
    RunSeed(seed, 1500, LevelOf(seed), [memory](bool) { return memory; });
    if (HasFailure()) return;
  }
}

TEST(StoreModelTest, AgreesOverBtree) {
  const std::string directory = ::testing::TempDir() + "/store_model";
  for (const uint64_t seed : ModelSeeds(101, 8)) {
    RunSeed(seed, 1500, LevelOf(seed),
            [directory](bool first) { return OpenBtree(directory, first); });
    if (HasFailure()) return;
  }
}

// Many short ones, each from an empty store and with all its checks at the end.
// store_model_long_test has 10,000 of them.
#ifndef STRATA_SEQUENCES
#define STRATA_SEQUENCES 40
#endif

TEST(StoreModelTest, ManySequences) {
  const std::string directory = ::testing::TempDir() + "/store_sequences";
  for (uint64_t seed = 1001; seed <= 1000 + STRATA_SEQUENCES; ++seed) {
    RunSeed(seed, 150, LevelOf(seed),
            [directory](bool first) { return OpenBtree(directory, first); });
    if (HasFailure()) return;
  }
}

TEST(StoreModelTest, AgreesOverLeveldb) {
  const std::string directory = ::testing::TempDir() + "/store_model_leveldb";
  for (const uint64_t seed : ModelSeeds(201, 4)) {
    RunSeed(seed, 1500, LevelOf(seed),
            [directory](bool first) { return OpenLeveldb(directory, first); });
    if (HasFailure()) return;
  }
}

}  // namespace
}  // namespace strata::testing
