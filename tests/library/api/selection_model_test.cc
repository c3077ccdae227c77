// Compares each selection of Changes, and each read that skips gaps, with a
// plain list of all changes, through compactions and purges. SEED sets the
// seed.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "library/db/emulated_changes.h"
#include "library/db/keep.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

class SelectionModelTest : public ApiTest {
 protected:
  struct Row {
    Revision revision;
    std::string key;
    std::string value;  // empty: a delete
    std::string by;
  };
  using Lines = std::vector<std::string>;

  void TearDown() override {
    if (!keeps_) return;
    EXPECT_EQ(db_->RemoveKeepRule("b"), Status::Ok());
    EXPECT_EQ(db_->Compact(Put("z", "")), Status::Ok());
  }

  const char* OneOf(std::initializer_list<const char*> words) {
    return words.begin()[random_.Below(words.size())];
  }
  const char* AnyPrefix() { return OneOf({"", "", "a", "b", "b1", "c2"}); }
  Revision AnyFrom(Revision first) {
    return first + static_cast<int64_t>(random_.Below(now_ - first + 1));
  }

  // --- the model ---

  Revision FloorOf(const std::string& key) const {
    return keeps_ && key[0] == 'b' ? start_ : compacted_;
  }
  bool Knows(const std::string& key, Revision at) {
    return at >= std::max(FloorOf(key), purged_[key]);
  }
  std::string ValueAt(const std::string& key, Revision at) const {
    std::string value;
    for (const Row& row : rows_) {
      if (row.key == key && row.revision <= at) value = row.value;
    }
    return value;
  }
  static std::string Line(const Row& row, std::string_view previous) {
    return std::to_string(row.revision.value()) + " " + row.key + "=" +
           row.value + " was " + std::string(previous) + " by " + row.by;
  }

  // A read that meets a gap ends with "compacted".
  Lines Expected(const ChangesOptions& options) const {
    Revision floor = options.after;
    for (const std::string& key : keys_) {
      if (key.starts_with(options.prefix) && !options.skip_gaps)
        floor = std::max(floor, FloorOf(key));
    }
    if (floor > options.after && !options.reverse) return {"compacted"};
    Lines lines;
    for (Row row : rows_) {
      if (!row.key.starts_with(options.prefix) ||
          row.revision > options.until ||
          row.revision <= std::max(floor, FloorOf(row.key)) ||
          (options.deleted && !row.value.empty()) ||
          options.by.value_or(row.by) != row.by ||
          !options.user.value_or("").empty())
        continue;
      const std::string rest = row.key.substr(options.prefix.size()) + "/";
      const std::string part = std::string("/").append(options.component) + "/";
      if ((part != "//" && rest.find(part) == std::string::npos) ||
          (!options.skip_prefixes.empty() &&
           rest.starts_with(options.skip_prefixes[0])))
        continue;
      if (options.keys_only) row.value.clear();
      const bool with_previous = options.prev_kv && !options.keys_only;
      lines.push_back(
          Line(row, with_previous ? ValueAt(row.key, row.revision - 1) : ""));
    }
    if (options.reverse) std::ranges::reverse(lines);
    if (floor > options.after && options.until > options.after)
      lines.push_back("compacted");
    return lines;
  }

  // --- actions ---

  void Write() {
    const std::string by = IsEtcd() ? "" : OneOf({"", "ann", "bob"});
    WriteBatch batch;
    for (size_t n = random_.Between(1, 5), i = random_.Below(9); n > 0;
         --n, i += 4) {
      const std::string& key = keys_[i % keys_.size()];
      const bool deletes = random_.OneIn(3) && !ValueAt(key, now_).empty();
      const std::string value = deletes ? "" : std::to_string(random_.Below(4));
      deletes ? batch.Delete(key) : batch.Put(key, value);
      rows_.push_back({now_ + 1, key, value, by});
    }
    ASSERT_EQ(db_->By(by)->Write(batch).value().revision, ++now_);
  }

  void Purge(const std::string& key) {
    // A purge of the last write's delete would add a revision of its own.
    rows_.push_back({now_ = Put("c3", "0"), "c3", "0", ""});
    ASSERT_EQ(db_->Purge({key}).status(), Status::Ok());
    purged_[key] = {};
    for (const Row& row : rows_) {
      if (row.key == key)
        purged_[key] = row.value.empty() ? Revision() : row.revision;
    }
    std::erase_if(rows_, [&](const Row& row) {
      return row.key == key && row.revision != purged_[key];
    });
  }

