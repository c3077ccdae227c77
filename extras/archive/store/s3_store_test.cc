#include "extras/archive/store/s3_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "extras/archive/store/open.h"
#include "rpc/http/server.h"
#include "rpc/net/io_thread.h"

namespace strata::archive {
namespace {

using rpc::HttpResponse;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using namespace std::chrono_literals;

const HttpResponse kStored = {.headers = {{"ETag", "\"1\""}}};
const HttpResponse kSilence = {.status = 0};

HttpResponse Error(int status, const std::string& code,
                   const std::string& more = "") {
  return {.status = status,
          .body = "<?xml version=\"1.0\"?><Error><Code>" + code + "</Code>" +
                  more + "</Error>"};
}

HttpResponse Page(const std::vector<std::string>& keys,
                  const std::string& token = "") {
  std::string xml =
      "<ListBucketResult xmlns=\"x\"><KeyCount>0</KeyCount><Prefix/>";
  for (const std::string& key : keys) {
    xml += "<Contents><Key>" + key + "</Key><Size>7</Size></Contents>\n";
  }
  xml += token.empty() ? "<IsTruncated>false</IsTruncated>"
                       : "<IsTruncated>true</IsTruncated>"
                         "<NextContinuationToken>" +
                             token + "</NextContinuationToken>";
  return {.body = xml + "</ListBucketResult>"};
}

// A store whose server, on loopback, follows a script.
class S3StoreTest : public testing::Test {
 protected:
  S3StoreTest() {
    const int port = server_->Listen("127.0.0.1:0", {}).value();
    options_.endpoint = "http://127.0.0.1:" + std::to_string(port);
  }
  ~S3StoreTest() override { server_->Shutdown(0s); }

  // The last response is repeated.
  std::unique_ptr<ObjectStore> Open(std::deque<HttpResponse> script) {
    thread_.Run([&] {
      script_ = std::move(script);
      requests_.clear();
    });
    return NewS3Store(
        ParseArchiveUrl("s3://b/p&é").value(),
        {.address = s3::AddressOf("b", options_, {}).value(),
         .credentials = s3::CredentialSource::Open("", variables_, "",
                                                   Env::Posix(), Logger::Null())
                            .value(),
         .clock = clock_.get(),
         .retry = retry_});
  }

  std::vector<rpc::HttpRequest> Requests() {
    std::vector<rpc::HttpRequest> copy;
    thread_.Run([&] { copy = requests_; });
    return copy;
  }

  void Serve(rpc::HttpRequest request, const rpc::HttpReply& reply) {
    requests_.push_back(std::move(request));
    if (script_.front().status != kSilence.status) reply(script_.front());
    if (script_.size() > 1) script_.pop_front();
  }

