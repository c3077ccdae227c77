#include "rpc/x509/identity.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace strata::rpc::x509 {
namespace {

TEST(IdentityTest, AnAddressHasOneSpelling) {
  EXPECT_EQ(CanonicalAddress("10.0.0.1"), "10.0.0.1");
  EXPECT_EQ(CanonicalAddress("[::ffff:10.0.0.1]"), "10.0.0.1");
  EXPECT_EQ(CanonicalAddress("FD00:0::01"), "fd00::1");
  for (const char* host : {"", "[]", "10.0.1", "010.0.0.1", "fe80::1%eth0"}) {
    EXPECT_EQ(CanonicalAddress(host), "") << host;
  }
}

TEST(IdentityTest, AMismatchListsTheNamesOfTheOtherKind) {
  EXPECT_EQ(VerifyHost({.dns_names = {"a", "b"}}, "10.0.0.1").message(),
            "x509: cannot validate certificate for 10.0.0.1 because it doesn't "
            "contain any IP SANs (its DNS SANs: a, b); reissue the certificate "
            "with subjectAltName=IP:10.0.0.1");
}

TEST(IdentityTest, ANameDoesNotEndAtAZeroByte) {
  const Identity identity = {.dns_names = {std::string("a.test\0.evil", 12)}};
  EXPECT_FALSE(VerifyHost(identity, "a.test").ok());
}

TEST(IdentityTest, NamesInMessagesAreShortAndPrintable) {
  EXPECT_EQ(ListNames({"a\x1b[2J", "b\n"}), "a?[2J, b?");
  EXPECT_LT(ListNames(std::vector<std::string>(10'000, "name")).size(), 2000U);
}

}  // namespace
}  // namespace strata::rpc::x509
