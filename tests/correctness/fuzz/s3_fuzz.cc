// Fuzzes the responses of S3 and of the services that issue its credentials. An
// input is a status in three digits, a header's value, a newline and the body.
// No error may contain a secret, and no cut listing may pass for a shorter one.

#include <cstdlib>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "extras/archive/store/s3/responses.h"
#include "extras/archive/store/s3/role.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

namespace s3 = archive::s3;

constexpr char kSecret[] = "wJalrXUtnFEMIK7MDENG";

void CheckHidesSecret(const Status& status) {
  CHECK(status.ToString().find(kSecret) == std::string::npos) << status;
}

void TestListing(std::string_view xml) {
  const auto page = s3::ParseListPage(xml);
  if (!page.ok()) {
    CHECK(page.status().code() == Code::kUnavailable) << page.status();
    return;
  }
  const auto cut = s3::ParseListPage(xml.substr(0, xml.size() * 3 / 4));
  CHECK(!cut.ok() || (cut->keys.size() == page->keys.size() &&
                      cut->next_token == page->next_token));
}

void TestRoles(const rpc::HttpResponse& response, const s3::Address& address) {
  FakeEnv env;
  for (const auto kind :
       {s3::Role::Kind::kWebIdentity, s3::Role::Kind::kContainer}) {
    const auto session = s3::AssumeRole(
        {.kind = kind, .address = address, .token = kSecret}, &env,
        [&](const rpc::FetchRequest&) { return response; });
    CheckHidesSecret(session.status());
    if (!session.ok()) continue;
    // These become headers.
    CHECK(s3::IsVisibleAscii(session->credentials.access_key_id +
                             session->credentials.session_token));
  }
}

void TestResponse(const std::string& input) {
  const size_t end = input.find('\n');
  if (end == std::string::npos || end < 3) return;
  const std::string value = input.substr(3, end - 3);
  const rpc::HttpResponse response{
      .status = static_cast<int>(
          std::strtol(input.substr(0, 3).c_str(), nullptr, 10)),
      .headers = {{"date", value},
                  {"x-amz-bucket-region", value},
                  {"location", value}},
      .body = input.substr(end + 1)};
  // Nothing connects to it.
  const s3::Address address{.url = "https://s3.test", .host = "s3.test"};
  TestListing(response.body);
  TestRoles(response, address);
  s3::IsTransient(response);
  s3::IsUnknownSession(response);
  const Status failure = s3::ExplainFailure(
      response, {.address = address,
                 .credentials = {"ID", "the secret key", kSecret},
                 .method = "GET"});
  CHECK(!failure.ok());
  if (value.find(kSecret) == std::string::npos) CheckHidesSecret(failure);
}

}  // namespace

std::vector<std::string> Samples() {
  const auto error = [](const std::string& head, const std::string& code) {
    return head + "\n<Error><Code>" + code + "</Code><Message>" + kSecret +
           "&#x41;&#66;&lt;</Message><Region>r</Region></Error>";
  };
  return {
      ("200\n<?xml version=\"1.0\"?><ListBucketResult "
       "xmlns=\"x\"><IsTruncated>true"
       "</IsTruncated><NextContinuationToken>n</"
       "NextContinuationToken><KeyCount>1"
       "</KeyCount><EncodingType>url</EncodingType><Contents><Key>a%20&amp;</"
       "Key>"
       "<Size>12</Size></Contents></ListBucketResult>"),
      ("200\n<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>A"
       "</AccessKeyId><SecretAccessKey>S</SecretAccessKey><SessionToken>T"
       "</SessionToken><Expiration>2030-01-31T12:00:00Z</Expiration></"
       "Credentials>"
       "</AssumeRoleWithWebIdentityResult>"),
      ("200\n{\"AccessKeyId\":\"A\",\"SecretAccessKey\":\"S\",\"Token\":\"T\","
       "\"Expiration\":\"2030-01-31T12:00:00.5+01:00\"}"),
      error("403Sun, 06 Nov 1994 08:49:37 GMT", "RequestTimeTooSkewed"),
      error("400", "ExpiredToken"),
      error("301eu-west-1", "PermanentRedirect"),
      error("404", "NoSuchKey"),
      error("503", "SlowDown")};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::fuzz::TestResponse(std::string(strata::fuzz::BytesOf(data, size)));
  return 0;
}