  // --- checks ---

  // Each page may come from another member or process, or from the emulation.
  // On etcd every page does, and a token has a hash of the key as stored.
  ChangeIterator ReadPage(const ChangesOptions& options) {
    if (random_.OneIn(4) && !IsEtcd()) {
      const auto plain = [this](const ChangesOptions& all) {
        const api::AcrossPurges plain_store;
        return db_->Changes(all);
      };
      return api::Iterate(api::EmulateChanges({db_, alive_}, plain,
                                              api::ChangeQuery::Of(options)));
    }
    return AnyDb()->Changes(options);
  }
  Db* AnyDb() {
    if (random_.OneIn(2)) return db_;
    return read_only_ != nullptr ? read_only_.get() : store_.other();
  }

  void CheckGaps(const std::vector<HistoryGap>& gaps, std::string_view prefix,
                 Revision at) {
    for (const std::string& key : keys_) {
      const bool listed = std::ranges::any_of(gaps, [&](const HistoryGap& gap) {
        return key >= gap.begin && (gap.end.empty() || key < gap.end);
      });
      EXPECT_EQ(listed, key.starts_with(prefix) && !Knows(key, at))
          << key << " at " << at;
    }
  }

  // Checks that a read cannot continue across a purge, and returns whether
  // this one would.
  bool CheckPurgeFence(const ChangesOptions& options) {
    if (options.skip_gaps || options.reverse || !keeps_ ||
        db_->PurgedRevision().value() <= options.after)
      return false;
    if (options.after > Revision(1) && options.after < options.until) {
      EXPECT_EQ(AnyDb()->Changes(options).status().reason(),
                Reason::kCompacted);
    }
    return true;
  }

  void CheckChanges() {
    ChangesOptions options = {.prefix = AnyPrefix(),
                              .after = AnyFrom(start_),
                              .prev_kv = random_.OneIn(2),
                              .reverse = random_.OneIn(2),
                              .deleted = random_.OneIn(4),
                              .keys_only = random_.OneIn(4),
                              .skip_gaps = random_.OneIn(2)};
    options.until = random_.OneIn(2) ? now_ : AnyFrom(options.after);
    if (!IsEtcd() && random_.OneIn(3)) options.by = OneOf({"", "ann", "eve"});
    if (!IsEtcd() && random_.OneIn(8)) options.user = OneOf({"", "ann"});
    if (random_.OneIn(4)) options.component = OneOf({"n", "m", "b3"});
    if (random_.OneIn(4)) options.skip_prefixes = {OneOf({"a", "b1", "2"})};
    const Lines expected = Expected(options);
    std::optional<api::AcrossPurges> lists_the_rest;
    if (CheckPurgeFence(options)) lists_the_rest.emplace();
    if (options.until == now_) options.until = {};
    Lines read;
    std::string token;
    do {
      options.limit = random_.Below(expected.size() + 2);
      options.page_token = token;
      ChangeIterator page = ReadPage(options);
      int64_t count = 0;
      for (const WatchedChange& change : page) {
        const Row row = {change.kv->mod_revision, std::string(change.kv->key),
                         std::string(change.kv->value), change.by};
        read.push_back(Line(row, change.prev ? (*change.prev)->value : ""));
        ++count;
      }
      if (!page.status().ok())
        read.push_back(page.status().reason() == Reason::kCompacted
                           ? "compacted"
                           : page.status().ToString());
      const bool is_oldest =
          (options.reverse ? page.next_page_token() : token).empty();
      if (options.skip_gaps && is_oldest)
        CheckGaps(page.gaps(), options.prefix, options.after);
      token = page.next_page_token();
      ASSERT_EQ(token.empty(), options.limit == 0 || count < options.limit);
      ASSERT_LE(count, token.empty() ? count : options.limit);
    } while (!token.empty() && read.size() <= expected.size());
    EXPECT_EQ(read, expected) << options.prefix << " after " << options.after;
  }

