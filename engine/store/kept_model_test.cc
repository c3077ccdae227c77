// Kept history against a model, under random rules, purges and power losses.

#include "engine/testing/kept_model.h"

#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <chrono>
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
            revision % 97 == 0  ? "ed"
            : revision % 5 < 2  ? ""
            : revision % 2 == 0 ? "cy"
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
    bed_.emplace(&*env_, /*index_files=*/true);
    CHECK(bed_->open());
    model_ = by_entry_.at(store()->applied().value());
  }
  Store* store() { return bed_->store(); }
  int64_t now() { return store()->revision().value(); }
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

  void Put(const std::string& key, size_t bytes = 0) {
    const std::string value = std::to_string(now() + 1);
    store()->SetStamp(StampAt(now() + 1));
    CHECK_OK(
        store()->Put({.key = key, .value = value + std::string(bytes, ' ')}));
    model_.keys[key].changes.push_back({now(), value});
  }
  void Delete(const KeyRange& range) {
    store()->SetStamp(StampAt(now() + 1));
    CHECK_OK(store()->DeleteRange({.range = range}));
    for (auto& [name, key] : model_.keys) {
      if (range.Contains(name) && !KeptModel::ValueAt(key, now()).empty())
        key.changes.push_back({now()});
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
  void LosePower() {
    env_->PowerOffAt(random_.Between(1, 40));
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
    // A purge may have taken the time of a floor, which then counts as the next
    // one.
    if (by_time != "unknown" ||
        Expected(range, std::max<int64_t>(at - 50, 1)) != "unknown") {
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
  // The table has exactly the versions that can be read.
  void CheckTable() {
    Settle();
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
    EXPECT_EQ(
        KeptState(*store()->Pin()->keyspace()).progress().Total().versions,
        versions);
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
      const std::string key = keep::VersionRowKey("a", {Revision(2)});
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
