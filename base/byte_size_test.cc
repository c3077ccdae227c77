#include "base/byte_size.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace strata {
namespace {

std::string Size(std::string_view text) {
  const StatusOr<uint64_t> bytes = ParseByteSize(text);
  return bytes.ok() ? std::to_string(*bytes) : bytes.status().message();
}

TEST(ByteSizeTest, Units) {
  for (const auto& [text, bytes] : {std::pair{"0", "0"},
                                    {"4096", "4096"},
                                    {"7B", "7"},
                                    {"8GB", "8000000000"},
                                    {"8 GB", "8000000000"},
                                    {"8GiB", "8589934592"},
                                    {"8gi", "8589934592"},
                                    {"512M", "512000000"},
                                    {"1.5MiB", "1572864"},
                                    {"4.35kB", "4350"},
                                    {"0.1Ki", "102"},
                                    {"8191PiB", "9222246136947933184"}}) {
    EXPECT_EQ(Size(text), bytes) << text;
  }
}

TEST(ByteSizeTest, Errors) {
  for (const char* text : {"", "GB", "-1GB", "1.5", "1.GB", "1..5GB", "1,5GB",
                           "8GBB", "8iB", "8 Gbit", "1 1"}) {
    EXPECT_TRUE(Size(text).starts_with("expected a number of bytes")) << text;
  }
  for (const char* text :
       {"8192PiB", "9223372036854775808", "99999999999999999999999GB"}) {
    EXPECT_EQ(Size(text), "value out of range") << text;
  }
}

}  // namespace
}  // namespace strata
