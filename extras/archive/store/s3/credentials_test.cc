#include "extras/archive/store/s3/credentials.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "extras/archive/store/s3/credential_source.h"

namespace strata::archive::s3 {
namespace {

using testing::HasSubstr;
using testing::Not;

std::string Shown(const StatusOr<Credentials>& credentials) {
  if (!credentials.ok()) return credentials.status().message();
  return credentials->access_key_id + "|" + credentials->secret_access_key +
         "|" + credentials->session_token;
}

TEST(S3Credentials, ReadsFilesAsPeopleTypeThem) {
  for (const char* const text : {
           "[default]\naws_access_key_id = id\naws_secret_access_key = s/+#=",
           "\xef\xbb\xbf[ default ] # mine\r\n\r\n\tAWS_Access_Key_Id:id \r\n"
           "; old\r\naws_secret_access_key\xc2\xa0= s/+#= # new\r\n",
           "[other]\raws_access_key_id = no\r[profile default]\rregion = r\r"
           "aws_access_key_id = \"id\"\raws_secret_access_key='s/+#='\r",
           "export AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=s/+#=\n[x]\n",
       }) {
    EXPECT_EQ(Shown(ParseCredentials(text, "default")), "id|s/+#=|") << text;
  }
}

TEST(S3Credentials, ErrorsNameTheLineButNoValue) {
  const std::pair<std::string, const char*> cases[] = {
      {"", "profile \"default\": aws_access_key_id is missing"},
      {"aws_access_key_id=hunter2", "aws_secret_access_key is missing"},
      {"[default]\r\n\r\nhunter2", "line 3: expected NAME = VALUE"},
      {"[a]\naws_access_key_id=hunter2\n[b]", "AWS_PROFILE to one of \"a,b\""},
      {"aws_session_token=hunter2\naws_session_token=x", "line 2: aws_session"},
      {"aws_access_key_id=hunter2 x", "contains a space"},
      {std::string("\xff\xfe[\0", 4), "save it as UTF-8"}};
  for (const auto& [text, expected] : cases) {
    const std::string error = Shown(ParseCredentials(text, "default"));
    EXPECT_THAT(error, HasSubstr(expected));
    EXPECT_THAT(error, Not(HasSubstr("hunter2")));
  }
}

class S3CredentialSource : public testing::Test, public Logger {
 protected:
  bool Enabled(LogLevel) const override { return true; }
  void Log(LogLevel, std::string_view,
           std::initializer_list<LogField>) override {
    ++log_lines_;
  }

  void Write(const std::string& path, const std::string& id) {
    CHECK_OK(WriteFileAtomically(
        &env_, path,
        "[p]\naws_access_key_id=" + id +
            "\naws_secret_access_key=s\naws_session_token=t=="));
  }
  std::string Found(const std::string& file, const Variables& variables) {
    const auto source =
        CredentialSource::Open(file, variables, "", &env_, this);
    return source.ok() ? Shown((*source)->Current(0, {}))
                       : Shown(source.status());
  }

  FakeEnv env_;
  int log_lines_ = 0;
};

TEST_F(S3CredentialSource, PrefersTheOptionThenTheVariablesThenTheSharedFile) {
  Write("/option", "option");
  Write("/shared", "shared");
  Variables variables = {{"AWS_PROFILE", "p"}};
  EXPECT_THAT(Found("", variables), HasSubstr("no S3 credentials: set AWS_"));
  variables["AWS_SHARED_CREDENTIALS_FILE"] = "/shared";
  EXPECT_EQ(Found("", variables), "shared|s|t==");
  variables["AWS_ACCESS_KEY_ID"] = "variable\n";
  EXPECT_THAT(Found("", variables),
              HasSubstr("AWS_SECRET_ACCESS_KEY is missing"));
  variables["AWS_SECRET_ACCESS_KEY"] = "v";
  variables["AWS_SESSION_TOKEN"] = "w";
  EXPECT_EQ(Found("", variables), "variable|v|w");
  EXPECT_EQ(Found("/option", variables), "option|s|t==");
  EXPECT_THAT(Found("/missing", variables), HasSubstr("open /missing"));
  variables["AWS_SESSION_TOKEN"] = "w\r\nHost: x";
  EXPECT_THAT(Found("", variables), HasSubstr("AWS_SESSION_TOKEN contains"));
}

TEST_F(S3CredentialSource, RereadsTheFileAndSurvivesItsReplacement) {
  Write("/file", "old");
  const auto source =
      CredentialSource::Open("/file", {{"AWS_PROFILE", "p"}}, "", &env_, this)
          .value();
  ASSERT_EQ(env_.Remove("/file"), Status::Ok());
  EXPECT_EQ(source->Current(0, {})->access_key_id, "old");
  EXPECT_EQ(source->Current(0, {})->access_key_id, "old");
  EXPECT_EQ(log_lines_, 1);
  Write("/file", "new");
  EXPECT_EQ(source->Current(0, {})->access_key_id, "new");
}

}  // namespace
}  // namespace strata::archive::s3
