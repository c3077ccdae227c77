// Kept history against a model, under random rules, purges and power losses.

#include "engine/testing/kept_model.h"

#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "base/random.h"
#include "base/strings.h"
#include "base/testing/fake_env.h"
#include "engine/keep/check.h"
#include "engine/meta.h"
#include "engine/store/diff_reader.h"
#include "engine/store/past_range.h"
#include "engine/store/past_reader.h"
#include "engine/testing/index_bed.h"
#include "tests/plants/planted.h"

namespace strata::engine {
namespace {

using testing::KeptModel;
using Kind = keep::KeepChange::Kind;

// Each is a key too, so the model knows the floor of every part of a range.
constexpr std::array kKeptPrefixes = {"a", "a/", "a/b", "a/b/", "c", "d"};

class KeptTest : public ::testing::Test {
 protected:
  static Stamp StampAt(int64_t revision) {
    return {1'000'000 + 1000 * revision, revision % 3 == 0 ? "ann" : "bob",
            revision % 700 == 0  ? "flo"
            : revision % 97 == 0 ? "ed"
            : revision % 5 < 2   ? ""
            : revision % 2 == 0  ? "cy"
                                 : "di"};
  }
  static KeepRule RuleFor(const std::string& prefix, bool keeps = true) {
    return {prefix, std::chrono::hours(keeps ? 1 : 0)};
  }

