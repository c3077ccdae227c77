#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "cmd/utl/testing/utl_testing.h"
#include "extras/archive/format/expire.h"
#include "extras/archive/restore/open.h"
#include "extras/archive/restore/testing/source.h"

namespace strata::utl {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using Words = std::vector<std::string>;

// An empty archive: a directory, or a new prefix on the server that
// tests/backup/s3/archive_test.py describes in variables.
ArchiveOptions NewDestination(Env* env) {
  const char* const endpoint = std::getenv("S3_ENDPOINT");
  if (endpoint == nullptr) {
    EXPECT_TRUE(env->MakeDirs("/archive").ok());
    return {.url = "file:///archive"};
  }
  for (const char* name : {"S3_CA_FILE", "S3_CREDENTIALS_FILE"}) {
    const std::string content = Content(Env::Posix(), std::getenv(name));
    EXPECT_TRUE(WriteFileAtomically(env, name, content).ok());
  }
  static int count = 0;
  return {.url = "s3://backup/" + std::to_string(++count),
          .s3 = {.endpoint = endpoint,
                 .ca_file = "S3_CA_FILE",
                 .credentials_file = "S3_CREDENTIALS_FILE"}};
}

Words Split(const std::string& text) {
  Words words;
  std::istringstream in(text);
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

// The parameter says whether the archive is encrypted. It has three bases, an
// expired one and a gap.
class ArchiveCommandTest : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(WriteFileAtomically(&env_, "key", std::string(64, 'a')).ok());
    key_file_ = GetParam() ? "key" : "";
    opened_.emplace(*archive::OpenArchive(
        {.url = where_.url, .s3 = where_.s3, .key_file = key_file_},
        {.env = &env_, .clock = clock_.get()}));
    source_.emplace(&opened_->archive);
    source_->Base();
    Write();
    const LogIndex kept = source_->Base().name.position.index;
    Write();
    source_->Base();
    source_->Put("lost", "v");
    source_->Drop();
    source_->Base();
    Write();
    newest_ = Write().ToString();
    ASSERT_TRUE(*ExpireBefore(opened_->archive, source_->timeline().id, kept));
  }

  archive::SegmentName Write() {
    source_->Put("a", "1");
    source_->Put("b", "2");
    return source_->Cut();
  }
  LineResult Run(const std::string& line, const Words& more = {}) {
    Words words = Split("archive " + line);
    words.insert(words.end(), {where_.url, "--archive-key-file=" + key_file_,
                               "--archive-s3-endpoint=" + where_.s3.endpoint,
                               "--archive-s3-ca-file=" + where_.s3.ca_file,
                               "--archive-s3-credentials-file=" +
                                   where_.s3.credentials_file});
    words.insert(words.end(), more.begin(), more.end());
    return RunLine(&env_, words);
  }
  nlohmann::json RunJson(const std::string& line) {
    const LineResult result = Run(line + " -w json");
    EXPECT_EQ(result.code, 0) << result.err;
    return nlohmann::json::parse(result.out, nullptr, false);
  }
  std::map<std::string, std::string> Objects() {
    std::map<std::string, std::string> objects;
    for (const auto& object : opened_->store->List("", "", 1000).value()) {
      objects[object.name] = *opened_->store->Get(object.name);
    }
    return objects;
  }
  static std::string Member(const std::string& name) {
    return " --initial-cluster a=http://a:1,b=http://b:1,c=http://c:1 --name " +
           name + " --initial-advertise-peer-urls http://" + name + ":1 ";
  }

  FakeEnv env_;
  const ArchiveOptions where_ = NewDestination(&env_);
  const std::unique_ptr<Loop> clock_ = NewThreadedLoop("clock");
  std::string key_file_;
  std::optional<archive::OpenedArchive> opened_;
  std::optional<archive::TestSource> source_;
  std::string newest_;
};

INSTANTIATE_TEST_SUITE_P(Encrypted, ArchiveCommandTest, ::testing::Bool());

TEST_P(ArchiveCommandTest, ListsRangesAndRecordsVerifications) {
  EXPECT_THAT(
      Run("list").out,
      ContainsRegex("TIMELINE          FIRST REVISION  LAST REVISION  FROM .*\n"
                    "00000000000000a1  3               5              "
                    "2020-09-13T12:26:43Z  2020-09-13T12:26:45Z  2 .*\n"
                    "00000000000000a1  6               10 "));
  EXPECT_EQ(RunJson("verify --read-only")["revision"], 10);
  EXPECT_FALSE(opened_->archive.GetVerified().ok());
  const nlohmann::json verified = RunJson("verify");
  EXPECT_EQ(verified["hashes_compared"], 1);
  EXPECT_EQ(verified["hash"], source_->store()->HashKv(Revision())->hash);
  EXPECT_EQ(opened_->archive.GetVerified()->position, source_->position());
  EXPECT_THAT(Run("list -w json").out, HasSubstr("\"verified\":"));
}

