#ifndef STRATA_CMD_LINE_NUMBERS_H_
#define STRATA_CMD_LINE_NUMBERS_H_

#include <cstdint>
#include <string>

#include "base/status.h"

// Numbers among the arguments, with the words of Go's strconv for those that
// are none: etcdctl passes them on.
namespace strata {

// `base` is 10 or 16, without a prefix.
StatusOr<int64_t> ParseInt(const std::string& text, int base);
StatusOr<uint64_t> ParseUint(const std::string& text, int base);

// strconv.ParseInt: parsing "x": invalid syntax
Status NumberError(const std::string& function, const std::string& text,
                   bool out_of_range);

}  // namespace strata

#endif  // STRATA_CMD_LINE_NUMBERS_H_
