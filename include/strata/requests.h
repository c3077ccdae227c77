#ifndef STRATA_INCLUDE_STRATA_REQUESTS_H_
#define STRATA_INCLUDE_STRATA_REQUESTS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "strata/types.h"

// Requests and results, as plain values. A request points into the caller's
// memory; a result points into memory that its `pin` keeps alive.
namespace strata {

// A range as in etcd: an empty `end` selects only `key`, "\0" selects all keys
// >= `key`, and any other value selects [key, end).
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
  int64_t limit = 0;    // 0: no limit
  Revision revision{};  // <= 0: the current revision
  SortOrder sort_order = SortOrder::kNone;
  SortTarget sort_target = SortTarget::kKey;
  bool keys_only = false;
  bool count_only = false;
  // Inclusive bounds; 0 means no bound.
  Revision min_mod_revision{}, max_mod_revision{};
  Revision min_create_revision{}, max_create_revision{};
  // For reading a range in pages, each continuing after the previous one:
  bool uncounted = false;  // skip `count`, which may scan the whole range
  // Limit on the total size of the key-values returned (0: none). Sets `more`
  // if it cuts the result short. At least one key-value is returned.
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

inline constexpr Duration kTtlMax = std::chrono::hours(100 * 365 * 24);

inline constexpr size_t kAuthorBytesMax = 256;  // see Db::By

struct PutRequest {
  std::string_view key{};
  std::string_view value{};
  LeaseId lease{};
  bool prev_kv = false;
  bool ignore_value = false;  // keep the value; the key must exist
  bool ignore_lease = false;  // keep the lease, and without `ttl` the deadline
  // The key is deleted this long after the put, by the wall clock, unless it is
  // written again. More than zero, and at most kTtlMax; else InvalidArgument.
  std::optional<Duration> ttl = std::nullopt;
};

struct PutResult {
  Revision revision{};
  RangeResult prev;  // the previous key-value, if any; needs prev_kv
};

struct DeleteRangeRequest {
  KeyRange range{};
  bool prev_kv = false;
};

struct DeleteRangeResult {
  Revision revision{};  // unchanged if nothing was deleted
  int64_t deleted = 0;
  RangeResult prev;  // the deleted key-values; needs prev_kv
};

enum class CompareResult { kEqual, kGreater, kLess, kNotEqual };
enum class CompareTarget { kVersion, kCreate, kMod, kValue, kLease };

// Succeeds if the comparison is true for every key in the range. If the range
// contains no key, version, create, mod and lease compare as 0, and a value
// comparison always fails.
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
  Revision revision{};  // 0 in a nested transaction, as in etcd
  bool succeeded = false;
  std::vector<OpResult> responses;
};

// Identifies a watcher within its stream.
using WatchId = TaggedInt<struct WatchIdTag, int64_t>;
// Refers to no particular watcher: to all watchers of a stream, or to none.
inline constexpr WatchId kNoWatchId(-1);

struct WatchRequest {
  KeyRange range{};  // an empty key means the smallest key
  // The first revision to deliver, past or future; 0: the next revision.
  Revision start{};
  WatchId id{};  // 0: assign the next unused ID
  bool prev_kv = false;
  bool progress_notify = false;  // report the revision while idle
  bool no_put = false;           // omit put events
  bool no_delete = false;
  bool fragment = false;  // used by the caller that encodes the responses
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_REQUESTS_H_
