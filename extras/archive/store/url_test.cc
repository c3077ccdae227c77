#include "extras/archive/store/url.h"

#include <gtest/gtest.h>

namespace strata::archive {
namespace {

std::string Parsed(std::string_view url) {
  const auto parsed = ParseArchiveUrl(url);
  if (!parsed.ok()) return parsed.status().message();
  return parsed->directory + "|" + parsed->bucket + "|" + parsed->prefix;
}

TEST(ArchiveUrl, AcceptsTheUsualSpellings) {
  EXPECT_EQ(Parsed("file:///a/b"), "/a/b||");
  EXPECT_EQ(Parsed(" FILE://localhost/a%20b/100%//\n"), "/a b/100%||");
  EXPECT_EQ(Parsed("s3://b"), "|b|");
  EXPECT_EQ(Parsed("s3://my.b/"), "|my.b|");
  EXPECT_EQ(Parsed("S3://b/me@x/c%20 é/"), "|b|me@x/c%20 é/");
}

TEST(ArchiveUrl, SaysWhatToWriteInstead) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "expected file:///directory or s3://"},
      {"/var/backup", "expected file:///directory"},
      {"https://host/bucket", "expected file:///directory"},
      {"file://backup", "three slashes"},
      {"file:///a%00b", "control character"},
      {"s3://", "bucket's name"},
      {"s3://minio:9000/bucket", "S3 endpoint option"},
      {"s3://b/p?region=x", "separate options"},
      {"s3://b//p", "contains \"//\""},
      {"s3://b/p/..", "contains \"/../\""},
      {"s3://b/\xff", "UTF-8"}};
  for (const auto& [url, advice] : cases) {
    EXPECT_NE(Parsed(url).find(advice), std::string::npos) << Parsed(url);
  }
}

TEST(ArchiveUrl, ErrorsDoNotRepeatSecrets) {
  for (const char* const url :
       {"s3://id:hunter2@b/p", "s3://id:hunter2/more@b", "s3://hunter2@b",
        "https://id:hunter2@host", "id:hunter2@b", "s3://b/p?key=hunter2",
        "file://id:hunter2@host/p"}) {
    EXPECT_FALSE(ParseArchiveUrl(url).ok()) << url;
    EXPECT_EQ(Parsed(url).find("hunter2"), std::string::npos) << url;
  }
}

}  // namespace
}  // namespace strata::archive
