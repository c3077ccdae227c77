#ifndef STRATA_INCLUDE_STRATA_REQUESTS_H_
#define STRATA_INCLUDE_STRATA_REQUESTS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <variant>
#include <vector>

#include "strata/types.h"

// What the store is asked and what it answers, as plain values. Requests borrow
// their bytes from the caller; results borrow theirs from what `pin` keeps.
namespace strata {

// etcd's rule for ranges: an empty `end` is the one key; "\0" is all from `key`
// on; otherwise [key, end).
struct KeyRange {
  std::string_view key{};
  std::string_view end{};

  bool single() const { return end.empty(); }
  bool open_ended() const { return end.size() == 1 && end[0] == '\0'; }
  bool Contains(std::string_view k) const {
    if (single()) return k == key;
    return k >= key && (open_ended() || k < end);
  }
};

struct KeyValue {
  std::string_view key{};
  Revision create_revision{};
  Revision mod_revision{};
  int64_t version = 0;
  std::string_view value{};
  LeaseId lease{};
};

enum class SortOrder { kNone, kAscend, kDescend };
enum class SortTarget { kKey, kVersion, kCreate, kMod, kValue };

struct RangeRequest {
  KeyRange range{};
  int64_t limit = 0;    // 0: all
  Revision revision{};  // <= 0: the current one
  SortOrder sort_order = SortOrder::kNone;
  SortTarget sort_target = SortTarget::kKey;
  bool keys_only = false;
  bool count_only = false;
  // 0: no bound; inclusive.
  Revision min_mod_revision{}, max_mod_revision{};
  Revision min_create_revision{}, max_create_revision{};
  // For one that is read in pieces, each from the last key of the one before:
  bool uncounted = false;  // `count` is not wanted: it may need all the keys
  // Of key-values; fewer are `more`, but at least one comes. 0: no bound.
  uint64_t max_bytes = 0;
};

// A sequence of KeyValues:
//
//   for (const strata::KeyValue& kv : result) Print(kv.key, kv.value);
//
// Keys and values are valid while the result, or a copy of it, exists.
struct RangeResult {
  // The position of a range-based for loop.
  struct Position {
    using value_type = KeyValue;
    using difference_type = std::ptrdiff_t;

    KeyValue operator*() const { return (*result)[index]; }
    Position& operator++() {
      ++index;
      return *this;
    }
    Position operator++(int) { return {result, index++}; }
    bool operator==(const Position&) const = default;

    const RangeResult* result = nullptr;
    size_t index = 0;
  };
  Position begin() const { return {this, 0}; }
  Position end() const { return {this, size()}; }
  size_t size() const { return kvs.size(); }
  bool empty() const { return kvs.empty(); }
  // Returns an empty KeyValue if `index` is not below size().
  KeyValue operator[](size_t index) const;

  // The KeyValues in their stored encoding (mvccpb.KeyValue). A Db returns
  // DataLoss rather than one that is invalid.
  std::vector<std::string_view> kvs;
  bool more = false;                // a limit left out further keys
  int64_t count = 0;                // in the range, before limit and filters
  Revision revision{};              // of the store when the range was read
  std::shared_ptr<const void> pin;  // owns the bytes of `kvs`
};

struct PutRequest {
  std::string_view key{};
  std::string_view value{};
  LeaseId lease{};
  bool prev_kv = false;
  bool ignore_value = false;  // keep the value, which must exist
  bool ignore_lease = false;  // keep the lease
};

struct PutResult {
  Revision revision{};
  RangeResult prev;  // one or none; only if asked for
};

struct DeleteRangeRequest {
  KeyRange range{};
  bool prev_kv = false;
};

struct DeleteRangeResult {
  Revision revision{};  // unchanged if nothing was deleted
  int64_t deleted = 0;
  RangeResult prev;  // only if asked for
};

enum class CompareResult { kEqual, kGreater, kLess, kNotEqual };
enum class CompareTarget { kVersion, kCreate, kMod, kValue, kLease };

// Holds if it holds for every key of the range. Where there is no key, be it a
// missing one or an empty range, version, create, mod and lease compare as 0,
// and a compare of the value fails whatever it asks.
struct Compare {
  KeyRange range{};
  CompareResult result = CompareResult::kEqual;
  CompareTarget target = CompareTarget::kVersion;
  int64_t number = 0;  // for all targets but kValue
  std::string_view value{};
};

struct TxnRequest;
using Op = std::variant<RangeRequest, PutRequest, DeleteRangeRequest,
                        std::unique_ptr<TxnRequest>>;
struct TxnRequest {
  std::vector<Compare> compare;
  std::vector<Op> success;
  std::vector<Op> failure;
};

struct TxnResult;
using OpResult = std::variant<RangeResult, PutResult, DeleteRangeResult,
                              std::unique_ptr<TxnResult>>;
struct TxnResult {
  Revision revision{};  // 0 in a nested one, as etcd leaves it
  bool succeeded = false;
  std::vector<OpResult> responses;
};

// The id by which a client names one of the watchers on its stream.
using WatchId = TaggedInt<struct WatchIdTag, int64_t>;
// Stands for all watchers of a stream, or for none.
inline constexpr WatchId kNoWatchId(-1);

struct WatchRequest {
  KeyRange range{};  // an empty key means the smallest one
  // The first revision whose events are wanted, past or future; 0: from now on.
  Revision start{};
  WatchId id{};  // 0: the smallest one not given out yet
  bool prev_kv = false;
  bool progress_notify = false;  // be told of the revision when nothing happens
  bool no_put = false;           // leave out such events
  bool no_delete = false;
  bool fragment = false;  // for the caller, which encodes the responses
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_REQUESTS_H_
