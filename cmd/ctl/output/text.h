#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/cli/strings.h"
#include "base/strings.h"

// Formats values as etcdctl, a Go program, does.
namespace strata::ctl {

// Hexadecimal, 16 wide: filled with zeros for leases, "-000000000000001" for
// -1; with spaces for members and clusters.
std::string LeaseText(int64_t lease);
std::string PaddedId(uint64_t id);

using text::HumanBytes;

// Formats a range of strings as "[a b]".
template <typename Strings>
std::string ListText(const Strings& strings) {
  return "[" + Join(strings, " ") + "]";
}

}  // namespace strata::ctl
