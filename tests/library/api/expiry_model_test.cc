// Each call is the first one after an open, on a store whose keys expired while
// it was closed. The model is a store in which those keys were deleted.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "strata/prefixed.h"
#include "strata/transaction.h"
#include "strata/txn.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

// The parameter is DbOptions::shared.
class ExpiryModelTest : public testing::TestWithParam<bool> {
 protected:
  using Call = std::function<std::string(Db*)>;
  static constexpr LeaseId kLease{7};
  static constexpr std::chrono::milliseconds kTtl{200};

  void SetUp() override {
    if (!IsLocal()) GTEST_SKIP() << "not applicable: it opens its own stores";
  }

  static Timestamp Now() { return std::chrono::system_clock::now(); }
  static std::unique_ptr<Db> Open(const std::string& name,
                                  bool read_only = false) {
    const std::string path =
        testing::TempDir() + "/expiry-" + name + (GetParam() ? "-shared" : "");
    DbOptions options = {.durability = {.mode = DurabilityMode::kNone}};
    if (read_only) return Db::Open(path, {.read_only = true}).value();
    options.shared = GetParam();
    options.max_txn_ops = 10'000;
    return Db::Open(path, options).value();
  }
  // The keys whose value is "gone" get a TTL, or are deleted from the model.
  static void Create(const std::string& name,
                     const std::map<std::string, std::string>& keys) {
    const auto db = Open(name), model = Open(name + "-model");
    WriteBatch puts, plain, deletes;
    for (const auto& [key, value] : keys) {
      puts.Put(key, value, value == "gone" ? kTtl : std::chrono::hours(1),
               kLease);
      plain.Put(key, value, kLease);
      if (value == "gone") deletes.Delete(key);
    }
    CHECK_OK(model->GrantLease(1000, kLease));
    CHECK_OK(model->Write(plain));
    CHECK_OK(model->Write(deletes));
    CHECK_OK(db->GrantLease(1000, kLease));
    CHECK_OK(db->Write(puts));
    CHECK_OK(db->Close());
  }
  static Timestamp AwaitDeadlines() {
    const Timestamp late = Now() + kTtl + std::chrono::seconds(1);
    CHECK(Eventually([&] { return Now() > late; }));
    return late;
  }
  static std::string Describe(const RangeResult& range) {
    return Join(range) + " of " + std::to_string(range.count) +
           (range.more ? ", more" : "");
  }
  static std::string VersionAfter(const Status& write, Db* db) {
    if (!write.ok()) return write.ToString();
    return std::to_string(db->Get("a").value().value()->version);
  }
  static std::map<std::string, Call> Reads();
  static std::map<std::string, Call> Writes();
};
INSTANTIATE_TEST_SUITE_P(, ExpiryModelTest, testing::Bool());

auto ExpiryModelTest::Reads() -> std::map<std::string, Call> {
  using std::to_string;
  return {
      {"get", [](Db* db) { return Text(db->Get("a")); }},
      {"deadline",
       [](Db* db) { return to_string(db->GetWithDeadline("a")->has_value()); }},
      {"range",
       [](Db* db) { return Describe(*db->Range({.range = {"a", "z"}})); }},
      {"iterator", [](Db* db) { return Join(db->NewIterator()); }},
      {"local", [](Db* db) { return Text(db->NewLocalView()->Get("a")); }},
      {"at", [](Db* db) { return Text(db->NewViewAt(Now())->Get("a")); }},
      {"history", [](Db* db) { return Join(*db->History("a")); }},
      {"changes", [](Db* db) { return Join(db->Changes()); }},
      {"diff", [](Db* db) { return std::string(db->Diff({})->key()); }},
      {"stats", [](Db* db) { return to_string(db->GetStats()->keys); }},
      {"lease",
       [](Db* db) { return to_string(db->GetLease(kLease)->keys.size()); }}};
}

auto ExpiryModelTest::Writes() -> std::map<std::string, Call> {
  using std::to_string;
  return {
      {"delete", [](Db* db) { return to_string(db->Delete("a")->deleted); }},
      {"delete-range",
       [](Db* db) {
         return to_string(db->DeleteRange({.range = {"a", "z"}})->deleted);
       }},
      {"put",
       [](Db* db) { return VersionAfter(db->Put("a", "").status(), db); }},
      {"touch",
       [](Db* db) {
         return VersionAfter(
             db->Put({.key = "a", .ignore_value = true}).status(), db);
       }},
      {"batch",
       [](Db* db) {
         return VersionAfter(db->Write(WriteBatch().Put("a", "")).status(), db);
       }},
      {"txn",
       [](Db* db) {
         return VersionAfter(
             Txn().Then(strata::Put("a", "")).Commit(db).status(), db);
       }},
      {"increment",
       [](Db* db) { return VersionAfter(db->Increment("a").status(), db); }}};
}

