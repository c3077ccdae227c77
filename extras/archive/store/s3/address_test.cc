#include "extras/archive/store/s3/address.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace strata::archive::s3 {
namespace {

using testing::HasSubstr;
using testing::Not;

// Only computes: nothing here connects to an address.
std::string Where(const std::string& bucket, const S3Options& options,
                  const Variables& variables = {}) {
  const auto address = AddressOf(bucket, options, variables);
  if (!address.ok()) return address.status().message();
  return address->url + " " + address->host + address->path + " " +
         address->region;
}

TEST(S3Address, TheDefaultIsAwsInTheRegion) {
  EXPECT_EQ(Where("b", {}),
            "https://b.s3.us-east-1.amazonaws.com:443 "
            "b.s3.us-east-1.amazonaws.com us-east-1");
  EXPECT_EQ(Where("a.b", {.region = "cn-north-1"}),
            "https://s3.cn-north-1.amazonaws.com.cn:443 "
            "s3.cn-north-1.amazonaws.com.cn/a.b cn-north-1");
  EXPECT_THAT(Where("Old_Name", {}), HasSubstr(".com/Old_Name "));
  EXPECT_THAT(Where("b", {.addressing = S3Options::Addressing::kPath}),
              HasSubstr(".com/b "));
}

TEST(S3Address, OptionsPrecedeVariables) {
  Variables variables = {{"AWS_ENDPOINT_URL", "http://c"},
                         {"AWS_ENDPOINT_URL_S3", ""},
                         {"AWS_DEFAULT_REGION", "r3\n"}};
  EXPECT_EQ(Where("b", {}, variables), "http://c:80 c/b r3");
  variables["AWS_ENDPOINT_URL_S3"] = "http://d";
  variables["AWS_REGION"] = "r2";
  EXPECT_EQ(Where("b", {}, variables), "http://d:80 d/b r2");
  EXPECT_EQ(Where("b", {.endpoint = "http://e", .region = "r1"}, variables),
            "http://e:80 e/b r1");
}

TEST(S3Address, AcceptsEndpointsAsProvidersPrintThem) {
  const std::pair<const char*, const char*> cases[] = {
      {"S3.Example", "https://s3.example:443 s3.example/b r"},
      {" HTTPS://h:443/ ", "https://h:443 h/b r"},
      {"h:9000", "https://h:9000 h:9000/b r"},
      {"http://[::1]", "http://[::1]:80 [::1]/b r"},
      {"https://h/storage/v1/s3/", "https://h:443 h/storage/v1/s3/b r"}};
  for (const auto& [endpoint, expected] : cases) {
    EXPECT_EQ(Where("b", {.endpoint = endpoint, .region = "r"}), expected);
  }
  EXPECT_EQ(Where("b", {.endpoint = "http://h:9",
                        .addressing = S3Options::Addressing::kHost}),
            "http://b.h:9 b.h:9 us-east-1");
}

TEST(S3Address, RefusesMistakesWithoutRepeatingSecrets) {
  for (const char* const endpoint :
       {"s3://b", "http://", "http://:9", "h:x", "h:99999", "a b", "h\r\nx: y",
        "https://id:hunter2@h", "https://h?key=hunter2"}) {
    const std::string error = Where("b", {.endpoint = endpoint});
    EXPECT_THAT(error, HasSubstr("invalid S3 endpoint"));
    EXPECT_THAT(error, Not(HasSubstr("hunter2")));
  }
  EXPECT_THAT(Where("b", {.region = "x.example/"}),
              HasSubstr("invalid S3 region"));
  EXPECT_THAT(Where("b", {.endpoint = "10.0.0.1:9000",
                          .addressing = S3Options::Addressing::kHost}),
              HasSubstr("use path-style"));
}

}  // namespace
}  // namespace strata::archive::s3
