#include "rpc/http/gzip.h"

#include <gtest/gtest.h>

#include <string>

namespace strata::rpc {
namespace {

std::string Patterned(size_t size) {
  std::string text;
  for (size_t i = 0; text.size() < size; ++i) text += std::to_string(i * i);
  text.resize(size);
  return text;
}

TEST(GzipTest, ThereAndBack) {
  for (const size_t size : {0, 1, 300, 512, 513, 40'000, 3'000'000}) {
    const std::string text = Patterned(size);
    const std::string packed = GzipCompress(text);
    EXPECT_EQ(GzipClaimedSize(packed), size);
    const auto unpacked = GzipDecompress(packed, size);
    ASSERT_TRUE(unpacked.ok()) << size << ": " << unpacked.status();
    EXPECT_EQ(*unpacked, text) << size;
  }
}

TEST(GzipTest, NoMoreThanAllowed) {
  const std::string packed = GzipCompress(std::string(20 << 20, 'x'));
  ASSERT_LT(packed.size(), 1 << 20);
  const auto unpacked = GzipDecompress(packed, 1000);
  ASSERT_TRUE(unpacked.ok());
  EXPECT_EQ(unpacked->size(), 1001);
  EXPECT_LT(unpacked->capacity(), 10'000);
}

TEST(GzipTest, OneAfterAnother) {
  EXPECT_EQ(*GzipDecompress(GzipCompress("one ") + GzipCompress("two"), 100),
            "one two");
}

TEST(GzipTest, WhatIsNone) {
  const std::string packed = GzipCompress(Patterned(1000));
  const auto error = [](const std::string& bytes) {
    const auto unpacked = GzipDecompress(bytes, 10'000);
    return unpacked.ok() ? "none" : unpacked.status().message();
  };
  EXPECT_EQ(error("no gzip at all"), "gzip: invalid header");
  EXPECT_EQ(GzipClaimedSize("no gzip at all"), 0);
  EXPECT_EQ(error(""), "unexpected EOF");
  EXPECT_EQ(error(packed.substr(0, packed.size() / 2)), "unexpected EOF");
  EXPECT_EQ(error(packed + "more"), "gzip: invalid header");
  std::string spoilt = packed;
  spoilt[spoilt.size() - 6] ^= 1;
  EXPECT_EQ(error(spoilt), "gzip: invalid checksum");
}

}  // namespace
}  // namespace strata::rpc