TEST_P(ExpiryModelTest, NoFirstCallMeetsAnExpiredKey) {
  std::map<std::string, Call> calls = Reads();
  calls.merge(Writes());
  for (const auto& [name, call] : calls) {
    Create(name, {{"a", "gone"}, {"b", "kept"}});
  }
  AwaitDeadlines();
  for (const auto& [name, call] : calls) {
    EXPECT_EQ(call(Open(name).get()), call(Open(name + "-model").get()))
        << name;
  }
}

TEST_P(ExpiryModelTest, AReadOnlyStoreHidesWhatItCannotDelete) {
  Create("reader", {{"a", "gone"}, {"b", "kept"}});
  AwaitDeadlines();
  const auto db = Open("reader", /*read_only=*/true);
  const auto model = Open("reader-model", /*read_only=*/true);
  std::map<std::string, Call> reads = Reads();
  // These describe revisions and leases, which only a writer changes.
  for (const char* name : {"history", "changes", "diff", "lease"})
    reads.erase(name);
  reads["txn"] = [](Db* reader) {
    Txn txn;
    txn.If(Version("a") == 0, Value("b") == "kept").Then(Get("a"));
    const TxnResult result = reader->Txn(txn.request()).value();
    if (!result.succeeded) return std::string("failed");
    return Describe(std::get<RangeResult>(result.responses[0]));
  };
  reads["transact"] = [](Db* reader) {
    std::string seen;
    CHECK_OK(Transact(reader, [&](Transaction& txn) {
      seen = Text(txn.Get("b"));
      seen += Text(txn.Get("a"));
      return Status::Ok();
    }));
    return seen;
  };
  for (const auto& [name, call] : reads)
    EXPECT_EQ(call(db.get()), call(model.get())) << name;
  EXPECT_EQ(Text(db->Get("a", db->revision())), "a=gone");
}

TEST_P(ExpiryModelTest, AViewAtATimeLacksTheKeysThatHadExpired) {
  Random random(1);
  const auto name = [](uint64_t i) { return std::to_string(1000 + i); };
  std::map<std::string, std::string> keys;
  for (int i = 0; i < 900; ++i) {
    // Some pages, also the first and the last, have no live key.
    keys["p/" + name(i)] =
        i / 100 % 4 != 1 || random.OneIn(2) ? "gone" : "kept";
  }
  Create("view", keys);
  const Timestamp late = AwaitDeadlines();
  const auto db = Open("view"), model_db = Open("view-model");
  const ReadView view = Prefixed(db.get(), "p/")->NewViewAt(late).value();
  const ReadView model = Prefixed(model_db.get(), "p/")->NewView().value();
  const Timestamp early = *db->History("p/1000")->back().time;
  EXPECT_EQ(Text(db->NewViewAt(early)->Get("p/1000")), "p/1000=gone");
  // The view holds the deadlines too.
  ASSERT_EQ(db->Compact(db->NewView()->revision()), Status::Ok());

  EXPECT_EQ(Join(view.NewIterator()), Join(model.NewIterator()));
  Iterator back = view.NewIterator(), expected = model.NewIterator();
  back.SeekToLast();
  for (expected.SeekToLast(); expected.Valid(); expected.Prev(), back.Prev()) {
    ASSERT_EQ(back.key(), expected.key());
  }
  EXPECT_FALSE(back.Valid());
  for (int i = 0; i < 200; ++i) {
    const std::string begin = name(random.Below(900));
    const std::string end = random.OneIn(5) ? "" : name(random.Below(1000));
    const RangeRequest request = {
        .range = {begin, end},
        .limit = static_cast<int64_t>(random.Below(60)),
        .sort_order = random.OneIn(2) ? SortOrder::kDescend : SortOrder::kNone,
        .count_only = random.OneIn(5)};
    EXPECT_EQ(Describe(view.Range(request).value()),
              Describe(model.Range(request).value()));
  }
  const RangeRequest tiny = {.range = {"1", "2"}, .max_bytes = 1};
  EXPECT_EQ(Describe(view.Range(tiny).value()),
            Describe(model.Range(tiny).value()));
}

}  // namespace
}  // namespace strata::api_test
