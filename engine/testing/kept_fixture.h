#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "base/random.h"
#include "base/strings.h"
#include "base/testing/fake_env.h"
#include "engine/history/check.h"
#include "engine/history/read/past_range.h"
#include "engine/history/read/past_reader.h"
#include "engine/history/read/past_tally.h"
#include "engine/meta.h"
#include "engine/store/diff_reader.h"
#include "engine/testing/index_bed.h"
#include "engine/testing/kept_model.h"

// Changes a store and a KeptModel alike, and compares their reads.
namespace strata::engine::kept_test {

using testing::KeptModel;
using Kind = keep::KeepChange::Kind;

// Each is a key too, so the model knows the floor of every part of a range.
inline constexpr std::array kKeptPrefixes = {"a",    "a/", "a/b",
                                             "a/b/", "c",  "d"};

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
    model_.rules[prefix] = {keeps};
    EndEntry();
  }
  void Compact(int64_t at) {
    EXPECT_EQ(store()->Compact(Revision(at), nullptr).ok(), at > model_.base);
    model_.base = std::max(model_.base, at);
    EndEntry();
  }
  // As the server does. Background work may run between the entries.
  void Purge(const PurgeRequest& request) {
    const std::vector<PurgedName> names = NamesOf(request).value();
    const Revision at = store()->revision();
    PastTally tally(names, at);
    while (!tally.counts().exact) CHECK_OK(tally.Step(*store()->Pin()));
    PurgeCounts expected;
    for (const PurgedName& each : names) {
      if (&each != names.data() && random_.OneIn(8))
        bed_->Work(std::chrono::milliseconds(random_.Below(20)));
      CHECK_OK(store()->ChangeKept({.kind = Kind::kPurge,
                                    .purged = SpanOf(each),
                                    .counted_at = at,
                                    .last_removed = tally.last_removed()},
                                   at, nullptr));
      const uint64_t keys_before = expected.keys;
      for (auto& [name, key] : model_.keys) {
        const uint64_t versions =
            SpanOf(each).Contains(name) ? model_.Purge(&key) : 0;
        expected.versions += versions;
        expected.keys += versions > 0 ? 1 : 0;
      }
      if (expected.keys == keys_before) expected.unmatched.push_back(each.name);
      EndEntry();
    }
    EXPECT_GE(KeptState(*store()->Pin()->keyspace()).purged().value(),
              model_.purged);
    if (progress().ReadersGap().revision > Revision()) return;
    EXPECT_LE(tally.last_removed().value(), model_.purged);
    EXPECT_EQ(tally.counts().keys, expected.keys);
    EXPECT_EQ(tally.counts().versions, expected.versions);
    EXPECT_EQ(tally.counts().unmatched, expected.unmatched);
  }
  void PurgeSome() {
    PurgeRequest request;
    for (uint64_t i = random_.Between(1, 6); i > 0; --i)
      request.keys.push_back(AnyKey());
    if (random_.OneIn(4)) request.prefixes.push_back(AnyPrefix());
    Purge(request);
  }
  void Trim(const std::string& prefix, int64_t to) {
    CHECK_OK(store()->ChangeKept(
        {.trims = {{RuleFor(prefix), {Revision(to), StampAt(to).micros}}}}, {},
        nullptr));
    model_.Trim(prefix, to);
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
  // As 1.2 would after 1.4 has closed the store: it knows no row of the buffer,
  // and finds a substitute gap.
  void WithoutTheBuffer(const std::function<void()>& work) {
    std::map<std::string, std::string> hidden;
    WhileClosed([&](const View& view, Batch* batch) {
      const std::string key_b(1, keep::kProgressRow);
      const std::string row(**view.Get(Table::kKept, key_b));
      keep::Progress stored = *keep::DecodeRow<keep::Progress>(key_b, row);
      keep::Progress whole = *keep::ReadProgress(view);
      whole.unchecked = true;
      stored.gap = whole.ReadersGap();
      batch->Put(Table::kKept, key_b, keep::EncodeRow(stored));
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
    if (choice == 8) return PurgeSome();
    if (choice == 9 && random_.OneIn(3)) return Purge({prefix, true});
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
    const auto gaps = PastReader(*reader)
                          .Gaps(KeyBounds::Of(range), Revision(at), kGapsMax)
                          .value();
    for (const auto& entry : model_.keys) {
      const bool listed = std::ranges::any_of(gaps, [&](const HistoryGap& gap) {
        return KeyBounds{gap.begin, gap.end}.Contains(entry.first);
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
      if (random_.OneIn(2)) position.sequence = 0;  // as in a token of etcd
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

}  // namespace strata::engine::kept_test
