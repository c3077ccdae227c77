// Nothing here opens a socket: the transport is a function of the test.

#include "extras/archive/store/s3/role.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <tuple>
#include <vector>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "extras/archive/store/s3/credential_source.h"

namespace strata::archive::s3 {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr char kFullUri[] = "AWS_CONTAINER_CREDENTIALS_FULL_URI";

std::string UrlOfRole(const Variables& variables) {
  const auto role = FindRole(variables, "cn-north-1");
  if (!role.ok()) return role.status().message();
  return role->value().address.url + role->value().address.path;
}

TEST(S3Role, VariablesHaveThePrecedenceOfTheSdks) {
  Variables variables = {{kFullUri, "http://localhost/get/?a=1"}};
  EXPECT_EQ(UrlOfRole(variables), "http://localhost:80/get/?a=1");
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "v2/x";
  EXPECT_THAT(UrlOfRole(variables), HasSubstr("begin with a slash"));
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/v2/x";
  EXPECT_EQ(UrlOfRole(variables), "http://169.254.170.2:80/v2/x");
  variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
  EXPECT_THAT(UrlOfRole(variables), HasSubstr("needs AWS_ROLE_ARN"));
  variables["AWS_ROLE_ARN"] = "arn";
  EXPECT_EQ(UrlOfRole(variables),
            "https://sts.cn-north-1.amazonaws.com.cn:443/");
  variables["AWS_REGION"] = "eu-west-1";
  EXPECT_EQ(UrlOfRole(variables), "https://sts.eu-west-1.amazonaws.com:443/");
  variables["AWS_ENDPOINT_URL"] = "http://all.test:1";
  EXPECT_EQ(UrlOfRole(variables), "http://all.test:1/");
  variables["AWS_ENDPOINT_URL_STS"] = "sts.test/a/";
  EXPECT_EQ(UrlOfRole(variables), "https://sts.test:443/a/");
}

TEST(S3Role, OnlyALocalAgentMayLackTls) {
  for (const char* const uri :
       {"http://127.0.0.2:1/", "http://[::1]:1/", "https://agent.test:1/",
        "http://169.254.170.23:80/v1", "http://[fd00:ec2::23]:80/v1"}) {
    EXPECT_EQ(UrlOfRole({{kFullUri, uri}}), uri);
  }
  for (const char* const uri : {"http://agent.test/", "http://127.0.0.test/",
                                "http://localhost@agent.test/", "localhost/x",
                                "http://localhost/a b"}) {
    EXPECT_EQ(FindRole({{kFullUri, uri}}, "").status().code(),
              Code::kInvalidArgument)
        << uri;
  }
}

class S3RoleSource : public testing::Test {
 protected:
  S3RoleSource() { SetToken("hunter2\n"); }

  void SetToken(const std::string& token) {
    CHECK_OK(WriteFileAtomically(&env_, "/token", token));
  }
  void Open() {
    source_ = CredentialSource::Open("", variables_, "r", &env_, Logger::Null())
                  .value();
  }
  void Issue(const std::string& id, const std::string& until) {
    response_ = {
        .body = R"({"SecretAccessKey":"s\/","Token":"t","AccessKeyId":")" + id +
                R"(","Expiration":"1970-01-01T)" + until + ":00.5Z\"}"};
  }
  StatusOr<Credentials> At(int64_t minute) {
    return source_->Current(minute * 60'000'000'000,
                            [this](rpc::FetchRequest request) {
                              requests_.push_back(std::move(request));
                              return response_;
                            });
  }

  FakeEnv env_;
  Variables variables_ = {{kFullUri, "http://localhost/"},
                          {"AWS_CONTAINER_AUTHORIZATION_TOKEN", "unused"},
                          {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "/token"}};
  std::unique_ptr<CredentialSource> source_;
  rpc::HttpResponse response_;
  std::vector<rpc::FetchRequest> requests_;
};

