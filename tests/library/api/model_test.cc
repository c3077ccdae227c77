// Drives the whole API with seeded random calls, and compares each result with
// the model's. A local store is also reopened, read through a read-only Db,
// and loses power. STRATA_MODEL_SEEDS sets the number of seeds, and SEED the
// first.

#include "tests/library/api/model.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <deque>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/random.h"
#include "strata/prefixed.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

using Kind = WriteBatch::Kind;
using Lines = std::vector<std::string>;
using Operation = WriteBatch::Operation;

constexpr std::string_view kZero("\0", 1);
constexpr int64_t kTtlSeconds = 100'000;

std::string Line(const KeyValue& kv, bool keys_only = false) {
  const std::string_view value = keys_only ? "" : kv.value;
  std::ostringstream out;
  out << kv.key << " create " << kv.create_revision << " mod "
      << kv.mod_revision << " version " << kv.version << " lease " << kv.lease
      << " value " << value.size() << "/"
      << std::hash<std::string_view>()(value);
  return out.str();
}

std::string Line(const WatchedChange& change, bool with_prev = true) {
  return (change.is_delete ? "delete " : "put ") + Line(*change.kv) +
         (with_prev && change.prev ? " was " + Line(**change.prev) : "");
}

Lines LinesOf(const RangeResult& result) {
  Lines lines;
  for (const KeyValue& kv : result) lines.push_back(Line(kv));
  return lines;
}

Lines LinesOf(const Model::Keys& keys, KeyRange range, bool keys_only = false) {
  Lines lines;
  for (const auto& [key, record] : keys) {
    if (range.Contains(key)) lines.push_back(Line(*record, keys_only));
  }
  return lines;
}

template <typename Options>
bool Selects(const Options& options, std::string_view key) {
  return key.starts_with(options.prefix) && key >= options.begin &&
         (options.end.empty() || key < options.end);
}

// Includes the neighbors and extremes at which bounds go wrong.
std::set<std::string> MakeKeys() {
  std::set<std::string> keys = {
      std::string(1, '\0'), std::string(2, '\0'),  "a",    "a\xff", "b",
      "\xff\xff",           std::string("a\0", 2), "\xff", "b/",    "b0"};
  for (int i = 0; i < 60; ++i) keys.insert("b/" + std::to_string(i));
  return keys;
}

DbOptions OptionsFor(uint64_t seed) {
  return {
      .backend = seed % 3 == 2 ? BackendKind::kLevelDb : BackendKind::kBtree,
      .batch_changes = seed % 4 < 2 ? 20U : 200U,
      .durability = {.mode = seed % 2 == 0 ? DurabilityMode::kEachWrite
                                           : DurabilityMode::kNone}};
}

class ModelRun {
 public:
  ModelRun(Access access, uint64_t seed)
      : access_(access),
        random_(seed),
        syncs_(OptionsFor(seed).durability.mode == DurabilityMode::kEachWrite),
        btree_(OptionsFor(seed).backend == BackendKind::kBtree),
        store_(access, OptionsFor(seed)),
        model_(db()->revision()) {
    if (IsLocal()) store_.Reopen();  // makes the setup durable
  }

  void Step() {
    const uint64_t dice = random_.Below(200);
    if (dice < 90) return Write();
    if (dice < 191 || !IsLocal()) return Read();
    if (dice < 195) return ReadThroughReadOnlyDb();
    if (dice < 196) {
      EXPECT_EQ(db()->Snapshot("backup"), Status::Ok());
      return;
    }
    if (dice < 197) {
      read_only_ = nullptr;
      store_.Reopen();
      survivors_ = {model_};
      return Recover();
    }
    LosePower();
  }

 private:
  // An iterator that stays open while other calls are made.
  struct Walk {
    Iterator it;
    bool keys_only = false;
    Model::Keys keys = {};
    std::optional<std::string> at = {};
  };

  Db* db() const { return reader_ != nullptr ? reader_.get() : store_.db(); }

