#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "strata/c.h"
#include "strata/iterator.h"
#include "strata/keep.h"
#include "strata/requests.h"

// Validates the arguments of C calls and converts them to C++ requests.
namespace strata::c {

// `name` is the argument's, for the error.
StatusOr<std::string_view> ToView(strata_bytes bytes, std::string_view name);
StatusOr<std::vector<std::string_view>> ToKeyViews(const strata_bytes* keys,
                                                   size_t count);
// Copies a list that the library limits to `max` entries. It copies one more
// than that at most, which is enough for the library to refuse the list.
StatusOr<std::vector<std::string>> ToStrings(const strata_bytes* list,
                                             size_t count, size_t max,
                                             const char* name);
// Negative: no limit.
Duration ToTimeout(int64_t milliseconds);
Status CheckFlags(unsigned flags, unsigned allowed);
Status CheckReserved(std::span<const int64_t> reserved);
StatusOr<IteratorOptions> ToIteratorOptions(const strata_scan* scan,
                                            unsigned allowed_flags);
StatusOr<GapOptions> ToGapOptions(const strata_scan* scan);

// The requests borrow from the arguments and from this object. Use one for each
// call.
class RequestBuilder {
 public:
  // Applies STRATA_PREFIX and STRATA_WITHIN.
  StatusOr<KeyRange> ToKeys(strata_bytes key, strata_bytes end, unsigned flags);
  StatusOr<Op> ToOp(const strata_op& op, int depth = 0);
  StatusOr<Compare> ToCompare(const strata_compare& compare);

 private:
  StatusOr<Op> ToRange(const strata_op& op);
  StatusOr<Op> ToTxn(const strata_op& op, int depth);
  StatusOr<std::vector<Op>> ToOps(const strata_op* ops, size_t count,
                                  int depth);
  Status CountElements(const void* array, size_t count);

  std::forward_list<std::string> prefix_ends_;
  size_t elements_ = 0;  // operations and compares so far
};

}  // namespace strata::c