  void CheckState() {
    const std::string prefix = AnyPrefix();
    const Revision at = AnyFrom(start_);
    Lines expected;
    for (const std::string& key : keys_) {
      if (key.starts_with(prefix) && Knows(key, at) &&
          !ValueAt(key, at).empty())
        expected.push_back(key + "=" + ValueAt(key, at));
    }
    const auto lines = [](auto&& records) {
      Lines read;
      for (const KeyValue& kv : records) read.push_back(Text(kv));
      return read;
    };
    Iterator keys = AnyDb()->NewIterator(
        {.prefix = prefix, .revision = at, .skip_gaps = true});
    EXPECT_EQ(lines(keys), expected);
    EXPECT_EQ(lines(keys.Reversed()),
              Lines(expected.rbegin(), expected.rend()));
    CheckGaps(keys.Gaps().value(), prefix, at);

    const bool descends = random_.OneIn(2);
    const size_t limit = random_.Between(1, 6);
    const RangeResult first =
        AnyDb()
            ->NewPartialView(at)
            .value()
            .Range({.range = {prefix.empty() ? "a" : prefix, prefix + "~"},
                    .limit = static_cast<int64_t>(limit),
                    .sort_order =
                        descends ? SortOrder::kDescend : SortOrder::kNone})
            .value();
    EXPECT_EQ(first.count, std::ssize(expected));
    EXPECT_EQ(first.more, expected.size() > limit);
    if (descends) std::ranges::reverse(expected);
    expected.resize(std::min(limit, expected.size()));
    EXPECT_EQ(lines(first), expected);
  }

  void CheckDiff() {
    const DiffOptions options = {.prefix = AnyPrefix(),
                                 .from = AnyFrom(start_),
                                 .to = AnyFrom(start_),
                                 .skip_gaps = true};
    const Revision older = std::min(options.from, options.to);
    Lines expected, read;
    for (const std::string& key : keys_) {
      if (key.starts_with(options.prefix) && Knows(key, older) &&
          ValueAt(key, options.from) != ValueAt(key, options.to))
        expected.push_back(key);
    }
    DiffIterator diff = AnyDb()->Diff(options);
    for (const KeyDiff& key : diff) read.emplace_back(key.key());
    EXPECT_EQ(diff.status(), Status::Ok());
    EXPECT_EQ(read, expected);
    CheckGaps(diff.gaps(), options.prefix, older);
  }

  void CheckListedVersions(const std::string& key) {
    for (Revision before;;) {
      const auto page =
          AnyDb()->History(key, {.limit = 9, .revision = before}).value();
      if (page.empty()) return;
      const Revision at = page.back().kv->mod_revision;
      const std::string value = ValueAt(key, at);
      EXPECT_EQ(Text(AnyDb()->Get(key, at)),
                value.empty() ? "(none)" : key + "=" + value);
      before = at - 1;
    }
  }

  const Lines keys_ = {"a1/n", "a2/n/m", "a3/nm", "b1/m", "b2/n",
                       "b3",   "c1/m/n", "c2",    "c3"};
  const bool keeps_ = db_->Keep({"b", Duration::max()}).ok();
  const Revision start_ = db_->revision();
  const std::shared_ptr<const void> alive_ = std::make_shared<char>();
  const char* const seed_ = std::getenv("SEED");
  Random random_{(seed_ != nullptr ? std::stoull(seed_) : 0) +
                 static_cast<uint64_t>(GetParam())};
  std::unique_ptr<Db> read_only_;

  std::vector<Row> rows_;
  std::map<std::string, Revision> purged_;  // the key is unknown before
  Revision now_ = start_;
  Revision compacted_ = start_;
};
INSTANTIATE_TEST_SUITE_P(, SelectionModelTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(SelectionModelTest, AllReadsAgreeWithAListOfChanges) {
  // etcd takes 100 ms for each watch of the past.
  const int checks = IsEtcd() ? 3 : 40;
  for (int round = 0; round < 5 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    for (int i = 0; i < 30; ++i) Write();
    if (round % 2 == 1) {
      compacted_ = AnyFrom(compacted_ + 1);
      ASSERT_EQ(db_->Compact(compacted_), Status::Ok());
    } else if (round > 0 && keeps_) {
      Purge(OneOf({"b1/m", "b2/n", "b3"}));
      Purge(OneOf({"a1/n", "c2"}));
    }
    if (IsLocal() && GetParam() == Access::kDirect)
      read_only_ = store_.OpenReadOnly();
    for (int i = 0; i < checks && !HasFailure(); ++i) {
      CheckChanges();
      CheckState();
      CheckDiff();
    }
    CheckListedVersions(keys_[random_.Below(keys_.size())]);
    read_only_ = nullptr;
  }
}

TEST_P(SelectionModelTest, EtcdCannotSelectByAuthor) {
  Write();
  EXPECT_EQ(db_->Changes({.after = start_, .by = "eve"}).status().reason(),
            IsEtcd() ? Reason::kTimesUnsupported : Status().reason());
}

}  // namespace
}  // namespace strata::api_test
