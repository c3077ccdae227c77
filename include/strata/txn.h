#ifndef STRATA_INCLUDE_STRATA_TXN_H_
#define STRATA_INCLUDE_STRATA_TXN_H_

#include <concepts>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "strata/db.h"
#include "strata/keys.h"

// A builder for transactions that owns its strings:
//
//   auto answer = Txn()
//                     .If(Version("color") == 0)
//                     .Then(Put("color", "blue"))
//                     .Else(Get("color"))
//                     .Commit(db);
//   if (!answer.ok()) return Fail(answer.status());
//   if (!answer->succeeded) Print(answer->record(0));  // the existing value
//
// and Update, a read-modify-write that retries on conflicts:
//
//   Update(db, "visits", [](std::optional<std::string_view> now) {
//     return std::to_string(Number(now.value_or("0")) + 1);
//   });
//
// docs/examples/txn.cc is a complete program. The types here are copyable
// values, and are not thread-safe.
namespace strata {

// A condition on a key, or on every key of a range. Compare
// (<strata/requests.h>) says how missing keys compare.
class Condition {
 public:
  // Copies what `compare` borrows. Implicit, for If(lock.StillHeld()).
  Condition(const Compare& compare);  // NOLINT

  // Borrows from this object.
  Compare compare() const;

 private:
  Compare compare_;  // its strings are not to be used
  Keys keys_;
  std::string value_;
};

// The left side of a comparison: one field of a key. T is the type of the right
// side.
template <typename T>
class Looked {
 public:
  Looked(Keys keys, CompareTarget target)
      : keys_(std::move(keys)), target_(target) {}

  Condition operator==(const T& other) const {
    return Compared(CompareResult::kEqual, other);
  }
  Condition operator!=(const T& other) const {
    return Compared(CompareResult::kNotEqual, other);
  }
  Condition operator<(const T& other) const {
    return Compared(CompareResult::kLess, other);
  }
  Condition operator>(const T& other) const {
    return Compared(CompareResult::kGreater, other);
  }

 private:
  Condition Compared(CompareResult result, const T& other) const {
    Compare compare{
        .range = keys_.range(), .result = result, .target = target_};
    if constexpr (std::is_same_v<T, std::string_view>) {
      compare.value = other;
    } else if constexpr (std::is_same_v<T, int64_t>) {
      compare.number = other;
    } else {
      compare.number = other.value();
    }
    return compare;
  }

  Keys keys_;
  CompareTarget target_;
};

// The number of writes since the key was created; 0 if it does not exist.
Looked<int64_t> Version(std::string_view key);
Looked<Revision> CreateRevision(std::string_view key);
Looked<Revision> ModRevision(std::string_view key);
Looked<std::string_view> Value(std::string_view key);
Looked<LeaseId> Lease(std::string_view key);
// The same for every key of a range.
Looked<int64_t> Version(Keys keys);
Looked<Revision> CreateRevision(Keys keys);
Looked<Revision> ModRevision(Keys keys);
Looked<std::string_view> Value(Keys keys);
Looked<LeaseId> Lease(Keys keys);

class Txn;

// One operation of a transaction.
class Action {
 public:
  // These copy the request's bytes.
  explicit Action(const RangeRequest& request);
  explicit Action(const PutRequest& request);
  explicit Action(const DeleteRangeRequest& request);
  explicit Action(Txn txn);

  // Borrows from this object.
  Op op() const;

 private:
  std::variant<RangeRequest, PutRequest, DeleteRangeRequest> request_;
  Keys keys_;
  std::string value_;
  std::shared_ptr<const Txn> nested_;  // shared by copies; never changed
};

// The overloads that take a request offer all of its options:
// Get({.range = {"a"}, .keys_only = true}).
Action Get(std::string_view key);
Action Get(const Keys& keys);
Action Get(const RangeRequest& request);
Action Put(std::string_view key, std::string_view value, LeaseId lease = {});
Action Put(const PutRequest& request);
// A put whose key expires: Put("session", "alice", std::chrono::hours(2)).
template <std::convertible_to<Duration> Ttl>
Action Put(std::string_view key, std::string_view value, Ttl ttl) {
  return Put(PutRequest{.key = key, .value = value, .ttl = Duration(ttl)});
}
Action Delete(std::string_view key);
Action Delete(const Keys& keys);
Action Delete(const DeleteRangeRequest& request);

// The result of one operation.
struct TxnAnswer;
struct ActionAnswer {
  // The keys that a Get found, or that a Put or Delete with `prev_kv` replaced.
  std::vector<Record> records = {};
  int64_t count = 0;  // keys in a Get's range, or deleted by a Delete
  bool more = false;  // a Get stopped at its limit
  std::shared_ptr<const TxnAnswer> nested = nullptr;  // of a nested Txn
};

struct TxnAnswer {
  // True if all conditions held and Then was applied; false if Else was.
  bool succeeded = false;
  // The store's revision afterwards; 0 in a nested transaction.
  Revision revision{};
  std::vector<ActionAnswer> actions = {};  // one for each applied operation

  // The first record of an operation; nullopt if it has none.
  std::optional<Record> record(size_t action) const;
};

// An atomic transaction; its changes share one revision. Without an If, Then is
// applied. A server accepts 128 operations by default, and each key may be
// written only once.
class Txn {
 public:
  // Each may be called more than once, and appends.
  template <typename... Conditions>
  Txn& If(Conditions... conditions) {
    (conditions_.push_back(std::move(conditions)), ...);
    return *this;
  }
  template <typename... Actions>
  Txn& Then(Actions... actions) {
    (success_.push_back(Action(std::move(actions))), ...);
    return *this;
  }
  template <typename... Actions>
  Txn& Else(Actions... actions) {
    (failure_.push_back(Action(std::move(actions))), ...);
    return *this;
  }

  // Borrows from this object.
  TxnRequest request() const;

  // Errors are those of Db::Txn.
  StatusOr<TxnAnswer> Commit(Db* db) const;

 private:
  std::vector<Condition> conditions_;
  std::vector<Action> success_;
  std::vector<Action> failure_;
};

// Copies and decodes everything in `result`.
StatusOr<TxnAnswer> Decode(const TxnResult& result);

// The same as db->Update(key, edit, attempts_max).
StatusOr<Revision> Update(Db* db, std::string_view key, const Edit& edit,
                          int attempts_max = kUpdateAttemptsMax);

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_TXN_H_