  KeptTest() { Begin(1); }
  void Begin(uint64_t seed) {
    bed_.reset();
    env_.emplace();
    random_ = Random(seed);
    model_ = {};
    options_ = testing::index_bed::MakeOptions(&*env_, /*index_files=*/true);
    if (seed % 5 != 0) options_.kept_rewrite_bytes = 0;
    if (seed % 3 == 0) options_.cache_bytes = 1 << 20;
    for (const std::string prefix : kKeptPrefixes) {
      for (const std::string& rest :
           {std::string(), std::string(1, '\0'), std::string("x")})
        model_.keys[prefix + rest];
    }
    for (int i = 0; i < (seed % 4 == 0 ? 150 : 0); ++i)
      model_.keys["a/" + std::to_string(i)];
    for (const char last : {'1', '2', '3'})
      model_.keys["c" + std::string(seed % 8 == 1 ? 33'000 : 1023, '-') + last];
    by_entry_ = {{0, model_}};
    Open();
  }
  void Open() {
    bed_.emplace(&*env_, options_);
    CHECK(bed_->open());
    model_ = by_entry_.at(store()->applied().value());
  }
  Store* store() { return bed_->store(); }
  int64_t now() { return store()->revision().value(); }
  keep::Progress progress() {
    return KeptState(*store()->Pin()->keyspace()).progress();
  }
  void EndEntry() {
    bed_->EndEntry();
    model_.RaiseFloors();
    by_entry_[store()->applied().value()] = model_;
    by_entry_.erase(by_entry_.begin(),
                    by_entry_.lower_bound(store()->flushed().value()));
  }
  void Settle() { bed_->Work(std::chrono::seconds(20)); }
  std::string AnyKey() {
    return std::next(model_.keys.begin(), random_.Below(model_.keys.size()))
        ->first;
  }
  std::string AnyPrefix() {
    return kKeptPrefixes[random_.Below(kKeptPrefixes.size())];
  }
  int64_t AnyRevision() {
    return random_.Between(random_.OneIn(2) ? 1 : (now() + 1) / 2, now());
  }

  // --- changes ---

  void Put(const std::string& key, size_t bytes = 0, size_t noise = 0) {
    const std::string value = std::to_string(now() + 1);
    store()->SetStamp(StampAt(now() + 1));
    std::string padding(noise > 0 ? 1 : bytes, ' ');
    while (padding.size() < noise) AppendBig64(&padding, random_.Next());
    CHECK_OK(store()->Put({.key = key, .value = value + padding}));
    model_.keys[key].changes.push_back({now(), value});
  }
  void Delete(const KeyRange& range) {
    store()->SetStamp(StampAt(now() + 1));
    CHECK_OK(store()->DeleteRange({.range = range}));
    for (auto at = model_.keys.lower_bound(std::string(range.key));
         at != model_.keys.end() && range.Contains(at->first); ++at) {
      if (!KeptModel::ValueAt(at->second, now()).empty())
        at->second.changes.push_back({now()});
    }
  }
  void Set(const std::string& prefix, bool keeps = true) {
    CHECK_OK(store()->ChangeKept(
        {.kind = Kind::kSet, .rule = RuleFor(prefix, keeps)}, {}, nullptr));
    model_.rules[prefix] = {keeps, model_.keys[prefix].floor};
    EndEntry();
  }
  void Compact(int64_t at) {
    EXPECT_EQ(store()->Compact(Revision(at), nullptr).ok(), at > model_.base);
    model_.base = std::max(model_.base, at);
    EndEntry();
  }
  void Purge(const keep::KeySpan& keys) {
    CHECK_OK(store()->ChangeKept({.kind = Kind::kPurge, .purged = keys},
                                 store()->revision(), nullptr));
    for (auto& [name, key] : model_.keys) {
      if (keys.Contains(name)) model_.Purge(&key);
    }
    EndEntry();
  }
  void Trim(const std::string& prefix, int64_t to) {
    CHECK_OK(store()->ChangeKept(
        {.trims = {{RuleFor(prefix), {Revision(to), StampAt(to).micros}}}}, {},
        nullptr));
    if (const auto rule = model_.rules.find(prefix);
        rule != model_.rules.end()) {
      rule->second.floor =
          std::max(rule->second.floor, std::min(to, model_.base));
    }
    EndEntry();
  }
  void Cut(const std::string& prefix, bool is_one_key, int64_t to) {
    std::string ruled = prefix;
    while (!ruled.empty() && !model_.rules.contains(ruled)) ruled.pop_back();
    if (ruled == prefix) return;
    const uint64_t purges =
        KeptState(*store()->Pin()->keyspace()).policy().purges;
    const keep::Trim trim = {RuleFor(ruled),
                             {Revision(to), StampAt(to).micros}};
    CHECK_OK(store()->ChangeKept(
        {.purges = purges, .cuts = {{trim, prefix, is_one_key}}}, {}, nullptr));
    for (auto& [name, key] : model_.keys) {
      if ((is_one_key ? name == prefix : name.starts_with(prefix)) &&
          model_.RuleOf(name) == model_.RuleOf(prefix))
        key.floor = std::max(key.floor, std::min(to, model_.base));
    }
    EndEntry();
  }
  // With a large base, saves stay in the buffer.
  void BeginLarge(uint64_t seed) {
    Begin(seed);
    Set("a");
    Set("c");
    for (int i = 0; i < 1500; ++i) Put(AnyKey(), 0, /*noise=*/64);
    Save();
  }
  void Save() {
    Put("d");
    Compact(now());
    bed_->Work(std::chrono::seconds(1));
  }
  // As 1.2 would while the store is closed: it knows no row of the buffer.
  void WithoutTheBuffer(const std::function<void()>& work) {
    std::map<std::string, std::string> hidden;
    WhileClosed([&](const View& view, Batch* batch) {
      for (const char kind : {keep::kLayoutRow, keep::kBufferedRow}) {
        CHECK_OK(keep::ForEachRow(view, {&kind, 1}, [&](auto key, auto value) {
          batch->Erase(Table::kKept, key);
          return hidden.emplace(key, value).second;
        }));
      }
      options_.kept_rewrite_bytes = INT64_MAX;
    });
    work();
    WhileClosed([&](const View&, Batch* batch) {
      for (const auto& [key, value] : hidden)
        batch->Put(Table::kKept, key, value);
      options_.kept_rewrite_bytes = 0;
    });
  }
  void LosePower(int operations = 0) {
    env_->PowerOffAt(operations > 0 ? operations : random_.Between(1, 40));
    Settle();
    bed_.reset();
    env_->Crash(PowerLoss::Random(random_.Next()));
    env_->PowerOffAt(UINT32_MAX);
    Open();
  }
  void WriteSome() {
    for (uint64_t i = random_.Below(40); i > 0; --i) {
      const std::string key = AnyKey();
      if (random_.OneIn(6)) {
        Delete({key, random_.OneIn(4) ? PrefixEnd(key) : ""});
      } else {
        Put(key, random_.OneIn(2) ? 1000 : 0);
      }
    }
    EndEntry();
  }
  void ChangeSomething() {
    const std::string prefix = AnyPrefix();
    const uint64_t choice = random_.Below(24);
    if (choice < 4) return Set(prefix, choice != 0);
    if (choice < 8 && now() > 1)
      return Compact(std::max<int64_t>(2, now() - random_.Below(30)));
    if (choice == 8) return Purge(keep::KeySpan::OfKey(AnyKey()));
    if (choice == 9 && random_.OneIn(3))
      return Purge(keep::KeySpan::OfPrefix(prefix));
    if (choice == 10) return Trim(prefix, AnyRevision());
    if (choice == 11 || choice == 12) return LosePower();
    if (choice > 13 && choice < 18)
      return bed_->Work(std::chrono::milliseconds(random_.Below(200)));
    if (choice != 13) return WriteSome();
    const Status removed = store()->ChangeKept(
        {.kind = Kind::kRemove, .rule = {prefix}}, {}, nullptr);
    EXPECT_EQ(removed.ok(), model_.rules.erase(prefix) == 1);
    EndEntry();
  }

  // --- reads ---

  static std::string Line(std::string_view key, std::string_view value) {
    return Printable(key, 8) + "~" + Printable(key.substr(key.size() - 1)) +
           "=" + std::string(value.substr(0, value.find(' '))) + "\n";
  }
  static std::string Line(const PastChange& change) {
    const Stamp stamp = StampAt(change.kv.mod_revision.value());
    EXPECT_EQ(change.stamp.micros, stamp.micros);
    EXPECT_EQ(change.stamp.user, stamp.user);
    EXPECT_EQ(change.stamp.by, stamp.by);
    return std::to_string(change.kv.mod_revision.value()) +
           Line(change.kv.key, change.kv.value);
  }
  static std::string OrError(const Status& status, const std::string& text) {
    return status.ok()                             ? text
           : status.reason() == Reason::kCompacted ? "unknown"
                                                   : status.ToString();
  }
  std::string Read(const KeyRange& range, int64_t at) {
    const auto result = ReadPastRange(
        *store()->Pin(), {.range = range, .revision = Revision(at)});
    std::string text;
    for (size_t i = 0; result.ok() && i < result->size(); ++i) {
      const KeyValue kv = DecodeKeyValue(result->kvs[i]).value();
      text += Line(kv.key, kv.value);
    }
    return OrError(result.status(), text);
  }
  // A get also finds the version with which a key's history begins.
  std::string ExpectedRead(const KeyRange& range, int64_t at) {
    if (range.single()) {
      const KeptModel::Key& key = model_.keys[std::string(range.key)];
      const std::string value = KeptModel::ValueAt(key, at);
      const bool replaced =
          std::ranges::any_of(key.changes, [&](const auto& change) {
            return change.revision > at && change.revision <= key.floor;
          });
      if (!value.empty() && !replaced) return Line(range.key, value);
    }
    return Expected(range, at);
  }
  std::string Expected(const KeyRange& range, int64_t at) {
    std::string text;
    for (const auto& [name, key] : model_.keys) {
      if (!range.Contains(name)) continue;
      if (!KeptModel::Knows(key, at)) return "unknown";
      if (const std::string value = KeptModel::ValueAt(key, at); !value.empty())
        text += Line(name, value);
    }
    return text;
  }
  void CheckRange(const KeyRange& range, int64_t at) {
    const std::string expected = ExpectedRead(range, at);
    EXPECT_EQ(Read(range, at), expected)
        << Printable(range.key) << " at " << at;
    const auto reader = store()->Pin();
    auto forwards =
        ReadPastRange(*reader, {.range = range, .revision = Revision(at)});
    const auto backwards =
        ReadPastRange(*reader, {.range = range,
                                .revision = Revision(at),
                                .sort_order = SortOrder::kDescend,
                                .uncounted = true});
    ASSERT_EQ(backwards.status(), forwards.status());
    if (forwards.ok()) {
      std::ranges::reverse(forwards->kvs);
      EXPECT_EQ(backwards->kvs, forwards->kvs);
    }
    const auto gaps =
        PastReader(*reader)
            .Gaps(keep::KeySpan::Of(range), Revision(at), kGapsMax)
            .value();
    for (const auto& entry : model_.keys) {
      const bool listed = std::ranges::any_of(gaps, [&](const HistoryGap& gap) {
        return keep::KeySpan{gap.begin, gap.end}.Contains(entry.first);
      });
      ASSERT_EQ(listed, range.Contains(entry.first) &&
                            !KeptModel::Knows(entry.second, at));
    }
    const auto then =
        RevisionAt(*reader->keyspace(), *StampAt(at).time(), INT64_MAX);
    const std::string by_time =
        then.ok() ? Read(range, then->value()) : OrError(then.status(), "");
    // Before its floor, a key has at most one version, and no times.
    if (by_time != "unknown" || Expected(range, at) != "unknown") {
      EXPECT_EQ(by_time, expected) << "at the time of " << at;
    }
  }
  void CheckHistory(const std::string& name) {
    const KeptModel::Key& key = model_.keys[name];
    std::string expected, read;
    for (const auto& [revision, value] : key.changes) {
      if (revision <= key.floor) expected.clear();
      if (revision > key.floor || !value.empty())
        expected.insert(0, std::to_string(revision) + Line(name, value));
    }
    Revision rest;
    do {
      rest = ReadKeyHistory(*store(), name, rest, 7,
                            [&](const PastChange& change) {
                              return read += Line(change), true;
                            })
                 .value();
    } while (rest > Revision());
    EXPECT_EQ(read, expected);
  }
  void CheckChanges(const KeyRange& range, int64_t after, int64_t until) {
    ChangeSelection selection = {.prev_kv = true,
                                 .deleted = random_.OneIn(4),
                                 .skip_gaps = random_.OneIn(2)};
    if (random_.OneIn(3)) selection.by = StampAt(AnyRevision()).by;
    if (now() > 1400 && random_.OneIn(4)) selection.by = "flo";
    if (random_.OneIn(4)) selection.user = StampAt(AnyRevision()).user;
    const bool reverse = random_.OneIn(2);
    std::map<int64_t, std::string> lines;
    bool known = true;
    for (const auto& [name, key] : model_.keys) {
      if (!range.Contains(name)) continue;
      known = known && after >= key.floor;
      for (const auto& [revision, value] : key.changes) {
        if (revision <= std::max(after, key.floor) || revision > until ||
            !selection.Admits(value.empty(), StampAt(revision)))
          continue;
        lines[revision] += std::to_string(revision) + Line(name, value) +
                           Line("p", KeptModel::ValueAt(key, revision - 1));
      }
    }
    std::string expected, read;
    for (const auto& entry : lines) expected += entry.second;
    Status status;
    std::optional<PastChanges> changes(
        std::in_place, range, selection,
        ChangePosition{Revision(after), Revision(until), reverse});
    do {
      status = changes->ReadSome(*store(), [&](const PastChange& change) {
        if (random_.OneIn(30)) return false;
        read.insert(
            reverse ? 0 : read.size(),
            Line(change) + Line("p", change.prev ? change.prev->value : ""));
        return true;
      });
      ChangePosition position = changes->position();
      if (random_.OneIn(2)) position.sequence = 0;  // as from an older client
      if (random_.OneIn(2)) changes.emplace(range, selection, position);
    } while (status.ok() && !changes->position().done());
    known = known || selection.skip_gaps || (reverse && after == until);
    EXPECT_EQ(OrError(status, read), known ? expected : "unknown")
        << after << " to " << until;
  }
  void CheckDiff(const KeyRange& range, int64_t from, int64_t to) {
    std::string expected, read;
    for (const auto& [name, key] : model_.keys) {
      const std::string before = KeptModel::ValueAt(key, from),
                        after = KeptModel::ValueAt(key, to);
      if (!range.Contains(name) || before == after) continue;
      expected += (before.empty() ? "-" : Line(name, before)) +
                  (after.empty() ? "-" : Line(name, after));
    }
    const auto reader = store()->Pin();
    const auto diff =
        DiffReader::New(*reader, {range, Revision(from), Revision(to)});
    Status status = diff.status();
    while (status.ok() && !(*diff)->done()) {
      status = (*diff)->Step(500).status();
      for (const DiffRow& row : (*diff)->TakeRows()) {
        for (const std::string* side : {&row.before, &row.after}) {
          const KeyValue kv = DecodeKeyValue(*side).value();
          read += side->empty() ? "-" : Line(kv.key, kv.value);
        }
      }
    }
    EXPECT_EQ(OrError(status, read),
              Expected(range, std::min(from, to)) == "unknown" ? "unknown"
                                                               : expected);
  }
  void CheckSomething() {
    const std::string prefix = AnyPrefix(), end = PrefixEnd(prefix),
                      key = AnyKey();
    const int64_t a = AnyRevision(), b = AnyRevision();
    for (const KeyRange& range : {KeyRange{prefix, end}, KeyRange{key}}) {
      CheckRange(range, a);
      CheckChanges(range, std::min(a, b), std::max(a, b));
      CheckDiff(range, a, b);
    }
    CheckHistory(key);
  }
  Status CheckRows() {
    const auto state = store()->Pin()->keyspace()->CurrentState();
    keep::TableChecker checker;
    for (const auto& [key, value] : state->Records(Table::kKept).value())
      RETURN_IF_ERROR(checker.Add(key, value));
    return checker.Finish();
  }
  // After a shrink, the table has exactly the versions that can be read.
  void CheckTable() {
    Settle();
    EXPECT_EQ(CheckRows(), Status::Ok());
    const keep::Progress before = progress();
    store()->Shrink(nullptr, [](const auto&) {});
    Settle();
    EXPECT_FALSE(progress().has_buffer());
    EXPECT_EQ(CheckRows(), Status::Ok());
    int64_t versions = 0;
    for (const auto& [name, key] : model_.keys) {
      for (size_t i = 1; i < key.changes.size(); ++i) {
        const int64_t end = key.changes[i].revision;
        if (!key.changes[i - 1].value.empty() && end > key.floor &&
            Revision(end) <= store()->compact_revision())
          ++versions;
      }
    }
    EXPECT_EQ(progress().Total().versions, versions);
    // Only deferred ageing may have left anything for the shrink.
    EXPECT_TRUE(!before.aged.empty() || before.Total().versions == versions);
  }
  void WhileClosed(const std::function<void(const View&, Batch*)>& fill) {
    CHECK_OK(store()->Close());
    bed_.reset();
    {
      const auto backend = testing::DiskBed::OpenDatabase(&*env_).value();
      Batch batch;
      fill(*backend->NewView().value(), &batch);
      CHECK_OK(backend->Write(batch));
    }
    Open();
  }

  Random random_{0};
  std::optional<FakeEnv> env_;
  StoreOptions options_;
  std::optional<testing::index_bed::Bed> bed_;
  KeptModel model_;
  std::map<uint64_t, KeptModel> by_entry_;
};

TEST_F(KeptTest, FollowsTheModel) {
  for (uint64_t seed = 1; seed <= 16 && !HasFailure(); ++seed) {
    Begin(seed);
    for (int step = 0; step < 150 && !HasFailure(); ++step) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", step " +
                   std::to_string(step));
      ChangeSomething();
      CheckSomething();
      if (step % 50 == 49) CheckTable();
    }
  }
}

TEST_F(KeptTest, FollowsTheModelWithABuffer) {
  for (const uint64_t seed : {4, 9, 12}) {
    BeginLarge(seed);
    size_t most_runs = 0;
    bool has_aged = false;
    for (int step = 0; step < 60 && !HasFailure(); ++step) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", step " +
                   std::to_string(step));
      WriteSome();
      Save();
      if (step % 7 == 3) Trim("a", 10 * step);
      if (step % 9 == 4) LosePower();
      if (step % 11 == 10 && step < 40) Purge(keep::KeySpan::OfKey(AnyKey()));
      if (step == 42) Cut("a/b", /*is_one_key=*/true, AnyRevision());
      if (step == 48) Cut("a/b/", /*is_one_key=*/false, AnyRevision());
      if (step == 54) Cut("a/", /*is_one_key=*/false, AnyRevision());
      CheckSomething();
      most_runs = std::max(most_runs, progress().runs.size());
      has_aged = has_aged || !progress().aged.empty();
    }
    EXPECT_GE(most_runs, 6U);
    EXPECT_LE(most_runs, 16U);
    EXPECT_TRUE(has_aged);
    CheckTable();
  }
}

