#pragma once

#include <cstdint>
#include <string>

namespace strata::bench {

inline constexpr double kMebibyte = 1 << 20;

// Three significant digits or more: "0.125", "12.5", "1,250". A whole number
// has no fraction.
std::string FormatNumber(double value);
// "850 ns", "12.5 µs", "100 ms", "1.25 s"
std::string FormatLatency(double nanoseconds);
// "512 B", "1.50 MiB"
std::string FormatBytes(uint64_t bytes);

}  // namespace strata::bench