TEST_F(S3RoleSource, RenewsAtHalfLifeWithTheCurrentToken) {
  Open();
  Issue("a", "00:20");
  EXPECT_EQ(At(0).value().secret_access_key, "s/");
  Issue("b", "12:00");
  SetToken(
      "\xef\xbb\xbf"
      "Basic new\r\n");
  EXPECT_EQ(At(9).value().access_key_id, "a");
  EXPECT_EQ(At(11).value().access_key_id, "b");
  ASSERT_EQ(requests_.size(), 2U);
  EXPECT_EQ(requests_[0].headers.back().second, "hunter2");
  EXPECT_EQ(requests_[1].headers.back().second, "Basic new");
  Issue("c", "12:00");
  EXPECT_EQ(At(40).value().access_key_id, "b");
  EXPECT_EQ(At(41).value().access_key_id, "c");
}

TEST_F(S3RoleSource, OutlastsAnOutageUntilTheSessionExpires) {
  Open();
  Issue("a", "00:20");
  ASSERT_TRUE(At(0).ok());
  response_ = {.status = 503};
  for (const int minute : {11, 11, 19})
    EXPECT_EQ(At(minute).value().access_key_id, "a");
  EXPECT_EQ(requests_.size(), 3U);
  EXPECT_EQ(At(21).status().code(), Code::kUnavailable);
  Issue("b", "00:40");
  EXPECT_EQ(At(21).value().access_key_id, "b");
}

TEST_F(S3RoleSource, ABadOrMissingTokenIsNeitherSentNorAMissingObject) {
  Open();
  for (const char* const token : {"\n", "two\r\nlines"}) {
    SetToken(token);
    EXPECT_THAT(At(0).ToString(), HasSubstr("/token"));
  }
  CHECK_OK(env_.Remove("/token"));
  EXPECT_EQ(At(0).status().code(), Code::kUnavailable);
  EXPECT_TRUE(requests_.empty());
}

TEST_F(S3RoleSource, RefusesMalformedCredentials) {
  Open();
  for (const char* const body :
       {"", "[]", "<html>", R"({"AccessKeyId":1,"SecretAccessKey":"hunter2"})",
        R"({"AccessKeyId":"a\nb","SecretAccessKey":"hunter2"})",
        R"({"AccessKeyId":"a","SecretAccessKey":"s","Expiration":"soon"})"}) {
    response_ = {.body = body};
    EXPECT_THAT(At(0).ToString(),
                testing::AllOf(HasSubstr("no valid credentials"),
                               Not(HasSubstr("hunter2"))));
  }
}

TEST_F(S3RoleSource, ExplainsTheErrorsOfStsWithoutTheToken) {
  variables_ = {{"AWS_WEB_IDENTITY_TOKEN_FILE", "/token"},
                {"AWS_ROLE_ARN", "arn:role/a"},
                {"AWS_ENDPOINT_URL_STS", "localhost"}};
  Open();
  EXPECT_TRUE(source_->needs_tls());
  const std::tuple<int, std::string, Code> cases[] = {
      {400, "IDPCommunicationError", Code::kUnavailable},
      {400, "ExpiredTokenException", Code::kUnauthenticated},
      {403, "AccessDenied", Code::kUnauthenticated}};
  for (const auto& [http_status, name, code] : cases) {
    response_ = {.status = http_status,
                 .body = "<Code>" + name + "</Code><Message>hunter2</Message>"};
    const Status status = At(0).status();
    EXPECT_EQ(status.code(), code);
    EXPECT_THAT(status.message(), HasSubstr(name + ": *******"));
  }
  EXPECT_EQ(
      requests_.at(0).body,
      "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Arole%2Fa&"
      "RoleSessionName=strata&Version=2011-06-15&WebIdentityToken=hunter2");
}

TEST_F(S3RoleSource, AFileComesBeforeARole) {
  CHECK_OK(WriteFileAtomically(&env_, "/file",
                               "aws_access_key_id=f\naws_secret_access_key=s"));
  variables_["AWS_SHARED_CREDENTIALS_FILE"] = "/file";
  Open();
  EXPECT_EQ(At(0).value().access_key_id, "f");
}

}  // namespace
}  // namespace strata::archive::s3
