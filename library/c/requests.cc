#include "library/c/requests.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include "base/format.h"
#include "base/strings.h"
#include "library/c/handles.h"
#include "library/c/times.h"

namespace strata::c {
namespace {

// No store accepts more. A larger size is usually a negative number.
constexpr size_t kBytesMax = INT32_MAX;
// These end the conversion of a transaction that contains itself. The store's
// own limits are checked later.
constexpr int kTxnDepthMax = 128;
constexpr size_t kTxnElementsMax = size_t{1} << 24;

// Indexed by the constants of c.h.
constexpr SortTarget kSortTargets[] = {SortTarget::kKey, SortTarget::kVersion,
                                       SortTarget::kCreate, SortTarget::kMod,
                                       SortTarget::kValue};
constexpr CompareResult kRelations[] = {
    CompareResult::kEqual, CompareResult::kGreater, CompareResult::kLess,
    CompareResult::kNotEqual};
// From STRATA_VERSION on.
constexpr CompareTarget kCompareTargets[] = {
    CompareTarget::kVersion, CompareTarget::kCreate, CompareTarget::kMod,
    CompareTarget::kValue, CompareTarget::kLease};

template <typename Enum, size_t kSize>
StatusOr<Enum> ToEnum(const Enum (&values)[kSize], int64_t index,
                      std::string_view name) {
  if (index >= 0 && index < std::ssize(values)) return values[index];
  return InvalidArgumentError(Format("{} has an invalid value", name));
}

StatusOr<Op> ToPut(const strata_op& op) {
  RETURN_IF_ERROR(CheckFlags(op.flags, STRATA_PREVIOUS | STRATA_IGNORE_VALUE |
                                           STRATA_IGNORE_LEASE | STRATA_TTL));
  ASSIGN_OR_RETURN(const std::string_view key, ToView(op.key, "key"));
  ASSIGN_OR_RETURN(const std::string_view value, ToView(op.value, "value"));
  std::optional<Duration> ttl;
  if ((op.flags & STRATA_TTL) != 0) {
    ASSIGN_OR_RETURN(ttl, ToTtl(op.ttl_ms));
  }
  return Op(PutRequest{.key = key,
                       .value = value,
                       .lease = LeaseId(op.lease),
                       .prev_kv = (op.flags & STRATA_PREVIOUS) != 0,
                       .ignore_value = (op.flags & STRATA_IGNORE_VALUE) != 0,
                       .ignore_lease = (op.flags & STRATA_IGNORE_LEASE) != 0,
                       .ttl = ttl});
}

}  // namespace

StatusOr<std::string_view> ToView(strata_bytes bytes, std::string_view name) {
  if (bytes.size == 0) return std::string_view();
  if (bytes.data == nullptr) return NullError(std::string(name) + ".data");
  if (bytes.size > kBytesMax) {
    return InvalidArgumentError(Format("{}.size is 2 GiB or more", name));
  }
  return std::string_view(bytes.data, bytes.size);
}

StatusOr<std::vector<std::string_view>> ToKeyViews(const strata_bytes* keys,
                                                   size_t count) {
  if (count > 0 && keys == nullptr) return NullError("keys");
  std::vector<std::string_view> views(count);
  for (size_t i = 0; i < count; ++i) {
    ASSIGN_OR_RETURN(views[i], ToView(keys[i], "key"));
  }
  return views;
}

StatusOr<std::vector<std::string>> ToStrings(const strata_bytes* list,
                                             size_t count, size_t max,
                                             const char* name) {
  if (list == nullptr && count > 0) return NullError(name);
  std::vector<std::string> strings;
  for (size_t i = 0; i < count && i <= max; ++i) {
    ASSIGN_OR_RETURN(strings.emplace_back(), ToView(list[i], name));
  }
  return strings;
}

Duration ToTimeout(int64_t milliseconds) {
  constexpr int64_t kMax = Duration::max() / std::chrono::milliseconds(1);
  if (milliseconds < 0 || milliseconds >= kMax) return Duration::max();
  return std::chrono::milliseconds(milliseconds);
}

Status CheckFlags(unsigned flags, unsigned allowed) {
  if ((flags & ~allowed) == 0) return Status::Ok();
  return InvalidArgumentError(
      Format("the flags {} do not apply to this call", flags & ~allowed));
}

Status CheckReserved(std::span<const int64_t> reserved) {
  if (std::all_of(reserved.begin(), reserved.end(),
                  [](int64_t field) { return field == 0; })) {
    return Status::Ok();
  }
  return InvalidArgumentError(
      "a reserved field is not 0; zero-initialize the struct");
}

StatusOr<IteratorOptions> ToIteratorOptions(const strata_scan* scan,
                                            unsigned allowed_flags) {
  IteratorOptions options;
  if (scan == nullptr) return options;
  RETURN_IF_ERROR(CheckReserved(scan->reserved));
  RETURN_IF_ERROR(CheckFlags(scan->flags, allowed_flags));
  ASSIGN_OR_RETURN(options.prefix, ToView(scan->prefix, "prefix"));
  ASSIGN_OR_RETURN(options.begin, ToView(scan->begin, "begin"));
  ASSIGN_OR_RETURN(options.end, ToView(scan->end, "end"));
  options.revision = Revision(scan->revision);
  options.keys_only = (scan->flags & STRATA_KEYS_ONLY) != 0;
  options.skip_gaps = (scan->flags & STRATA_SKIP_GAPS) != 0;
  return options;
}

StatusOr<GapOptions> ToGapOptions(const strata_scan* scan) {
  ASSIGN_OR_RETURN(const IteratorOptions keys, ToIteratorOptions(scan, 0));
  return GapOptions{.prefix = keys.prefix,
                    .begin = keys.begin,
                    .end = keys.end,
                    .revision = keys.revision};
}

StatusOr<KeyRange> RequestBuilder::ToKeys(strata_bytes key, strata_bytes end,
                                          unsigned flags) {
  KeyRange range;
  ASSIGN_OR_RETURN(range.key, ToView(key, "key"));
  ASSIGN_OR_RETURN(range.end, ToView(end, "end"));
  if ((flags & STRATA_WITHIN) != 0) {
    RETURN_IF_ERROR(CheckFlags(flags & STRATA_PREFIX, 0));
    constexpr std::string_view kZero("\0", 1);
    if (range.end == kZero) return KeyRange{.key = "\1", .end = "\1"};  // none
    return KeyRange{.key = range.key.empty() ? kZero : range.key,
                    .end = range.end.empty() ? kZero : range.end};
  }
  if ((flags & STRATA_PREFIX) == 0) return range;
  if (!range.end.empty()) {
    return InvalidArgumentError("end must be empty with STRATA_PREFIX");
  }
  range.end = prefix_ends_.emplace_front(PrefixEnd(range.key));
  if (range.key.empty()) range.key = std::string_view("\0", 1);
  return range;
}

StatusOr<Op> RequestBuilder::ToOp(const strata_op& op, int depth) {
  RETURN_IF_ERROR(CheckReserved(op.reserved));
  if (op.ttl_ms != 0 && (op.flags & STRATA_TTL) == 0) {
    return InvalidArgumentError("strata_op.ttl_ms needs the flag STRATA_TTL");
  }
  switch (op.type) {
    case STRATA_RANGE:
      return ToRange(op);
    case STRATA_PUT:
      return ToPut(op);
    case STRATA_DELETE: {
      RETURN_IF_ERROR(CheckFlags(
          op.flags, STRATA_PREFIX | STRATA_WITHIN | STRATA_PREVIOUS));
      ASSIGN_OR_RETURN(const KeyRange keys, ToKeys(op.key, op.end, op.flags));
      return Op(DeleteRangeRequest{
          .range = keys, .prev_kv = (op.flags & STRATA_PREVIOUS) != 0});
    }
    case STRATA_TXN:
      return ToTxn(op, depth);
    default:
      return InvalidArgumentError("strata_op.type has an invalid value");
  }
}

StatusOr<Op> RequestBuilder::ToRange(const strata_op& op) {
  RETURN_IF_ERROR(CheckFlags(
      op.flags, STRATA_PREFIX | STRATA_KEYS_ONLY | STRATA_COUNT_ONLY |
                    STRATA_UNCOUNTED | STRATA_DESCENDING));
  RangeRequest range{.limit = op.limit,
                     .revision = Revision(op.revision),
                     .keys_only = (op.flags & STRATA_KEYS_ONLY) != 0,
                     .count_only = (op.flags & STRATA_COUNT_ONLY) != 0,
                     .min_mod_revision = Revision(op.min_mod_revision),
                     .max_mod_revision = Revision(op.max_mod_revision),
                     .min_create_revision = Revision(op.min_create_revision),
                     .max_create_revision = Revision(op.max_create_revision),
                     .uncounted = (op.flags & STRATA_UNCOUNTED) != 0};
  if (range.uncounted && range.count_only) {
    return InvalidArgumentError(
        "a range cannot be both count_only and uncounted");
  }
  ASSIGN_OR_RETURN(range.range, ToKeys(op.key, op.end, op.flags));
  ASSIGN_OR_RETURN(range.sort_target,
                   ToEnum(kSortTargets, op.sort_by, "strata_op.sort_by"));
  if ((op.flags & STRATA_DESCENDING) != 0) {
    range.sort_order = SortOrder::kDescend;
  } else if (op.sort_by != STRATA_KEY) {
    range.sort_order = SortOrder::kAscend;
  }
  return Op(range);
}

StatusOr<Op> RequestBuilder::ToTxn(const strata_op& op, int depth) {
  RETURN_IF_ERROR(CheckFlags(op.flags, 0));
  if (depth >= kTxnDepthMax) {
    return InvalidArgumentError("transactions are nested too deeply");
  }
  auto txn = std::make_unique<TxnRequest>();
  RETURN_IF_ERROR(CountElements(op.compares, op.compare_count));
  for (const strata_compare& each : std::span(op.compares, op.compare_count)) {
    ASSIGN_OR_RETURN(txn->compare.emplace_back(), ToCompare(each));
  }
  ASSIGN_OR_RETURN(txn->success, ToOps(op.success, op.success_count, depth));
  ASSIGN_OR_RETURN(txn->failure, ToOps(op.failure, op.failure_count, depth));
  return Op(std::move(txn));
}

StatusOr<Compare> RequestBuilder::ToCompare(const strata_compare& compare) {
  RETURN_IF_ERROR(CheckFlags(compare.flags, STRATA_PREFIX));
  Compare converted{.number = compare.number};
  ASSIGN_OR_RETURN(converted.range,
                   ToKeys(compare.key, compare.end, compare.flags));
  ASSIGN_OR_RETURN(converted.value, ToView(compare.value, "value"));
  ASSIGN_OR_RETURN(converted.result, ToEnum(kRelations, compare.relation,
                                            "strata_compare.relation"));
  ASSIGN_OR_RETURN(
      converted.target,
      ToEnum(kCompareTargets, int64_t{compare.field} - STRATA_VERSION,
             "strata_compare.field"));
  return converted;
}

StatusOr<std::vector<Op>> RequestBuilder::ToOps(const strata_op* ops,
                                                size_t count, int depth) {
  RETURN_IF_ERROR(CountElements(ops, count));
  std::vector<Op> converted;
  for (const strata_op& op : std::span(ops, count)) {
    ASSIGN_OR_RETURN(Op each, ToOp(op, depth + 1));
    converted.push_back(std::move(each));
  }
  return converted;
}

Status RequestBuilder::CountElements(const void* array, size_t count) {
  if (array == nullptr && count > 0) {
    return NullError("an array of the transaction");
  }
  if (count > kTxnElementsMax - elements_) {
    return InvalidArgumentError(
        Format("the transaction has more than {} operations and compares",
               kTxnElementsMax));
  }
  elements_ += count;
  return Status::Ok();
}

}  // namespace strata::c