// The text that the report of a deleted object must contain.
std::string ReportOfDeletion(const std::string& name) {
  if (name.ends_with(".gap")) return "no gap is recorded";
  if (name.find("/expired/") != std::string::npos) return ".base is missing";
  return name.ends_with(".seg") ? name.substr(0, name.find('-', 30)) : name;
}

TEST_P(ArchiveCommandTest, VerifyReportsEachDamagedOrDeletedObject) {
  ASSERT_EQ(Run("verify").code, 0);
  archive::ObjectStore* const store = opened_->store.get();
  const auto objects = Objects();
  for (const auto& [name, bytes] : objects) {
    std::string flipped = bytes;
    flipped[bytes.size() / 2] ^= 4;
    const std::string& other =
        objects.at(name == newest_ ? "verified" : newest_);
    for (const std::string& bad :
         {flipped, bytes.substr(0, bytes.size() - 1), other}) {
      ASSERT_TRUE(store->Put(name, bad).ok());
      const LineResult result = Run("verify --read-only");
      EXPECT_EQ(result.code, 1) << name;
      EXPECT_THAT(result.err, HasSubstr(name + " is "));
    }
    ASSERT_TRUE(store->Delete(name).ok());
    // No restore needs these two: the second ends at the first base.
    const auto segment = archive::SegmentName::Parse(name);
    if (name != "verified" && !(segment && segment->first == LogIndex(2))) {
      for (const char* command : {"verify", "list"}) {
        const LineResult result = Run(command);
        EXPECT_EQ(result.code, 1) << command << " " << name;
        EXPECT_THAT(result.err, HasSubstr(ReportOfDeletion(name)));
      }
    }
    ASSERT_TRUE(store->Put(name, bytes).ok());
  }
  EXPECT_THAT(opened_->archive.GetVerifyFailure()->bases, HasSubstr(".base"));
  ASSERT_TRUE(store->Delete(archive::kVerifyFailedName).ok());
  EXPECT_EQ(Objects(), objects);  // no failure was recorded as a success
  ASSERT_TRUE(store->Put(newest_ + ".copy", "x").ok());
  EXPECT_THAT(Run("verify").err, HasSubstr(".copy is foreign"));
}

TEST_P(ArchiveCommandTest, AFailedRestoreNamesTheObjectAndTheLastPoint) {
  const Words before = *env_.List(".");
  const auto expect_failure = [&](const std::string& name, int revision) {
    const LineResult result = Run("restore --data-dir new");
    EXPECT_EQ(result.code, 1);
    EXPECT_THAT(result.err,
                AllOf(HasSubstr(name), HasSubstr("restored is revision " +
                                                 std::to_string(revision))));
    EXPECT_EQ(*env_.List("."), before);
  };
  ASSERT_TRUE(opened_->store->Put(newest_, "x").ok());
  expect_failure(newest_, 8);
  ASSERT_TRUE(opened_->store->Delete(newest_).ok());
  expect_failure(newest_, 8);
  Write();
  expect_failure("entries 9 to 10", 8);
  source_->Upload(LogIndex(9), LogIndex(10));
  const archive::BaseName base =
      opened_->archive.ListBases(source_->timeline().id)->back();
  for (const std::string& name : {base.PartName(0), base.ToString()}) {
    ASSERT_TRUE(opened_->store->Delete(name).ok());
    expect_failure(name, 5);
  }
  EXPECT_EQ(RunJson("restore --to 5")["data_dir"], "default.etcd");
}

TEST_P(ArchiveCommandTest, AWrongKeyIsNamed) {
  ASSERT_TRUE(WriteFileAtomically(&env_, "other", std::string(64, 'b')).ok());
  key_file_ = "other";
  for (const char* command : {"list", "verify", "restore"}) {
    const LineResult result = Run(command);
    EXPECT_EQ(result.code, 1);
    EXPECT_THAT(result.err, AllOf(HasSubstr("a1/timeline is "),
                                  HasSubstr("key file other")));
  }
  EXPECT_EQ(opened_->archive.GetVerifyFailure().status().code(),
            Code::kNotFound);
}