  s3::Variables variables_ = {{"AWS_ACCESS_KEY_ID", "id"},
                              {"AWS_SECRET_ACCESS_KEY", "hunter2"},
                              {"AWS_SESSION_TOKEN", "hunter3"}};
  S3Options options_;
  s3::RetryPolicy retry_ = {.first_backoff = 1ms, .timeout = 60s};
  const std::unique_ptr<Loop> clock_ = NewThreadedLoop("clock");
  std::deque<HttpResponse> script_;  // these two are bound to thread_
  std::vector<rpc::HttpRequest> requests_;
  rpc::IoThread thread_{"server"};
  const std::unique_ptr<rpc::HttpServer> server_ = rpc::HttpServer::New(
      &thread_, {rpc::WholeBodyRoute("/", 1 << 20,
                                     [this](auto request, auto, auto reply) {
                                       Serve(std::move(request), reply);
                                     })});
};

TEST_F(S3StoreTest, EvenAnEmptyPutHasALengthAndASignedHash) {
  ASSERT_EQ(Open({kStored})->Put("x", ""), Status::Ok());
  const rpc::HttpRequest request = Requests().at(0);
  EXPECT_EQ(request.path, "/b/p&é/x");
  EXPECT_THAT(request.headers, testing::IsSupersetOf<rpc::HttpRequest::Header>(
                                   {{"Content-Length", "0"},
                                    {"content-md5", "1B2M2Y8AsgTpgAmY7PhCfg=="},
                                    {"x-amz-content-sha256", s3::Sha256Hex("")},
                                    {"x-amz-security-token", "hunter3"}}));
}

TEST_F(S3StoreTest, RetriesTransientFailuresWithGrowingPauses) {
  retry_.first_backoff = 20ms;
  const auto store = Open({Error(503, "SlowDown"),
                           {.status = 502},
                           Error(400, "RequestTimeout"),
                           {.status = 429},
                           kStored});
  const Time start = clock_->Now();
  EXPECT_EQ(store->Put("x", "1"), Status::Ok());
  EXPECT_GE(clock_->Now() - start, (20ms + 40ms + 80ms + 160ms) / 2);
  EXPECT_EQ(Requests().size(), 5U);
}

TEST_F(S3StoreTest, RetriesEndAfterTheirNumberOrTheirTime) {
  EXPECT_EQ(Open({Error(500, "InternalError")})->Delete("x").code(),
            Code::kUnavailable);
  EXPECT_EQ(Requests().size(), 5U);
  retry_.give_up_after = 0s;
  EXPECT_EQ(Open({Error(500, "InternalError")})->Delete("x").code(),
            Code::kUnavailable);
  EXPECT_EQ(Requests().size(), 1U);
}

TEST_F(S3StoreTest, ASilentOrAbsentServerIsUnavailableRatherThanEmpty) {
  retry_ = {.attempts = 1, .timeout = 50ms};
  EXPECT_EQ(Open({kSilence})->Get("x").status().code(), Code::kUnavailable);
  const auto store = Open({kStored});
  server_->Shutdown(0s);
  EXPECT_EQ(store->Get("x").status().code(), Code::kUnavailable);
  EXPECT_EQ(store->Delete("x").code(), Code::kUnavailable);
}

TEST_F(S3StoreTest, CancelEndsARequestAndAPause) {
  retry_ = {.first_backoff = 1h, .give_up_after = 9h, .timeout = 1h};
  for (const HttpResponse& response : {kSilence, Error(503, "SlowDown")}) {
    const auto store = Open({response});
    const auto other = NewThreadedLoop("other");
    other->Post([&] {
      while (Requests().empty()) continue;
      other->After(20ms, [&] { store->Cancel(); });
    });
    EXPECT_EQ(store->Put("x", "1").code(), Code::kCanceled);
  }
}

TEST_F(S3StoreTest, ExplainsLastingFailuresWithoutRetriesOrSecrets) {
  const HttpResponse moved = {
      .status = 301, .headers = {{"X-Amz-Bucket-Region", "eu-west-1"}}};
  const std::string echo = "<Message>hunter2 hunter3\n</Message>";
  const std::tuple<HttpResponse, Code, const char*> cases[] = {
      {moved, Code::kFailedPrecondition, "region eu-west-1, not us-east-1"},
      {Error(403, "QuotaExceeded"), Code::kResourceExhausted, "quota"},
      {Error(400, "KMS.DisabledException"), Code::kFailedPrecondition,
       "KMS key"},
      {{.status = 307}, Code::kFailedPrecondition, "are not followed"},
      {Error(400, "ExpiredToken", echo), Code::kPermissionDenied,
       "(******* *******\\x0a): renew the session token in the AWS_*"},
      {{.status = 404, .body = "<html>"},
       Code::kFailedPrecondition,
       "not an S3 response"},
      {{.status = 403, .body = std::string(100'000, 'x')},
       Code::kPermissionDenied,
       "s3:GetObject"}};
  for (const auto& [response, code, advice] : cases) {
    const Status status = Open({response})->Get("x").status();
    EXPECT_EQ(status.code(), code) << status;
    EXPECT_THAT(status.message(), HasSubstr("cannot read s3://b/p&é/x: "));
    EXPECT_THAT(status.message(), HasSubstr(advice));
    EXPECT_THAT(status.message(), Not(HasSubstr("hunter")));
    EXPECT_EQ(Requests().size(), 1U);
  }
}

TEST_F(S3StoreTest, TellsAColdObjectFromADeniedOne) {
  const Status cold = Open({Error(403, "InvalidObjectState",
                                  "<StorageClass>GLACIER</StorageClass>")})
                          ->Get("x")
                          .status();
  EXPECT_EQ(cold.reason(), Reason::kColdObject);
  EXPECT_THAT(cold.message(), HasSubstr("the storage class GLACIER"));
  EXPECT_THAT(cold.message(), Not(HasSubstr("s3:GetObject")));
  EXPECT_EQ(Open({Error(403, "AccessDenied")})->Get("x").status().reason(),
            Reason::kAccessDenied);
}

TEST_F(S3StoreTest, AListingThatTimedOutGetsMoreTime) {
  retry_ = {.attempts = 2, .first_backoff = 1ms, .timeout = 500ms};
  const auto store = Open({kSilence});
  const auto other = NewThreadedLoop("other");
  // A second timeout would end the call before this.
  other->After(2500ms, [&] { store->Cancel(); });
  EXPECT_EQ(store->List("", "", 1).status().code(), Code::kCanceled);
}

TEST_F(S3StoreTest, SendsIfNoneMatchWhileThePolicyDemandsIt) {
  const auto store = Open({Error(403, "AccessDenied"), kStored, kStored,
                           Error(412, "PreconditionFailed"), kStored});
  for (const char* const name : {"a", "b", "b", "c"}) {
    EXPECT_EQ(store->Put(name, "1"), Status::Ok());
  }
  std::string sent;
  for (const rpc::HttpRequest& request : Requests()) {
    sent += request.path.back();
    sent += s3::HeaderOf({.headers = request.headers}, "if-none-match") + " ";
  }
  EXPECT_EQ(sent, "a a* b* b* b c ");
}

TEST_F(S3StoreTest, AForbiddenOverwriteSucceedsOnlyIfItChangesNothing) {
  const HttpResponse denied = Error(403, "AccessDenied");
  for (const HttpResponse& conditional :
       {denied, Error(412, "PreconditionFailed"),
        Error(501, "NotImplemented")}) {
    const auto put_over = [&](const HttpResponse& stored) {
      return Open({denied, conditional, stored})->Put("x", "1").code();
    };
    EXPECT_EQ(put_over({.body = "1"}), Code::kOk);
    EXPECT_EQ(put_over({.body = "2"}), Code::kPermissionDenied);
    EXPECT_EQ(put_over({.body = "11"}), Code::kPermissionDenied);
    EXPECT_EQ(put_over({.status = 503}), Code::kUnavailable);
  }
  EXPECT_EQ(Open({denied})->Delete("x").code(), Code::kPermissionDenied);
}

TEST_F(S3StoreTest, RenewsARefusedSessionOnce) {
  variables_ = {{"AWS_CONTAINER_CREDENTIALS_FULL_URI", options_.endpoint}};
  const HttpResponse session = {
      .body = R"({"AccessKeyId":"a","SecretAccessKey":"s"})"};
  const HttpResponse expired = Error(400, "ExpiredToken");
  EXPECT_EQ(Open({session, expired, session, kStored})->Put("x", "1"),
            Status::Ok());
  EXPECT_EQ(Open({session, expired, session, expired})->Put("x", "1").code(),
            Code::kPermissionDenied);
  EXPECT_EQ(Requests().size(), 4U);
}

TEST_F(S3StoreTest, OpenRefusesInvalidEncryption) {
  const StoreDeps deps = {
      .env = Env::Posix(), .clock = clock_.get(), .variables = variables_};
  for (const auto& [sse, key] :
       {std::pair("kms", ""), {"AES256", "k"}, {"", "a b"}}) {
    options_.sse = sse;
    options_.sse_kms_key_id = key;
    EXPECT_EQ(OpenObjectStore("s3://b", options_, deps).status().code(),
              Code::kInvalidArgument);
  }
}

TEST_F(S3StoreTest, AWebServersOkIsNoSuccess) {
  const auto store = Open({{.body = "<html></html>"}});
  EXPECT_THAT(store->Put("x", "1").message(), HasSubstr("no ETag"));
  EXPECT_THAT(store->List("", "", 1).ToString(), HasSubstr("an S3 server"));
}

TEST_F(S3StoreTest, FollowsPagesDecodesEntitiesAndSkipsForeignKeys) {
  const auto listed =
      Open({Page({"p&amp;é/f/b", "p&#38;&#xe9;/f/c d"}, "t&lt;+="),
            Page({}, "u"), Page({"p&amp;é/f/e", "p&amp;é/f/g"}, "v")})
          ->List("f/", "f/a", 2);
  ASSERT_EQ(listed.status(), Status::Ok());
  EXPECT_THAT(*listed, ElementsAre(testing::FieldsAre("f/b", 7U),
                                   testing::FieldsAre("f/e", 7U)));
  ASSERT_EQ(Requests().size(), 3U);
  EXPECT_EQ(Requests()[0].query,
            "list-type=2&max-keys=2&prefix=p%26%C3%A9%2Ff%2F&"
            "start-after=p%26%C3%A9%2Ff%2Fa");
  EXPECT_THAT(Requests()[1].query, HasSubstr("token=t%3C%2B%3D&"));
}

TEST_F(S3StoreTest, ACutListingNeverPassesForAShorterOne) {
  const std::string xml = Page({"a", "b"}, "t").body;
  ASSERT_EQ(s3::ParseListPage(xml).value().keys.size(), 2U);
  for (size_t size = 0; size < xml.size(); ++size) {
    EXPECT_FALSE(s3::ParseListPage(xml.substr(0, size)).ok()) << size;
  }
  EXPECT_FALSE(s3::ParseListPage("<ListBucketResult><IsTruncated>true"
                                 "</IsTruncated></ListBucketResult>")
                   .ok());
}

TEST_F(S3StoreTest, RefusesListingsThatAreUnsortedEndlessOrHuge) {
  const std::pair<HttpResponse, const char*> cases[] = {
      {Page({"p&amp;é/d", "p&amp;é/c"}), "out of order"},
      {Page({"p&amp;é/a"}), "out of order"},
      {Page({"q"}), "out of order"},
      {Page({}, "again"), "too many pages"},
      {{.body = std::string(9 << 20, ' ')}, "larger than 8388608 bytes"}};
  for (const auto& [response, error] : cases) {
    EXPECT_THAT(Open({response})->List("", "b", 5).ToString(),
                HasSubstr(error));
  }
}

TEST_F(S3StoreTest, OpenChecksTheConfigurationButContactsNoServer) {
  StoreDeps deps = {.env = Env::Posix(), .clock = clock_.get()};
  EXPECT_THAT(OpenObjectStore("s3://b", options_, deps).ToString(),
              HasSubstr("no S3 credentials"));
  deps.variables = variables_;
  EXPECT_EQ(OpenObjectStore("s3://b", options_, deps).status(), Status::Ok());
  options_.endpoint.replace(0, 4, "https");
  deps.variables["AWS_CA_BUNDLE"] = "/missing.pem";
  EXPECT_THAT(OpenObjectStore("s3://b", options_, deps).ToString(),
              HasSubstr("S3 CA file: open /missing.pem"));
  EXPECT_EQ(Requests().size(), 0U);
}

}  // namespace
}  // namespace strata::archive
