#include "strata/transaction.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "base/status.h"
#include "strata/lock.h"
#include "strata/prefixed.h"
#include "tests/library/api/stores.h"

namespace strata::api_test::transactions {
namespace {

using Kind = Transaction::Outcome::Kind;
using Contents = std::map<std::string, std::string>;
using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

constexpr KeyRange kAll{"a", "z"};

std::string Listed(const std::vector<Record>& records) {
  std::string text;
  for (const Record& record : records) text += Text(*record) + " ";
  return text;
}

std::string Listed(const Contents& contents, const TransactionRange& read) {
  std::vector<Record> records;
  for (const auto& [key, value] : contents) {
    if (!read.range.Contains(key)) continue;
    records.push_back(Record::Copy({.key = key, .value = value}));
  }
  if (read.reverse) std::ranges::reverse(records);
  while (read.limit > 0 && std::ssize(records) > read.limit) records.pop_back();
  return Listed(records);
}

class TransactionTest : public ApiTest {
 protected:
  std::string Stored() {
    return Listed(Decode(db_->Range({.range = kAll}).value()).value());
  }
  // How often a transaction runs if `interfere` follows its first read.
  int Attempts(const TransactionRange& read,
               const std::function<void()>& interfere) {
    int attempts = 0;
    const auto body = [&](Transaction& txn) {
      RETURN_IF_ERROR(read.range.single() ? txn.Get(read.range.key).status()
                                          : txn.Range(read).status());
      const OutsideTransaction rival;
      if (attempts++ == 0) interfere();
      txn.Put("z", "written");
      return Status::Ok();
    };
    EXPECT_EQ(Transact(db_, body).status(), Status::Ok());
    return attempts;
  }
};
INSTANTIATE_TEST_SUITE_P(, TransactionTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(TransactionTest, ReadsItsOwnWritesAsAMapWould) {
  Random random(1);
  Contents model;
  const auto key = [&] {
    return std::string(1, static_cast<char>('b' + random.Below(8)));
  };
  for (int round = 0; round < 20; ++round) {
    const auto txn = Transaction::Begin(db_).value();
    for (int step = 0; step < 12; ++step) {
      const std::string begin = key(), end = key();
      const TransactionRange read{
          .range = {begin, std::string_view(end).substr(random.Below(4) == 0)},
          .limit = static_cast<int64_t>(random.Below(3)),
          .reverse = random.Below(2) == 0};
      if (const uint64_t dice = random.Below(8); dice < 4) {
        txn->Put(begin, model[begin] = std::to_string(round * 100 + step));
      } else if (dice == 4) {
        txn->DeleteRange(read.range);
        std::erase_if(model,
                      [&](auto& kv) { return read.range.Contains(kv.first); });
      } else {
        ASSERT_EQ(Listed(txn->Range(read).value()), Listed(model, read));
        ASSERT_EQ(txn->Get(end).value().has_value(), model.contains(end));
      }
    }
    ASSERT_EQ(txn->Commit(Duration::max()).value().kind, Kind::kCommitted);
    ASSERT_EQ(Stored(), Listed(model, {.range = kAll}));
    EXPECT_EQ(txn->Get("b").status().code(), Code::kFailedPrecondition);
  }
}

TEST_P(TransactionTest, ConflictsExactlyWithChangesOfWhatItRead) {
  for (const char* key : {"b", "d", "f", "h"}) Put(key, "0");
  const TransactionRange first{.range = kAll, .limit = 2};
  const TransactionRange last{.range = kAll, .limit = 1, .reverse = true};
  EXPECT_EQ(Attempts({.range = {"b"}}, [&] { Put("b", "0"); }), 2);
  EXPECT_EQ(Attempts({.range = {"b"}}, [&] { Put("d", "0"); }), 1);
  EXPECT_EQ(Attempts({.range = {"c"}}, [&] { Put("c", "0"); }), 2);
  EXPECT_EQ(Attempts({.range = {"c"}}, [&] { Delete("c"); }), 2);
  EXPECT_EQ(Attempts({.range = kAll}, [&] { Put("c", "0"); }), 2);
  EXPECT_EQ(Attempts({.range = kAll}, [&] { Delete("c"); }), 2);
  EXPECT_EQ(Attempts({.range = {"i", "k"}}, [&] { Put("j", "0"); }), 2);
  EXPECT_EQ(Attempts(first, [&] { Put("e", "0"); }), 1);
  EXPECT_EQ(Attempts(first, [&] { Put("c", "0"); }), 2);
  EXPECT_EQ(Attempts(last, [&] { Delete("h"); }), 1);
  EXPECT_EQ(Attempts(last, [&] { Put("k", "0"); }), 2);
}

TEST_P(TransactionTest, AnIteratorSeesTheWritesBetweenItsMoves) {
  Random random(2);
  Contents model;
  const auto key = [&] {
    return std::string(1, static_cast<char>('b' + random.Below(12)));
  };
  for (int round = 0; round < 20; ++round) {
    const auto txn = Transaction::Begin(db_).value();
    Iterator it = txn->NewIterator({.begin = "c", .end = "l"});
    std::string at;  // empty: it is invalid
    const auto expect = [&](const std::string& from, bool reverse) {
      auto next = model.lower_bound(reverse ? std::min<std::string>(from, "l")
                                            : std::max<std::string>(from, "c"));
      if (reverse) next = next == model.begin() ? model.end() : std::prev(next);
      const bool valid =
          next != model.end() && next->first >= "c" && next->first < "l";
      at = valid ? next->first : "";
      ASSERT_EQ(it.status(), Status::Ok());
      ASSERT_EQ(it.key(), at);
      ASSERT_EQ(it.value(), valid ? next->second : "");
    };
    for (int step = 0; step < 40 && !HasFatalFailure(); ++step) {
      const std::string a = key(), b = key();
      const uint64_t dice = random.Below(16);
      if (dice < 4) {
        txn->Put(a, model[a] = std::to_string(round * 100 + step));
      } else if (dice < 6) {
        txn->Delete(a);
        model.erase(a);
      } else if (dice == 6) {
        txn->DeleteWithin({.begin = a, .end = b});
        if (a < b) model.erase(model.lower_bound(a), model.lower_bound(b));
      } else if (dice == 7 || at.empty()) {
        step % 2 == 0 ? it.Seek(a) : it.SeekForPrev(a);
        expect(step % 2 == 0 ? a : a + '\0', step % 2 != 0);
      } else {
        round % 2 == (dice == 8 ? 1 : 0) ? it.Next() : it.Prev();
        const bool reverse = round % 2 != (dice == 8 ? 1 : 0);
        expect(reverse ? at : at + '\0', reverse);
      }
    }
    ASSERT_EQ(txn->Commit(Duration::max()).value().kind, Kind::kCommitted);
    ASSERT_EQ(Stored(), Listed(model, {.range = kAll}));
    it.SeekToFirst();
    EXPECT_EQ(it.status().code(), Code::kFailedPrecondition);
  }
}

TEST_P(TransactionTest, AnIteratorConflictsOnlyWithWhatItHasPassed) {
  const auto attempts = [&](bool reverse, const std::function<void()>& rival) {
    CHECK_OK(db_->DeleteWithin({.begin = "a"}).status());
    for (const char* key : {"b", "d", "f", "h"}) Put(key, "0");
    int count = 0;
    const auto body = [&](Transaction& txn) {
      Iterator it = txn.NewIterator({.end = "x"});
      reverse ? it.SeekToLast() : it.SeekToFirst();
      reverse ? it.Prev() : it.Next();
      const OutsideTransaction outside;
      if (count++ == 0) rival();
      txn.Put("z", "");
      return it.status();
    };
    EXPECT_EQ(Transact(db_, body).status(), Status::Ok());
    return count;
  };
  EXPECT_EQ(attempts(false, [&] { Put("a", ""); }), 2);
  EXPECT_EQ(attempts(false, [&] { Delete("d"); }), 2);
  EXPECT_EQ(attempts(false, [&] { Put("e", ""); }), 1);
  EXPECT_EQ(attempts(true, [&] { Put("g", ""); }), 2);
  EXPECT_EQ(attempts(true, [&] { Delete("h"); }), 2);
  EXPECT_EQ(attempts(true, [&] { Delete("d"); }), 1);
  EXPECT_EQ(attempts(true, [&] { Put("y", ""); }), 1);
}

TEST_P(TransactionTest, DeleteWithinTakesWhatAnIteratorLists) {
  const std::string_view zero("\0", 1);
  for (const IteratorOptions& bounds :
       std::vector<IteratorOptions>{{.begin = "c"},
                                    {.end = "c"},
                                    {.begin = zero, .end = zero},
                                    {.begin = "d", .end = "c"},
                                    {.prefix = "c", .begin = "cc"},
                                    {}}) {
    for (int way = 0; way < 3; ++way) {
      Contents rest;
      for (const char* key : {"b", "c", "cc", "d"}) Put(key, rest[key] = "0");
      for (const KeyValue& kv : db_->NewIterator(bounds))
        rest.erase(std::string(kv.key));
      const auto body = [&](Transaction& txn) {
        txn.DeleteWithin(bounds);
        return Status::Ok();
      };
      ASSERT_EQ(way == 0 ? db_->DeleteWithin(bounds).status()
                : way == 1
                    ? db_->Write(WriteBatch().DeleteWithin(bounds)).status()
                    : Transact(db_, body).status(),
                Status::Ok());
      EXPECT_EQ(Stored(), Listed(rest, {.range = kAll}));
    }
  }
}

TEST_P(TransactionTest, IsExclusiveOnlyWhereItCanBe) {
  const auto add = [](Transaction& txn) {
    return txn.Increment("n", 1).status();
  };
  const bool can = IsLocal() && GetParam() != Access::kWrapped;
  EXPECT_EQ(Transact(db_, add, {.exclusive = true}).status().code(),
            can ? Code::kOk : Code::kUnimplemented);
  EXPECT_EQ(Stored(), can ? "n=1 " : "");
}

TEST_P(TransactionTest, ReadsOneRevisionAlsoAcrossACompaction) {
  const Revision first = Put("b", "old");
  int attempts = 0;
  bool compact = false;
  std::string seen;
  const auto body = [&](Transaction& txn) {
    RETURN_IF_ERROR(txn.Get("c").status());
    if (attempts++ == 0) {
      const OutsideTransaction rival;
      const Revision last = Put("b", compact ? "newest" : "new");
      if (compact) RETURN_IF_ERROR(db_->Compact(last));
    }
    ASSIGN_OR_RETURN(const std::optional<Record> record, txn.Get("b"));
    seen = Text(**record);
    return Status::Ok();
  };
  EXPECT_EQ(Transact(db_, body).value(), first);
  EXPECT_EQ(std::pair(attempts, seen), std::pair(1, std::string("b=old")));
  attempts = 0;
  compact = true;
  EXPECT_EQ(Transact(db_, body).status(), Status::Ok());
  EXPECT_EQ(std::pair(attempts, seen), std::pair(2, std::string("b=newest")));
}

TEST_P(TransactionTest, WritesNothingAfterAnError) {
  const auto fails = [&](const std::function<Status(Transaction&)>& rest) {
    const auto body = [&](Transaction& txn) {
      txn.Put("b", "lost");
      return rest(txn);
    };
    return Transact(db_, body).status();
  };
  EXPECT_EQ(fails([](auto&) { return NotFoundError("own"); }),
            NotFoundError("own"));
  const Status previous = fails([](Transaction& txn) {
    txn.Put({.key = "c", .prev_kv = true});
    return Status::Ok();
  });
  EXPECT_EQ(previous.code(), Code::kInvalidArgument);
  Fill(128, "");
  const auto read_all = [](Transaction& txn) {
    return txn.Range({.range = {"k", "l"}}).status();
  };
  if (!IsLocal() && TestedKind() != DbKind::kShared) {
    EXPECT_EQ(fails(read_all).reason(), Reason::kTooManyOps);
  }
  EXPECT_EQ(Transact(db_, read_all).status(), Status::Ok());
  EXPECT_EQ(Text(db_->Get("b")), "(none)");
  EXPECT_EQ(Transact(db_, nullptr).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(Transact(nullptr, read_all).status().code(),
            Code::kInvalidArgument);
}

TEST_P(TransactionTest, AFormerHolderOfALockCannotWrite) {
  SessionKeeper keeper;
  const auto session =
      Session::Open(db_, &keeper, {.ttl_seconds = 1000}).value();
  NamedLock lock(*session, "LOCK");
  ASSERT_EQ(lock.Lock(), Status::Ok());
  const auto body = [&](Transaction& txn) {
    txn.Require(lock.StillHeld());
    return txn.Increment("n", 1).status();
  };
  EXPECT_EQ(Transact(db_, body).status(), Status::Ok());
  ASSERT_EQ(db_->RevokeLease(session->lease()), Status::Ok());
  EXPECT_EQ(Transact(db_, body).status().reason(), Reason::kRequirementFailed);
  EXPECT_EQ(Stored(), "n=1 ");
}

TEST_P(TransactionTest, NamesTheLockOfAnotherStore) {
  DbOptions options;
  options.in_memory = true;
  const auto other = Db::Open("", options).value();
  SessionKeeper keeper;
  const auto session = Session::Open(other.get(), &keeper).value();
  NamedLock lock(*session, "LOCK");
  ASSERT_EQ(lock.Lock(), Status::Ok());
  const Status error = Transact(db_, [&](Transaction& txn) {
                         txn.Require(lock.StillHeld());
                         return Status::Ok();
                       }).status();
  EXPECT_EQ(error.reason(), Reason::kRequirementFailed);
  EXPECT_NE(error.message().find("another store"), std::string::npos) << error;
}

TEST_P(TransactionTest, RefusesAWritePastTheTransaction) {
  // The store cannot tell that a program's own subclass wraps it.
  if (GetParam() == Access::kWrapped) return;
  const Revision before = Put("b", "0");
  TxnRequest put;
  put.failure.emplace_back(PutRequest{.key = "c"});
  const auto body = [&](Transaction& txn) {
    for (const Status& status :
         {db_->Put("c", "").status(), db_->Delete("b").status(),
          db_->Write(WriteBatch().Put("c", "")).status(),
          db_->Txn(put).status(), db_->Increment("b").status(),
          db_->By("ann")->Put("c", "").status(),
          Prefixed(db_, "c")->Put("c", "").status(),
          db_->Revert(before).status()}) {
      EXPECT_EQ(status.reason(), Reason::kOwnWrite) << status;
    }
    return txn.Increment("b", 1).status();
  };
  EXPECT_EQ(Transact(db_, body).value(), before + 1);
  EXPECT_EQ(Stored(), "b=1 ");
}

TEST_P(TransactionTest, AFunctionMayReadLockAndWriteDeliberately) {
  DbOptions options;
  options.in_memory = true;
  const auto other = Db::Open("", options).value();
  SessionKeeper keeper;
  const auto session = Session::Open(db_, &keeper).value();
  const auto body = [&](Transaction& txn) {
    txn.Put("b", "lost");
    RETURN_IF_ERROR(db_->Txn(TxnRequest()).status());
    RETURN_IF_ERROR(other->Put("c", "").status());
    NamedLock lock(*session, "LOCK");
    RETURN_IF_ERROR(lock.Lock());
    RETURN_IF_ERROR(lock.Unlock());
    std::thread([&] { Put("c", "thread"); }).join();
    const OutsideTransaction deliberate;
    RETURN_IF_ERROR(db_->Increment("log").status());
    return NotFoundError("own");
  };
  EXPECT_EQ(Transact(db_, body).status(), NotFoundError("own"));
  EXPECT_EQ(Stored(), "c=thread log=1 ");
}

TEST(TransactionLimitTest, ADeletedRangeCountsAsOneWrite) {
  DbOptions options;
  options.max_txn_ops = 128;
  TestStore store(Access::kPrefixed, options);
  const auto replace = [&](int first, int puts) {
    return Transact(store.db(), [&](Transaction& txn) {
      txn.DeleteRange({"k", "l"});
      for (int i = 0; i < puts; ++i) {
        txn.Put("k" + std::to_string(first + 2 * i), "");
      }
      return txn.Get("other").status();
    });
  };
  const Revision first = replace(1000, 127).value();
  EXPECT_EQ(replace(1001, 127).value(), first + 1);
  EXPECT_EQ(store.db()->Range({.range = {"k", "l"}}).value().count, 127);
  if (TestedKind() == DbKind::kShared) return;  // it has its own options
  EXPECT_EQ(replace(1000, 128).status().reason(), Reason::kTooManyOps);
}

TEST_P(TransactionTest, IncrementChecksTheNumber) {
  EXPECT_EQ(db_->Increment("n").value(), 1);
  EXPECT_EQ(db_->Increment("n", -3).value(), -2);
  EXPECT_EQ(db_->Increment("n", INT64_MIN).status().code(), Code::kOutOfRange);
  for (const char* text : {"", "1.5", "x", "99999999999999999999"}) {
    Put("n", text);
    EXPECT_EQ(db_->Increment("n").status().code(), Code::kFailedPrecondition);
  }
}

TEST_P(TransactionTest, ALoserGoesFirstUntilItsTurnExpires) {
  if (GetParam() != Access::kDirect) return;
  const auto prefixed = Prefixed(db_, "n");
  const auto loser = Transaction::Begin(db_).value();
  ASSERT_TRUE(loser->Increment("n1", 1).ok());
  // In a shared store, one that reads only keys first tries without a turn.
  ASSERT_TRUE(loser->Range({.range = {"a", "b"}}).ok());
  Put("n1", "10");
  const auto lost = steady_clock::now();
  ASSERT_EQ(loser->Commit(Duration()).value().kind, Kind::kRetry);

  const auto unrelated = Transaction::Begin(db_).value();
  ASSERT_TRUE(unrelated->Increment("n2", 1).ok());
  EXPECT_EQ(unrelated->Commit(Duration()).value().kind, Kind::kCommitted);
  EXPECT_EQ(prefixed->Increment("1").value(), 11);
  EXPECT_GE(steady_clock::now() - lost, seconds(2));
}

// MinimalDb has a queue of its own, as another process has.
TEST_P(TransactionTest, FastTransactionsDoNotStarveASlowOne) {
  MinimalDb process(db_);
  for (Db* const rival : {db_, static_cast<Db*>(&process)}) {
    std::atomic<bool> done = false;
    std::atomic<int> commits = 0;
    std::thread fast([&] {
      for (; !done; ++commits) {
        EXPECT_EQ(rival->Increment("n").status(), Status::Ok());
        std::this_thread::sleep_for(milliseconds(5));
      }
    });
    while (commits == 0) std::this_thread::sleep_for(milliseconds(1));
    const auto slow = [&](Transaction& txn) {
      RETURN_IF_ERROR(txn.Increment("n", 1).status());
      const int before = commits;
      for (int i = 0; i < 200 && commits < before + 2; ++i) {
        std::this_thread::sleep_for(milliseconds(1));
      }
      return Status::Ok();
    };
    EXPECT_EQ(Transact(db_, slow, {.attempts_max = 40}).status(), Status::Ok());
    done = true;
    fast.join();
  }
}

// Concurrent transfers between accounts that are also opened and closed, and a
// checker of their history.
class Bank {
 public:
  // Runs `count` transactions. Others are run inside some, so that there are
  // conflicts on any schedule.
  void Run(Db* db, uint64_t seed, int count) {
    Random random(seed);
    for (int i = 0; i < count; ++i) RunOne(db, &random, /*interfere=*/true);
  }

  // Replays the history in the order of its revisions, in which each
  // transaction must have read what the earlier ones wrote.
  Status Check() {
    std::ranges::sort(history_, {}, [](const Entry& entry) {
      return std::pair(entry.revision, entry.writes.empty());
    });
    Contents state;
    for (const Entry& entry : history_) {
      for (const auto& [begin, end, seen] : entry.reads) {
        const std::string serial = Listed(state, {.range = {begin, end}});
        if (seen == serial) continue;
        return DataLossError(
            std::string("read ").append(seen).append("for ").append(serial));
      }
      for (const auto& [key, value] : entry.writes) {
        state[key] = value;
        if (value.empty()) state.erase(key);
      }
    }
    return Status::Ok();
  }

 private:
  struct Entry {
    Revision revision;
    std::vector<std::tuple<std::string, std::string, std::string>> reads;
    Contents writes;  // an empty value is a delete
  };

  void RunOne(Db* db, Random* random, bool interfere) {
    Entry entry;
    const auto body = [&](Transaction& txn) {
      entry = {};
      RETURN_IF_ERROR(Decide(&txn, random, &entry));
      const OutsideTransaction rival;
      if (std::exchange(interfere, false)) RunOne(db, random, false);
      for (const auto& [key, value] : entry.writes) {
        value.empty() ? txn.Delete(key) : txn.Put(key, value);
      }
      return Status::Ok();
    };
    entry.revision = Transact(db, body).value();
    const std::lock_guard lock(mutex_);
    history_.push_back(std::move(entry));
  }

  static Status Decide(Transaction* txn, Random* random, Entry* entry) {
    const auto sum = [&](const KeyRange& range) -> StatusOr<int> {
      std::vector<Record> records;
      if (range.single()) {
        ASSIGN_OR_RETURN(std::optional<Record> record, txn->Get(range.key));
        if (record) records.push_back(*record);
      } else {
        ASSIGN_OR_RETURN(records, txn->Range({.range = range}));
      }
      entry->reads.emplace_back(range.key, range.end, Listed(records));
      int total = 0;
      for (const Record& each : records) {
        total += std::stoi(std::string(each->value));
      }
      return total;
    };
    const uint64_t first = random->Below(5);
    const std::string from = "b" + std::to_string(first);
    const std::string to =
        "b" + std::to_string((first + 1 + random->Below(4)) % 5);
    const uint64_t dice = random->Below(6);
    if (dice >= 3) {  // an audit, which may be recorded
      ASSIGN_OR_RETURN(const int total, sum({"b", "c"}));
      if (dice > 3) entry->writes["total"] = std::to_string(total);
      return Status::Ok();
    }
    ASSIGN_OR_RETURN(const int source, sum({from}));
    ASSIGN_OR_RETURN(const int target, sum({to}));
    const int amount = dice == 0 ? 7 : source;  // all of it closes the account
    entry->writes[from] = dice == 0 ? std::to_string(source - amount) : "";
    entry->writes[to] = std::to_string(target + amount);
    return Status::Ok();
  }

  std::mutex mutex_;
  std::vector<Entry> history_;
};

TEST_P(TransactionTest, ConcurrentTransfersAreSerializable) {
  Bank bank;
  Db* const other = store_.other();
  std::vector<std::thread> threads;
  threads.reserve(4);
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&, i] { bank.Run(i < 2 ? db_ : other, i, 6); });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(bank.Check(), Status::Ok());
}

// The injected bug: a commit loses some of its compares.
class CarelessDb : public MinimalDb {
 public:
  using Lost = bool (*)(const Compare&);
  CarelessDb(Db* db, Lost lost) : MinimalDb(db), lost_(lost) {}

  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    auto& compares = const_cast<std::vector<Compare>&>(request.compare);
    std::erase_if(compares, lost_);
    return MinimalDb::Txn(request);
  }

 private:
  const Lost lost_;
};

TEST(TransactionCheckerTest, FindsLostUpdatesAndPhantoms) {
  if (!IsLocal()) return;
  const auto check = [](CarelessDb::Lost lost) {
    TestStore store(Access::kDirect);
    CarelessDb db(store.db(), lost);
    Bank bank;
    bank.Run(&db, 1, 300);
    return bank.Check().code();
  };
  EXPECT_EQ(check([](const Compare&) { return false; }), Code::kOk);
  EXPECT_EQ(check([](const Compare& each) { return each.range.single(); }),
            Code::kDataLoss);
  EXPECT_EQ(check([](const Compare& each) { return !each.range.single(); }),
            Code::kDataLoss);
}

}  // namespace
}  // namespace strata::api_test::transactions