TEST_P(ArchiveCommandTest, ADryRunWritesNothing) {
  const Words before = *env_.List(".");
  nlohmann::json dry = RunJson("restore --to 2020-09-13T12:26:47.5Z --dry-run");
  EXPECT_EQ(*env_.List("."), before);
  nlohmann::json real = RunJson("restore --to 2020-09-13T12:26:47.5Z");
  EXPECT_EQ(real["revision"], 7);
  EXPECT_EQ(real["new_revision"], 2'000'000'000);
  dry.erase("dry_run");
  real.erase("seconds");
  EXPECT_EQ(dry, real);
  const LineResult used = Run("restore --dry-run");
  EXPECT_EQ(used.code, 0);
  EXPECT_THAT(used.out, HasSubstr("default.etcd"));
  EXPECT_THAT(used.err, ContainsRegex("warning: --data-dir .* is not empty;"));
  EXPECT_THAT(Run("restore").err, ContainsRegex("Error: .* is not empty;"));
  EXPECT_EQ(RunJson("restore --dry-run --name m")["data_dir"], "m.etcd");
}

TEST_P(ArchiveCommandTest, RefusesWhatItWouldHaveToGuess) {
  for (const char* flags :
       {"--to=0", "--to=", "--to=11", "--to=2", "--to=4 --to-index=4",
        "--timeline=f", "--to=2200-01-01T00:00:00Z", "--new-revision=10",
        "--new-revision=99 --keep-revision", "--snapshot=key", "--snapshot=",
        "--snapshot=s --data-dir=d", "--initial-cluster=a=http://a:1"}) {
    EXPECT_EQ(Run(std::string("restore ") + flags).code, 1) << flags;
    EXPECT_FALSE(env_.Exists("default.etcd")) << flags;
  }
}

TEST_P(ArchiveCommandTest, TwoRestoresNeverGiveOutTheSameRevisions) {
  int64_t highest = 0;
  const auto expect_new = [&](const std::string& flags) {
    const int64_t revision = RunJson("restore " + flags)["new_revision"];
    EXPECT_GE(revision, highest + 1'000'000'000) << flags;
    highest = revision;
  };
  expect_new("--data-dir one");
  expect_new("--snapshot two --to 4");
  EXPECT_EQ(Run("restore --new-revision " + std::to_string(highest)).code, 1);
  for (const std::string round : {"1", "2"}) {
    expect_new(Member("a") + "--data-dir a" + round);
    EXPECT_EQ(RunJson("restore" + Member("b") + "--data-dir b" +
                      round)["new_revision"],
              highest);
  }
}

TEST_P(ArchiveCommandTest, ARestoreWithoutWriteAccessWarns) {
  env_.Inject(
      {.operation = DiskOperation::kCreate, .path_part = "/archive/.inc"});
  const LineResult result = Run("restore");
  EXPECT_EQ(result.code, 0);
  EXPECT_THAT(result.err, HasSubstr("--new-revision well above 2000000000"));
}

TEST_P(ArchiveCommandTest, ChangesFromTheFutureAreAWarning) {
  source_->Put("ahead", "v");
  source_->entry(source_->position().index).time *= 4;
  source_->Cut();
  EXPECT_THAT(Run("restore --dry-run", {"--to", "1 second ago"}).err,
              HasSubstr("a clock is wrong"));
}

TEST_P(ArchiveCommandTest, VerifyReadsJumpRecords) {
  const archive::JumpName jump = {source_->timeline().id,
                                  source_->position().index, 2, 1};
  ASSERT_TRUE(opened_->archive.PutJump(jump).ok());
  EXPECT_EQ(Run("verify").code, 0);
  ASSERT_TRUE(opened_->store->Put(jump.ToString(), "x").ok());
  EXPECT_THAT(Run("verify").err, HasSubstr(jump.ToString() + " is "));
}

TEST_P(ArchiveCommandTest, ReportsAGapAtTheEnd) {
  source_->Put("lost", "v");
  const std::string gap = source_->Drop().ToString();
  EXPECT_THAT(Run("list").err, HasSubstr(gap));
  for (const char* command : {"verify", "restore"}) {
    const LineResult result = Run(command);
    EXPECT_EQ(result.code, 1) << command;
    EXPECT_THAT(result.err, HasSubstr(gap));
  }
}

TEST_P(ArchiveCommandTest, ListsAParentWithoutAnUnknownRevision) {
  const archive::TestSource next(
      &opened_->archive,
      {.id = archive::TimelineId(0xb2),
       .number = 2,
       .parent = {source_->timeline().id, {.index = LogIndex(3)}}});
  EXPECT_THAT(Run("list -w json").out,
              HasSubstr("\"parent\":\"00000000000000a1\""));
}

TEST_P(ArchiveCommandTest, MembersRestoredSeparatelyAgreeOrAreRefused) {
  nlohmann::json a = RunJson("restore" + Member("a"));
  const std::string exact = a["other_members"];
  EXPECT_THAT(Run("restore" + Member("b"), {"--to", "1 second ago"}).err,
              AllOf(HasSubstr("use on every member"), HasSubstr(exact)));
  EXPECT_EQ(RunJson("restore" + Member("b"))["cluster_id"], a["cluster_id"]);
  // The old cluster writes once more, which must not split the new one.
  Write();
  EXPECT_NE(RunJson("restore --dry-run" + Member("c"))["cluster_id"],
            a["cluster_id"]);
  // a and b start, and archive.
  archive::TestSource next(&opened_->archive,
                           {.id = archive::TimelineId(0xb2),
                            .number = 2,
                            .created = archive::TestSource::kCreated * 2,
                            .parent = **archive::ReadOrigin(&env_, "a.etcd")});
  next.Base();
  EXPECT_THAT(Run("restore" + Member("c")).err,
              HasSubstr("not yet started in it, use:\n  " + exact));
  nlohmann::json c = RunJson("restore" + Member("c") + exact);
  for (const char* field : {"cluster_id", "revision", "new_revision"}) {
    EXPECT_EQ(c[field], a[field]) << field;
  }
}

}  // namespace
}  // namespace strata::utl
