// The S3 store on a real server, which store_test.py starts and describes in
// variables. The bucket "backup" is empty at first.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/testing/sim_loop.h"
#include "extras/archive/store/open.h"
#include "extras/archive/store/testing/contract.h"

namespace strata::archive {
namespace {

using testing::HasSubstr;

std::string Given(const char* name) {
  const char* const value = std::getenv(name);
  CHECK(value != nullptr && *value != '\0') << name << " is not set";
  return value;
}

// How to open a store. Tests change one thing.
struct Settings {
  std::shared_ptr<Loop> clock = NewThreadedLoop("clock");
  std::string url = "s3://backup/errors";
  S3Options s3 = {.endpoint = Given("S3_ENDPOINT"),
                  .region = Given("S3_REGION"),
                  .ca_file = Given("S3_CA_FILE"),
                  .credentials_file = Given("S3_CREDENTIALS_FILE")};
  std::map<std::string, std::string> variables = {};

  std::unique_ptr<ObjectStore> Open() const {
    const StoreDeps deps = {
        .env = Env::Posix(), .clock = clock.get(), .variables = variables};
    return OpenObjectStore(url, s3, deps).value();
  }
};

StoreOpener NewPrefix(const std::string& prefix,
                      S3Options::Addressing addressing) {
  static int count = 0;
  Settings settings = {.url =
                           "s3://backup/" + prefix + std::to_string(++count)};
  settings.s3.addressing = addressing;
  return [settings] { return settings.Open(); };
}

INSTANTIATE_TEST_SUITE_P(PathStyle, StoreContract, testing::Values([] {
                           return NewPrefix("a b+c&d=é/<'~%20>@",
                                            S3Options::Addressing::kPath);
                         }));
INSTANTIATE_TEST_SUITE_P(HostStyle, StoreContract, testing::Values([] {
                           return NewPrefix("", S3Options::Addressing::kHost);
                         }));

// Also for a large upload, which the server refuses before it has read it.
void ExpectFailure(const Settings& settings, Code code,
                   const std::string& advice) {
  const auto store = settings.Open();
  for (const Status& status :
       {store->Put("x", std::string(8 << 20, 'x')), store->Get("x").status(),
        store->List("", "", 1).status(), store->Delete("x")}) {
    EXPECT_EQ(status.code(), code) << status;
    EXPECT_THAT(status.message(), HasSubstr(advice));
    EXPECT_THAT(status.message(), testing::Not(HasSubstr("hunter2")));
  }
}

TEST(S3Server, AMissingBucket) {
  ExpectFailure({.url = "s3://missing"}, Code::kFailedPrecondition,
                "create the bucket");
}

TEST(S3Server, AWrongRegion) {
  Settings settings;
  settings.s3.region = "ap-south-1";
  ExpectFailure(settings, Code::kFailedPrecondition,
                "in region " + Given("S3_REGION") + ", not ap-south-1");
}

TEST(S3Server, AWrongClock) {
  SimWorld world;
  ExpectFailure({.clock = world.NewLoop("clock")}, Code::kFailedPrecondition,
                "clock says Mon, 01 Jan 2024 00:00:00 GMT and the server's ");
}

TEST(S3Server, AWrongSecretOrKey) {
  for (const char* const profile : {"wrong-secret", "wrong-key"}) {
    ExpectFailure({.variables = {{"AWS_PROFILE", profile}}},
                  Code::kPermissionDenied,
                  "check the access key and its secret in profile \"wrong-");
  }
}

TEST(S3Server, ASessionWorksWithinItsPolicy) {
  Settings settings = {.variables = {{"AWS_PROFILE", "session"}}};
  ExpectFailure(settings, Code::kPermissionDenied, "is allowed s3:ListBucket");
  settings.url = "s3://backup/session";
  EXPECT_EQ(settings.Open()->Put("x", "1"), Status::Ok());
}

TEST(S3Server, AnOpenStoreUsesRotatedCredentials) {
  Settings settings;
  const std::string valid =
      ReadFile(Env::Posix(), settings.s3.credentials_file, 1 << 20).value();
  const std::string file = JoinPath(testing::TempDir(), "rotated");
  settings.s3.credentials_file = file;
  CHECK_OK(WriteFileAtomically(
      Env::Posix(), file, "aws_access_key_id=old\naws_secret_access_key=old"));
  const auto store = settings.Open();
  EXPECT_EQ(store->Put("y", "1").code(), Code::kPermissionDenied);
  CHECK_OK(WriteFileAtomically(Env::Posix(), file, valid));
  EXPECT_EQ(store->Put("y", "1"), Status::Ok());
}

TEST(S3Server, AnUntrustedCertificate) {
  Settings settings;
  settings.s3.ca_file = "";
  EXPECT_THAT(settings.Open()->Get("x").ToString(),
              HasSubstr("no CA file is configured"));
}

TEST(S3Server, HttpToAPortWithTls) {
  Settings settings;
  settings.s3.endpoint = "http://" + settings.s3.endpoint.substr(8) + ":443";
  settings.s3.ca_file = "";
  EXPECT_THAT(settings.Open()->Get("x").ToString(), HasSubstr("its scheme"));
}

TEST(S3Server, ListsMoreThanOnePage) {
  const Settings settings = {.url = "s3://backup/many"};
  const auto store = settings.Open();
  std::vector<std::string> names;
  for (int i = 1000; i < 2010; ++i) {
    names.push_back("f/" + std::to_string(i));
    ASSERT_EQ(store->Put(names.back(), ""), Status::Ok());
  }
  names.erase(names.begin());
  EXPECT_EQ(ListNames(store.get(), "f/", "f/1000"), names);
}

}  // namespace
}  // namespace strata::archive