TEST_F(KeptTest, ASmallSaveOrTrimRewritesNoOldBlock) {
  BeginLarge(4);
  const auto base = [this] {
    std::string rows;
    CHECK_OK(keep::ForEachRow(
        KeptState(*store()->Pin()->keyspace()).view(), {&keep::kVersionsRow, 1},
        [&](auto, auto value) { return rows += value, true; }));
    return rows;
  };
  const std::string before = base();
  for (int round = 1; round <= 10; ++round) {
    for (int i = 0; i < 20; ++i) Put(AnyKey());
    Trim("a", 10 * round);
    Save();
  }
  EXPECT_TRUE(base() == before);
  Trim("a", 500);  // more than an eighth
  Settle();
  EXPECT_LT(base().size(), before.size() * 7 / 8);
}

TEST_F(KeptTest, LargeVersionsShareARowOnlyIfTheyShareBytes) {
  Set("a");
  for (int i = 0; i <= 40; ++i) {
    Put("a", 20'000);
    Put("ax", 0, /*noise=*/20'000);
  }
  Save();
  int rows = 0;
  CHECK_OK(keep::ForEachRow(KeptState(*store()->Pin()->keyspace()).view(),
                            {&keep::kVersionsRow, 1},
                            [&](auto, auto) { return ++rows, true; }));
  EXPECT_EQ(rows, 1 + 40);
}

TEST_F(KeptTest, TheCacheStaysWithinItsLimit) {
  BeginLarge(12);
  for (int i = 0; i < 10; ++i) CheckRange({"a", "b"}, AnyRevision());
  const uint64_t bytes = store()->Pin()->keyspace()->history_blocks.bytes();
  EXPECT_GT(bytes, options_.cache_bytes / 8);
  EXPECT_LE(bytes, options_.cache_bytes / 4);
}

TEST_F(KeptTest, APurgeByAnOlderReleaseReachesTheBuffer) {
  BeginLarge(2);
  for (const char* key : {"a", "a", "ax", "ax", "c", "c"}) Put(key);
  Delete({"ax"});
  Save();
  const int64_t buffered = now() - 3;
  WithoutTheBuffer([&] {
    EXPECT_EQ(Read({"c"}, buffered), "unknown");
    EXPECT_EQ(Read({"c", "d"}, buffered), "unknown");
    Put("c");
    for (const char* key : {"a", "ax"}) Purge(keep::KeySpan::OfKey(key));
    Settle();
  });
  ASSERT_TRUE(progress().unchecked);
  EXPECT_EQ(Read({"ax"}, buffered), "unknown");
  LosePower();
  Settle();
  for (const char* key : {"a", "ax", "c"}) CheckHistory(key);
  for (int i = 0; i < 20; ++i) CheckSomething();
  CheckTable();
}

TEST_F(KeptTest, AFloorAtAPurgedRevisionCanBeReadByItsTime) {
  for (const char* key : {"a", "a", "c", "c", "a", "c"}) Put(key);
  Purge(keep::KeySpan::OfKey("c"));
  Settle();
  for (const int64_t floor : {4, 5}) {
    Compact(floor);
    Settle();
    for (int64_t at = floor; at <= now(); ++at) CheckRange({"a", "b"}, at);
  }
}

// No loop over that many revisions would end.
TEST_F(KeptTest, TheRevisionsThatARestoreSkipsTakeNoWork) {
  Set("a");
  for (const char* key : {"a", "a", "c", "c"}) Put(key);
  EndEntry();
  const RevisionKey far({Revision(int64_t{1} << 60), 0}, /*tombstone=*/false);
  WhileClosed([&](const View&, Batch* batch) {
    batch->Put(Table::kKey, far.view(), "");
    batch->Put(Table::kMeta, meta::kScheduledCompact, far.view());
    batch->Erase(Table::kMeta, meta::kIndexFile);
  });
  Settle();
  const KeptState kept(*store()->Pin()->keyspace());
  EXPECT_EQ(*kept.view().Get(Table::kMeta, meta::kFinishedCompact), far.view());
  EXPECT_EQ(progress().Total().versions, 1);
}

TEST_F(KeptTest, AnOlderReleaseMayHaveCutTheKeysThatBeginWithACutOne) {
  BeginLarge(2);
  Cut("a/b", /*is_one_key=*/true, 1000);
  CheckTable();
  CheckRange({"a/b/", "a/b0"}, 900);
  WithoutTheBuffer([&] { Save(); });
  EXPECT_EQ(Read({"a/b/", "a/b0"}, 900), "unknown");
  CheckRange({"a/x"}, 900);
}

TEST_F(KeptTest, APurgeLeavesNoCutWithItsKey) {
  BeginLarge(2);
  Cut("a/x", /*is_one_key=*/true, 1000);
  Delete({"a/x"});
  Purge(keep::KeySpan::OfKey("a/x"));
  EXPECT_EQ(KeptState(*store()->Pin()->keyspace()).policy().regions.size(), 2U);
  CheckTable();
}

TEST_F(KeptTest, ShortLivedKeysAreListedFromTheJournal) {
  Begin(3);
  Set("a");
  std::deque<std::string> alive;
  for (int i = 0; i < 2500; ++i) {
    Put(alive.emplace_back("a/" + std::to_string(random_.Below(4000))), 0, 200);
    if (i % 500 == 0) Put("a/b/" + std::to_string(i));
    if (i == 1800) Delete({"a/b/0"});
    if (i % 200 == 199) Save();
    if (alive.size() < 5) continue;
    Delete({alive.front()});
    alive.pop_front();
  }
  EndEntry();
  for (int i = 0; i < 15; ++i) CheckRange({"a", "b"}, AnyRevision());
}

TEST_F(KeptTest, TheModelCatchesInjectedBugs) {
  for (const planted::Mistake& bug : planted::All()) {
    ::testing::TestPartResultArray failures;
    for (uint64_t seed = 2; seed < 8 && failures.size() == 0; ++seed) {
      const planted::Scope active(bug.name);
      const ::testing::ScopedFakeTestPartResultReporter reporter(&failures);
      Begin(seed);
      for (int step = 0; step < 150 && failures.size() == 0; ++step) {
        ChangeSomething();
        CheckSomething();
      }
    }
    EXPECT_GT(failures.size(), 0) << bug.what;
  }
}

TEST_F(KeptTest, WorkOfManyCommitsSurvivesPowerLosses) {
  Begin(4);
  Set("a");
  for (int i = 0; i < 24'000; ++i)
    Put(i % 8000 == 0 ? "a/b/x" : i % 3 == 0 ? "a/1" : "a/2", 600);
  for (int round = 0; round < 3; ++round) {
    if (round == 0) Compact(now());
    if (round == 1) Trim("a", 100);
    if (round == 2) Purge(keep::KeySpan::OfKey("a/1"));
    CHECK_OK(store()->Hash());  // flushes
    for (int loss = 0; loss < 3; ++loss) {
      LosePower();
      CheckRange({"a/2", "b"}, AnyRevision());
      CheckChanges({"a/b", "a/c"}, 100, now());
    }
    CheckTable();
  }
}

TEST_F(KeptTest, AMergeOfManyCommitsSurvivesPowerLosses) {
  BeginLarge(4);
  for (int i = 0; i < 400; ++i) Put("a/" + std::to_string(i % 9), 60'000, 0);
  Compact(now());
  CHECK_OK(store()->Hash());  // flushes
  Settle();
  ASSERT_TRUE(progress().has_buffer());
  bool interrupted = false;
  for (int loss = 1; progress().has_buffer() && loss < 100; ++loss) {
    store()->Shrink(nullptr, [](const auto&) {});
    LosePower(/*operations=*/2 * loss);
    interrupted = interrupted || progress().runs.back().merging;
    CheckRange({"a/", "a0"}, now() - 200);
  }
  EXPECT_TRUE(interrupted);
  CheckTable();
}

TEST_F(KeptTest, AnotherProgramsCompactionIsAGapAndNeverAnAbsence) {
  for (const bool finished : {true, false}) {
    Begin(2);
    Set("a");
    for (const char* key : {"a", "a", "ax"}) Put(key);
    Compact(4);
    Settle();
    for (const char* key : {"ax", "d"}) Put(key);
    EndEntry();
    WhileClosed([finished](const View&, Batch* batch) {
      const RevisionKey last({Revision(6)}, false);
      batch->Erase(Table::kKey, RevisionKey({Revision(4)}, false).view());
      batch->Put(Table::kMeta, meta::kScheduledCompact, last.view());
      if (finished)
        batch->Put(Table::kMeta, meta::kFinishedCompact, last.view());
    });
    Settle();
    Put("ax");
    Compact(7);
    LosePower();
    EXPECT_EQ(Read({"ax"}, 4), "unknown");
    EXPECT_EQ(Read({"a", "b"}, 4), "unknown");
    EXPECT_EQ(Read({"a"}, 2), Line("a", "2"));
    EXPECT_EQ(Read({"a", "b"}, 6), Line("a", "3") + Line("ax", "5"));
    EXPECT_TRUE(KeptState(*store()->Pin()->keyspace()).ListRules().at(0).lost);
  }
}

TEST_F(KeptTest, ACopyThatHasMissedAPurgeKeepsNothingFromBeforeIt) {
  Set("a");
  for (int i = 0; i < 3; ++i) Put("a");
  Compact(4);
  ASSERT_EQ(store()->ChangeKept({.purges = 1}, {}, nullptr), Status::Ok());
  model_.rules["a"].floor = 4;
  EndEntry();
  CheckHistory("a");
  CheckTable();
}

TEST_F(KeptTest, ADamagedOrMissingBlockIsNoticed) {
  for (const bool missing : {false, true}) {
    Begin(2);
    Set("a");
    for (int i = 0; i < 3; ++i) Put("a");
    Compact(4);
    CheckTable();
    WhileClosed([missing](const View& view, Batch* batch) {
      const std::string key =
          keep::VersionRowKey(keep::kBaseRun, "a", {Revision(2)});
      std::string value(*view.Get(Table::kKept, key).value());
      value.back() ^= 1;
      missing ? batch->Erase(Table::kKept, key)
              : batch->Put(Table::kKept, key, value);
    });
    EXPECT_TRUE(IsDamage(CheckRows()));
    EXPECT_TRUE(missing || Read({"a"}, 2).starts_with("DataLoss"));
  }
}

TEST_F(KeptTest, ARangeHasTheSameLimitsFiltersAndOrderAsBeforeItsCompaction) {
  Begin(4);
  Set("a");
  for (int i = 0; i < 20; ++i) WriteSome();
  std::vector<std::pair<RangeRequest, std::string>> reads;
  for (int i = 0; i < 200; ++i) {
    const RangeRequest request = {
        .range = {"a", "b"},
        .limit = static_cast<int64_t>(random_.Below(6)),
        .revision = Revision(AnyRevision()),
        .sort_order = static_cast<SortOrder>(random_.Below(3)),
        .sort_target = static_cast<SortTarget>(random_.Below(5)),
        .keys_only = random_.OneIn(2),
        .count_only = random_.OneIn(8),
        .max_mod_revision = Revision(random_.OneIn(3) ? AnyRevision() : 0),
        .max_bytes = random_.Below(2) * 2500};
    reads.emplace_back(request,
                       testing::ToString(store()->Range(request).value()));
  }
  Compact(now());
  Settle();
  for (const auto& [request, expected] : reads) {
    ASSERT_EQ(
        testing::ToString(ReadPastRange(*store()->Pin(), request).value()),
        expected)
        << static_cast<int>(request.sort_order) << " by "
        << static_cast<int>(request.sort_target);
  }
}

}  // namespace
}  // namespace strata::engine
