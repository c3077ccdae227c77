#include "base/format.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace strata {
namespace {

TEST(FormatTest, TakesTextNumbersAndTaggedNumbers) {
  const std::string path = "a/b";
  EXPECT_EQ(Format("{} has no revision {}", path, Revision(7)),
            "a/b has no revision 7");
  EXPECT_EQ(Format("{} {} {:x} {:>3}", 'c', uint8_t{65}, LeaseId(255), "r"),
            "c 65 ff   r");
}

TEST(FormatTest, LeavesItsArgumentsAsTheyAre) {
  const std::string odd("{}\0\xff", 4);
  EXPECT_EQ(Format("{{{}}}", odd), '{' + odd + '}');
}

}  // namespace
}  // namespace strata