  std::string_view Key() {
    const bool special = random_.OneIn(3);
    const auto index = static_cast<int64_t>(random_.Below(special ? 6 : 70));
    return special && random_.OneIn(3) ? *std::next(keys_.rbegin(), index)
                                       : *std::next(keys_.begin(), index);
  }
  std::string_view Value() {
    const uint64_t size = random_.Below(random_.OneIn(20) ? 20'000 : 40);
    return values_.emplace_back(size, static_cast<char>(random_.Next()));
  }
  KeyRange Range() {
    if (random_.OneIn(4)) return {.key = Key()};
    return {Key(), random_.OneIn(4) ? kZero : Key()};
  }
  LeaseId Lease() { return LeaseId(1 + static_cast<int>(random_.Below(3))); }
  // Mostly readable; sometimes 0, compacted or in the future.
  Revision AnyRevision() {
    if (random_.OneIn(4)) return Revision();
    const auto span =
        static_cast<uint64_t>(model_.revision() - model_.oldest());
    const auto offset = static_cast<int64_t>(random_.Below(span + 3));
    return model_.oldest() - 1 + offset;
  }
  Revision OrCurrent(Revision revision) const {
    return revision == Revision() ? model_.revision() : revision;
  }
  template <typename Options>
  Options Bounds() {
    Options options;
    if (random_.OneIn(3)) options.prefix = Key();
    if (random_.OneIn(3)) options.begin = Key();
    if (random_.OneIn(3)) options.end = Key();
    return options;
  }
  Operation AnyPut() {
    return {.key = Key(),
            .value = Value(),
            .lease = random_.OneIn(8) ? Lease() : LeaseId(),
            .ttl = Ttl()};
  }
  // Too long to end during the test. tests/correctness/sim/expiry_test.cc lets
  // them end.
  std::optional<Duration> Ttl() {
    const std::chrono::days ttl(1 + random_.Below(1000));
    if (!has_deadlines_ || !random_.OneIn(3)) return std::nullopt;
    return ttl;
  }

  // --- Writes ---

  void Write() {
    const uint64_t dice = random_.Below(20);
    if (dice < 5) return Put();
    if (dice < 11) return Batch();
    if (dice < 12) return DeleteRange();
    if (dice < 14) return Txn();
    if (dice < 16) return Update();
    if (dice < 18) return ChangeLease();
    if (dice < 19) return Shrink();
    const Revision at = std::max(AnyRevision(), Revision(2));
    Wrote(model_.Compact(at), db()->Compact(at));
  }

  // Call after the model has applied a write. Returns whether it succeeded.
  bool Wrote(Code expected, const Status& status,
             std::optional<bool> sync = {}) {
    const Model& before = survivors_.back();
    const bool changed = model_.revision() != before.revision() ||
                         model_.oldest() != before.oldest() ||
                         model_.leases() != before.leases();
    if (status.ok() && changed && sync.value_or(syncs_)) survivors_.clear();
    survivors_.push_back(model_);
    if (status.code() != expected && store_.env()->powered_off()) {
      interrupted_ = true;
    } else {
      EXPECT_EQ(CodeName(status.code()), CodeName(expected)) << status;
    }
    return status.ok();
  }

  void Put() {
    const Operation op = AnyPut();
    const Lines prev = LinesOf(model_.At(), {.key = op.key});
    const auto put = db()->Put({.key = op.key,
                                .value = op.value,
                                .lease = op.lease,
                                .prev_kv = true,
                                .ttl = op.ttl});
    if (!Wrote(model_.Write({op}, keys_), put.status())) return;
    EXPECT_EQ(put->revision, model_.revision());
    EXPECT_EQ(LinesOf(put->prev), prev);
  }

  void DeleteRange() {
    const KeyRange range = Range();
    const Lines prev = LinesOf(model_.At(), range);
    const auto deleted = db()->DeleteRange({.range = range, .prev_kv = true});
    const Operation op = {
        .kind = Kind::kDeleteRange, .key = range.key, .end = range.end};
    if (!Wrote(model_.Write({op}, keys_), deleted.status())) return;
    EXPECT_EQ(deleted->revision, model_.revision());
    EXPECT_EQ(deleted->deleted, std::ssize(prev));
    EXPECT_EQ(LinesOf(deleted->prev), prev);
  }

  void Batch() {
    WriteBatch batch;
    std::vector<Operation> ops;
    for (uint64_t left = random_.Below(20); left > 0; --left) {
      if (random_.OneIn(8)) {
        const KeyRange range = Range();
        ops.push_back(
            {.kind = Kind::kDeleteRange, .key = range.key, .end = range.end});
        batch.DeleteRange(range.key, range.end);
      } else {
        const Operation& op = ops.emplace_back(AnyPut());
        op.ttl ? batch.Put(op.key, op.value, *op.ttl, op.lease)
               : batch.Put(op.key, op.value, op.lease);
      }
    }
    WriteOptions options;
    if (access_ != Access::kWrapped && random_.OneIn(2)) {
      options.sync = random_.OneIn(2);
    }
    const auto written = db()->Write(batch, options);
    if (!Wrote(model_.Write(ops, keys_), written.status(), options.sync))
      return;
    EXPECT_EQ(written->revision, model_.revision());
  }

  void Txn() {
    const std::string_view key = Key();
    const auto found = model_.At().find(key);
    const int64_t version =
        found == model_.At().end() ? 0 : found->second->version;
    const Operation put = AnyPut();
    const Operation remove = {.kind = Kind::kDelete, .key = Key()};
    const KeyRange read = Range();
    TxnRequest txn;
    txn.compare.push_back(
        {.range = {.key = key}, .result = CompareResult::kLess, .number = 2});
    txn.success.emplace_back(PutRequest{.key = put.key,
                                        .value = put.value,
                                        .lease = put.lease,
                                        .ttl = put.ttl});
    txn.failure.emplace_back(DeleteRangeRequest{.range = {.key = remove.key}});
    txn.success.emplace_back(RangeRequest{.range = read});
    txn.failure.emplace_back(RangeRequest{.range = read});
    const auto result = db()->Txn(txn);
    const Code expected = model_.Write({version < 2 ? put : remove}, keys_);
    if (!Wrote(expected, result.status())) return;
    EXPECT_EQ(result->succeeded, version < 2);
    EXPECT_EQ(result->revision, model_.revision());
    EXPECT_EQ(LinesOf(std::get<RangeResult>(result->responses.at(1))),
              LinesOf(model_.At(), read));
  }

  void Update() {
    const auto edit = [](std::optional<std::string_view> now) {
      return std::string(now.value_or("new")) + "+";
    };
    Operation op = {.key = Key()};
    std::optional<std::string_view> now;
    if (const auto old = model_.At().find(op.key); old != model_.At().end()) {
      now = old->second->value;
      op.lease = old->second->lease;
      op.ttl = model_.TtlAt(op.key);
    }
    op.value = values_.emplace_back(edit(now));
    const auto updated = db()->Update(op.key, edit);
    if (!Wrote(model_.Write({op}, keys_), updated.status())) return;
    EXPECT_EQ(*updated, model_.revision());
  }

  void ChangeLease() {
    const LeaseId id = Lease();
    if (random_.OneIn(4)) {
      Wrote(model_.Revoke(id), db()->RevokeLease(id));
    } else {
      Wrote(model_.Grant(id), db()->GrantLease(kTtlSeconds, id).status());
    }
  }

  void Shrink() {
    if (!IsLocal() || losing_power_ || !random_.OneIn(4)) return;
    read_only_ = nullptr;  // its revision would block the shrink
    EXPECT_EQ(db()->Shrink().status(), Status::Ok());
  }

  // --- Reads ---

  void Read() {
    const uint64_t dice = random_.Below(20);
    if (dice < 3) return Get();
    if (dice < 6) return ReadRange();
    if (dice < 9) return UseView();
    if (dice < 14) return UseIterator();
    if (dice < 16) return History();
    if (dice < 18) return Changes();
    if (dice < 19) return Watch();
    CheckSummary();
  }

  void ReadThroughReadOnlyDb() {
    if (!btree_) return;
    if (read_only_ == nullptr) read_only_ = store_.OpenReadOnly();
    reader_ =
        Prefixed(read_only_.get(), access_ == Access::kPrefixed ? kPrefix : "");
    EXPECT_EQ(reader_->Refresh(), Status::Ok());
    CheckContents();
    History();
    Changes();
    Watch();
    reader_ = nullptr;
  }

  void Get() {
    const std::string_view key = Key();
    const Revision at = AnyRevision();
    const auto got = db()->Get(key, at);
    const bool listed =
        at < model_.oldest() && !model_.History(key, at).empty();
    ASSERT_EQ(got.status().code(), listed ? Code::kOk : model_.Check(at))
        << got.status();
    if (!got.ok()) return;
    EXPECT_EQ(*got ? Lines{Line(***got)} : Lines(),
              LinesOf(model_.At(at), {.key = key}));
    CheckDeadline(key, at);
  }

  void CheckDeadline(std::string_view key, Revision at) {
    if (!has_deadlines_) return;
    const auto found = db()->GetWithDeadline(key, at).value();
    ASSERT_EQ(found.has_value(), model_.At(at).contains(key));
    std::optional<Duration> ttl;
    if (found.has_value() && found->deadline.has_value()) {
      ttl = std::chrono::round<std::chrono::days>(
          *found->deadline - std::chrono::system_clock::now());
    }
    EXPECT_TRUE(ttl == model_.TtlAt(key, at)) << key << " at " << at;
  }

  void ReadRange() {
    const bool descending = random_.OneIn(2);
    const RangeRequest request = {
        .range = Range(),
        .limit = static_cast<int64_t>(random_.Below(10)),
        .revision = AnyRevision(),
        .sort_order = descending ? SortOrder::kDescend : SortOrder::kNone,
        .keys_only = random_.OneIn(3)};
    const auto result = db()->Range(request);
    ASSERT_EQ(result.status().code(), model_.Check(request.revision));
    if (!result.ok()) return;
    Lines expected =
        LinesOf(model_.At(request.revision), request.range, request.keys_only);
    if (descending) std::reverse(expected.begin(), expected.end());
    const bool more = request.limit > 0 && std::ssize(expected) > request.limit;
    if (more) expected.resize(static_cast<size_t>(request.limit));
    EXPECT_EQ(LinesOf(*result), expected);
    EXPECT_EQ(result->more, more);
  }

  bool MayBeLost(Revision revision) const {
    return !store_.holds_revisions() && revision < model_.oldest();
  }

  void UseView() {
    if (!view_.has_value() || random_.OneIn(6)) {
      const Revision at = AnyRevision();
      const auto view = db()->NewView(at);
      ASSERT_EQ(view.status().code(), model_.Check(at)) << view.status();
      if (!view.ok()) return;
      ASSERT_EQ(view->revision(), OrCurrent(at));
      view_ = *view;
    }
    const KeyRange range = Range();
    const auto result = view_->Range({.range = range});
    ASSERT_EQ(result.status().code(),
              MayBeLost(view_->revision()) ? Code::kOutOfRange : Code::kOk);
    if (!result.ok()) return;
    EXPECT_EQ(LinesOf(*result), LinesOf(model_.At(view_->revision()), range));
  }

  void UseIterator() {
    if (walk_ == nullptr || random_.OneIn(4)) NewIterator();
    for (int i = 0; i < 6 && walk_ != nullptr; ++i) {
      const uint64_t move = random_.Below(walk_->at ? 10 : 6);
      const uint64_t steps = move < 4 ? 1 : 1 + random_.Below(25);
      for (uint64_t j = 0; j < steps && walk_ != nullptr; ++j) Move(move);
    }
  }

  void NewIterator() {
    walk_ = nullptr;
    auto options = Bounds<IteratorOptions>();
    options.keys_only = random_.OneIn(3);
    const bool of_view = view_.has_value() && random_.OneIn(3);
    if (!of_view) options.revision = AnyRevision();
    Iterator it =
        of_view ? view_->NewIterator(options) : db()->NewIterator(options);
    ASSERT_EQ(it.status().code(), model_.Check(options.revision));
    if (!it.status().ok()) return;
    ASSERT_EQ(it.revision(),
              of_view ? view_->revision() : OrCurrent(options.revision));
    Model::Keys keys = model_.At(it.revision());
    std::erase_if(keys,
                  [&](const auto& kv) { return !Selects(options, kv.first); });
    walk_ = std::make_unique<Walk>(
        Walk{std::move(it), options.keys_only, std::move(keys), {}});
  }

  void Move(uint64_t move) {
    auto& [it, keys_only, keys, at] = *walk_;
    const auto none = keys.end();
    const auto before = [first = keys.begin(), none](auto position) {
      return position == first ? none : std::prev(position);
    };
    const std::string_view key = Key();
    auto expected = none;
    if (move == 0) {
      it.SeekToFirst();
      expected = keys.begin();
    } else if (move == 1) {
      it.SeekToLast();
      expected = before(none);
    } else if (move == 2) {
      it.Seek(key);
      expected = keys.lower_bound(key);
    } else if (move == 3) {
      it.SeekForPrev(key);
      expected = before(keys.upper_bound(key));
    } else if (move % 2 == 0) {
      it.Next();
      if (at) expected = keys.upper_bound(*at);
    } else {
      it.Prev();
      if (at) expected = before(keys.find(*at));
    }
    if (it.status().code() == Code::kOutOfRange && MayBeLost(it.revision())) {
      return walk_.reset();
    }
    at = expected == none ? std::nullopt : std::optional(expected->first);
    ASSERT_EQ(it.status(), Status::Ok());
    ASSERT_EQ(it.Valid() ? Line(*it) : "",
              at ? Line(*expected->second, keys_only) : "")
        << "move " << move;
  }

  void History() {
    const std::string_view key = Key();
    const HistoryOptions options = {
        .limit = static_cast<int64_t>(random_.Below(4)),
        .revision = AnyRevision()};
    const auto history = db()->History(key, options);
    const bool ends_paging = options.revision < model_.oldest() &&
                             !model_.History(key, options.revision + 1).empty();
    ASSERT_EQ(history.status().code(),
              ends_paging ? Code::kOk : model_.Check(options.revision));
    if (!history.ok()) return;
    Lines got, expected;
    for (const WatchedChange& change : *history) got.push_back(Line(change));
    for (const auto& change :
         model_.History(key, OrCurrent(options.revision))) {
      if (options.limit > 0 && std::ssize(expected) == options.limit) break;
      expected.push_back(Line(change));
    }
    EXPECT_EQ(got, expected);
  }

  void Changes() {
    auto options = Bounds<ChangesOptions>();
    options.after = std::max(AnyRevision(), Revision(1));
    options.until = AnyRevision();
    options.prev_kv = random_.OneIn(2);
    const Revision until = std::max(OrCurrent(options.until), options.after);
    if (options.until != Revision()) options.until = until;
    ChangeIterator changes = db()->Changes(options);
    Lines got, expected;
    for (const WatchedChange& change : changes) got.push_back(Line(change));
    ASSERT_EQ(changes.status().code(),
              std::max(model_.Check(options.after), model_.Check(until)));
    if (!changes.status().ok()) return;
    for (const WatchedChange& change : model_.Changes(options.after, until)) {
      if (!Selects(options, change.kv->key)) continue;
      expected.push_back(Line(change, options.prev_kv));
    }
    EXPECT_EQ(got, expected);
  }

  void Watch() {
    const Revision after = std::max(model_.oldest(), model_.revision() - 5);
    const auto reader =
        db()->Watch(
                {.range = {kZero, kZero}, .start = after + 1, .prev_kv = true})
            .value();
    Lines got, expected;
    for (const auto& change : model_.Changes(after, model_.revision())) {
      expected.push_back(Line(change));
    }
    while (got.size() < expected.size()) {
      const auto next = reader->Next(std::chrono::seconds(60)).value();
      ASSERT_TRUE(next.has_value());
      for (const auto& change : next->changes) got.push_back(Line(change));
    }
    EXPECT_EQ(got, expected);
  }

  std::set<LeaseId> StoredLeases() const {
    const std::vector<LeaseId> leases = db()->ListLeases().value();
    return {leases.begin(), leases.end()};
  }

  void CheckSummary() {
    const DbStats stats = db()->GetStats().value();
    EXPECT_EQ(stats.revision, model_.revision());
    EXPECT_EQ(stats.oldest_revision, model_.oldest());
    EXPECT_EQ(stats.keys, std::ssize(model_.At()));
    EXPECT_EQ(stats.leases, std::ssize(model_.leases()));
    ASSERT_EQ(StoredLeases(), model_.leases());
    for (const LeaseId id : model_.leases()) {
      std::vector<std::string> keys = db()->GetLease(id).value().keys;
      std::sort(keys.begin(), keys.end());
      std::vector<std::string> expected;
      for (const auto& [key, record] : model_.At()) {
        if (record->lease == id) expected.push_back(key);
      }
      EXPECT_EQ(keys, expected);
      EXPECT_EQ(db()->KeepLeaseAlive(id).value(), kTtlSeconds);
    }
  }

  // --- Restarts ---

  void LosePower() {
    read_only_ = nullptr;
    store_.env()->PowerOffAt(1 + random_.Below(20));
    losing_power_ = true;
    // Its own generator, because the number of writes depends on timing.
    const Random saved = std::exchange(random_, Random(random_.Next()));
    for (int i = 0; i < 10 && !interrupted_; ++i) Write();
    random_ = saved;
    losing_power_ = interrupted_ = false;
    store_.ReopenAfter(PowerLoss::Random(random_.Next()));
    Recover();
  }

  // The reopened store must equal one of the survivors, with all its history.
  void Recover() {
    if (view_.has_value()) {
      EXPECT_FALSE(view_->Get("a").ok());
    }
    view_.reset();
    walk_ = nullptr;
    const DbStats stats = db()->GetStats().value();
    const std::set<LeaseId> leases = StoredLeases();
    const auto found = std::ranges::find_if(survivors_, [&](const Model& each) {
      return each.revision() == stats.revision &&
             each.oldest() == stats.oldest_revision && each.leases() == leases;
    });
    ASSERT_TRUE(found != survivors_.end())
        << "reopened at revision " << stats.revision << ", but "
        << survivors_.front().revision() << " was durable";
    model_ = *found;
    survivors_ = {model_};
    CheckSummary();
    CheckContents();
  }

  void CheckContents() {
    for (const Revision at : {model_.oldest(), model_.revision()}) {
      Lines got;
      Iterator it = db()->NewIterator({.revision = at});
      for (const KeyValue& kv : it) got.push_back(Line(kv));
      EXPECT_EQ(got, LinesOf(model_.At(at), {kZero, kZero})) << it.status();
      for (const auto& [key, record] : model_.At(at)) CheckDeadline(key, at);
    }
  }

  const Access access_;
  const std::set<std::string> keys_ = MakeKeys();
  Random random_;
  const bool syncs_;  // writes are durable by default
  const bool btree_;
  TestStore store_;
  std::unique_ptr<Db> read_only_;
  std::unique_ptr<Db> reader_;  // if set, calls go through it to read_only_
  Model model_;
  const bool has_deadlines_ = db()->GetWithDeadline("a").ok();
  // The states that a power loss may leave: the last durable one, and each
  // later one.
  std::vector<Model> survivors_ = {model_};
  bool losing_power_ = false;
  bool interrupted_ = false;  // a write failed for lack of power
  std::deque<std::string> values_;
  std::optional<ReadView> view_;
  std::unique_ptr<Walk> walk_;
};

class ModelTest : public testing::TestWithParam<Access> {};
INSTANTIATE_TEST_SUITE_P(, ModelTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(ModelTest, EveryResultMatchesTheModel) {
  const char* const wanted = std::getenv("STRATA_MODEL_SEEDS");
  const uint64_t seeds = wanted != nullptr ? std::stoull(wanted)
                         : !IsLocal()      ? 1
                                           : 4;
  const char* const start = std::getenv("SEED");
  const uint64_t first = (start != nullptr ? std::stoull(start) : 0) +
                         static_cast<uint64_t>(GetParam()) * seeds;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    ModelRun run(GetParam(), seed);
    for (int step = 0; step < 300 && !HasFailure(); ++step) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", step " << step);
      run.Step();
    }
  }
}

}  // namespace
}  // namespace strata::api_test
