#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/loop.h"
#include "extras/archive/format/base.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/format/cursor.h"
#include "extras/archive/format/envelope.h"
#include "extras/archive/format/expire.h"
#include "extras/archive/format/survey.h"
#include "extras/archive/store/testing/memory_store.h"

namespace strata::archive {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr TimelineId kId(0xa1);
const std::string kOldKey(64, 'a');
const std::string kNewKey(64, 'b');

Keys KeysOf(const std::string& text) { return Keys::Parse(text, "f").value(); }

Position At(uint64_t index) {
  return {LogIndex(index), Revision(static_cast<int64_t>(index)),
          static_cast<int64_t>(index) * 10};
}

TEST(Names, AreAsDocumented) {
  const SegmentName segment{kId, LogIndex(1200), At(1234), 0xbeef};
  EXPECT_EQ(segment.ToString(),
            "timeline-00000000000000a1/log/0000000000000/0001/"
            "00000000000000001234-1200-1234-12340-0000beef.seg");
  EXPECT_EQ(SegmentName::Parse(segment.ToString())->last, At(1234));
  EXPECT_FALSE(SegmentName::Parse(segment.ToString() + ".copy"));
  EXPECT_GT(AfterSegments(kId, LogIndex(1234)), segment.ToString());
  EXPECT_LT(AfterSegments(kId, LogIndex(1233)), segment.ToString());
  const BaseName base{kId, At(5), 9};
  EXPECT_EQ(BaseName::Parse(base.ToString()), base);
  EXPECT_EQ(BaseName::ParsePart(base.PartName(3)), base);
  EXPECT_FALSE(BaseName::Parse(base.PartName(3)));
  const std::string jump =
      "timeline-00000000000000a1/jumps/00000000000000000005-70-30.jump";
  EXPECT_EQ((JumpName{kId, LogIndex(5), 70, 30}).ToString(), jump);
  EXPECT_TRUE(JumpName::Parse(jump).value().backward());
  EXPECT_EQ(
      Reservation::Parse("reserved-00000000002000000000-"
                         "00000000000000c1-00000000000000d2"),
      (Reservation{Revision(2'000'000'000), ClusterId(0xc1), MemberId(0xd2)}));
  EXPECT_EQ(TimeText(1772359200'000000000), "2026-03-01T10:00:00Z");
  EXPECT_EQ(TimeText(1772359210'050000000), "2026-03-01T10:00:10.05Z");
}

TEST(Keys, AreReadAsPeopleWriteThem) {
  const std::string secret(kKeyBytes, '\xaa');
  std::string utf16 = "\xff\xfe";
  for (const char c : kOldKey + "\r\n") utf16 += {c, '\0'};
  for (const std::string& text :
       {kOldKey, std::string(64, 'A') + "\r\n", "\xef\xbb\xbf" + kOldKey, utf16,
        "# ours\n\n  \"" + kOldKey + "\"  # 2026\n", "march: " + kOldKey,
        EncodeBase64(secret) + "\n", "KEY=" + EncodeBase64(secret), secret}) {
    const StatusOr<Keys> keys = Keys::Parse(text, "f");
    ASSERT_TRUE(keys.ok()) << keys.status();
    EXPECT_EQ(keys->writing()->secret, secret) << Printable(text);
  }
}

TEST(Keys, ErrorsNameTheLineAndNoSecret) {
  EXPECT_THAT(Keys::Parse("# a\r\nhunter2\r\n", "f").status().message(),
              AllOf(HasSubstr("f line 2"), Not(HasSubstr("hunter2"))));
  for (const std::string& text :
       {std::string(), std::string("unencrypted"), std::string(32, 'a'),
        kOldKey + "a", kOldKey + " " + kNewKey, kOldKey + ":" + kNewKey}) {
    EXPECT_THAT(Keys::Parse(text, "f").status().message(),
                HasSubstr("openssl rand -hex 32"));
  }
}

TEST(Envelope, ReportsEveryFlippedBitAndTruncation) {
  for (const Keys& keys : {Keys(), KeysOf(kOldKey)}) {
    const std::string object = Seal("a/b", "content", keys.writing(), Nonce());
    EXPECT_EQ(Unseal("a/b", object, keys).value(), "content");
    for (size_t bit = 0; bit < object.size() * 8; ++bit) {
      std::string flipped = object;
      flipped[bit / 8] ^= static_cast<char>(1 << bit % 8);
      EXPECT_EQ(Unseal("a/b", flipped, keys).status().code(), Code::kDataLoss);
      EXPECT_EQ(Unseal("a/b", object.substr(0, bit / 8), keys).status().code(),
                Code::kDataLoss);
    }
    EXPECT_THAT(Unseal("a/c", object, keys).status().message(),
                HasSubstr("is foreign: it was written as a/b"));
  }
}

// Sets a byte, and makes the checksum match.
std::string Forged(std::string object, size_t at, char byte) {
  object[at] = byte;
  const size_t end = object.size() - 4;
  StoreLittle32(&object[end], crc32c::Value({object.data(), end}));
  return object;
}

TEST(Envelope, AuthenticatesTheNameAndRefusesLaterVersions) {
  const Keys keys = KeysOf(kOldKey);
  const std::string object = Seal("a/b", "secret", keys.writing(), Nonce());
  EXPECT_THAT(object, Not(HasSubstr("secret")));
  EXPECT_THAT(Unseal("a/c", Forged(object, 14, 'c'), keys).status().message(),
              HasSubstr("fails authentication"));
  EXPECT_THAT(Unseal("a/b", Forged(object, 8, 2), keys).status().message(),
              HasSubstr("later format (version 2)"));
}

class FormatTest : public ::testing::Test {
 protected:
  static uint32_t Checksum(uint64_t index, const std::string& data) {
    return EntryChecksum(LogIndex(index), Term(1), {}, data);
  }
  SegmentName Upload(uint64_t first, uint64_t last,
                     const std::string& data = "x") {
    SegmentBuilder builder(Checksum(first - 1, data));
    for (uint64_t i = first; i <= last; ++i) {
      builder.Add(LogIndex(i), Term(1), {}, data, At(i).revision, At(i).time);
    }
    return archive_.PutSegment(kId, builder).value();
  }
  Manifest Base(uint64_t index, const std::string& database = "database") {
    return PutBase(archive_, {.id = kId},
                   {.position = At(index), .part_bytes = 16},
                   [&](const auto& sink) { return sink(database); })
        .value();
  }
  // Reads to the end, and checks that each entry comes once.
  static Status Drain(Cursor* cursor) {
    for (LogIndex last = cursor->position().index;;) {
      ASSIGN_OR_RETURN(const Segment segment, cursor->Next());
      if (segment.entries.empty()) return Status::Ok();
      for (const auto& one : segment.entries)
        EXPECT_EQ(one.entry.index, ++last);
    }
  }
  Survey Surveyed() {
    return SurveyTimeline(archive_, ReadTimeline(archive_, kId).value())
        .value();
  }

  MemoryBucket bucket_;
  const std::unique_ptr<ObjectStore> store_ = bucket_.NewStore();
  const Archive archive_{store_.get(), Keys()};
  Cursor cursor_{&archive_, {.timeline = kId, .after = At(1)}};
};

TEST_F(FormatTest, AColdBaseHidesOnlyItsOwnPoints) {
  const Manifest old = Base(1);
  Upload(2, 3);
  Base(3);
  Upload(4, 5);
  bucket_.Inject({.call = StoreCall::kGet,
                  .name_part = old.name.ToString(),
                  .status = FailedPreconditionError("cold").WithReason(
                      Reason::kColdObject)});
  const Survey survey = Surveyed();
  ASSERT_EQ(survey.ranges.size(), 1U);
  EXPECT_EQ(survey.ranges[0].first, At(3));
  EXPECT_EQ(survey.ranges[0].last, At(5));
  ASSERT_EQ(survey.problems.size(), 1U);
  EXPECT_FALSE(IsDamage(survey.problems[0]));
}

TEST_F(FormatTest, ARefusedRequestSaysNothingAboutTheObject) {
  Base(1);
  bucket_.Inject({.call = StoreCall::kGet,
                  .status = FailedPreconditionError("the clock is wrong")});
  EXPECT_FALSE(IsBadObject(archive_.GetHead(kId).status()));
  EXPECT_FALSE(ReadTimeline(archive_, kId).ok());
}

TEST_F(FormatTest, RotatesKeys) {
  const auto with = [&](const std::string& text) {
    return Archive(store_.get(), KeysOf(text));
  };
  ASSERT_TRUE(archive_.Put("plain", "0").ok());
  ASSERT_TRUE(with(kOldKey).Put("old", "1").ok());
  const Archive both = with(kNewKey + "\n" + kOldKey + "\nunencrypted");
  ASSERT_TRUE(both.Put("new", "2").ok());
  EXPECT_EQ(*both.Get("plain") + *both.Get("old") + *with(kNewKey).Get("new"),
            "012");
  EXPECT_THAT(with(kNewKey).Get("old").status().message(),
              AllOf(HasSubstr(store_->UrlOf("old")), HasSubstr("key file f")));
  EXPECT_THAT(with(kNewKey).Get("plain").status().message(),
              HasSubstr("is not encrypted"));
  EXPECT_THAT(archive_.Get("new").status().message(),
              HasSubstr("--archive-key-file"));
  ASSERT_TRUE(with("unencrypted\n" + kOldKey).Put("off", "3").ok());
  EXPECT_EQ(*archive_.Get("off"), "3");
  const std::string before = bucket_.objects()["new"];
  ASSERT_TRUE(both.Put("new", "2").ok());
  EXPECT_NE(bucket_.objects()["new"], before);  // another nonce
}

TEST_F(FormatTest, TimesInASegmentNeverGoBackwards) {
  SegmentBuilder builder(0, /*earliest=*/50);
  uint64_t index = 0;
  for (const int64_t time : {40, 70, 60}) {
    builder.Add(LogIndex(++index), Term(1), {}, "", Revision(), time);
  }
  const Segment segment =
      *archive_.GetSegment(*archive_.PutSegment(kId, builder));
  EXPECT_EQ(segment.entries[0].time, 50);
  EXPECT_EQ(segment.entries[2].time, 70);
}

TEST_F(FormatTest, TwoBasesAtOneIndexStayApart) {
  const std::string databases[] = {std::string(50, 'a'), std::string(64, 'b')};
  const Manifest manifests[] = {Base(5, databases[0]), Base(5, databases[1])};
  for (const int i : {0, 1}) {
    std::string read;
    ASSERT_TRUE(ReadBase(archive_, *archive_.GetManifest(manifests[i].name),
                         [&read](std::string_view piece) {
                           read += piece;
                           return Status::Ok();
                         })
                    .ok());
    EXPECT_EQ(read, databases[i]);
  }
  // A part that is valid by itself.
  ASSERT_TRUE(
      archive_.Put(manifests[0].name.PartName(1), std::string(16, 'c')).ok());
  EXPECT_THAT(
      ReadBase(archive_, manifests[0], [](auto) { return Status(); }).message(),
      HasSubstr("SHA-256"));
}

TEST_F(FormatTest, AnUnfinishedBaseIsNeitherListedNorAProblem) {
  Base(1);
  bucket_.Inject({.call = StoreCall::kPut, .name_part = ".part", .skip = 1});
  EXPECT_FALSE(PutBase(archive_, {.id = kId},
                       {.position = At(2), .part_bytes = 16},
                       [](const auto& sink) { return sink("database"); })
                   .ok());
  EXPECT_EQ(archive_.ListBases(kId)->size(), 1u);
  EXPECT_TRUE(Surveyed().problems.empty());
}

TEST_F(FormatTest, CursorSkipsOverlapsByIndex) {
  Upload(2, 4);
  Upload(10, 12);  // sorts before the only segment with entry 5
  Upload(3, 20);
  Upload(18, 25);
  EXPECT_EQ(Drain(&cursor_), Status::Ok());
  EXPECT_EQ(cursor_.position(), At(25));
  Base(1);
  ASSERT_EQ(Surveyed().ranges.size(), 1u);
  EXPECT_EQ(Surveyed().ranges[0].last, At(25));
}

TEST_F(FormatTest, CursorFollowsWithOneListEachTime) {
  Upload(2, 4);
  ASSERT_EQ(Drain(&cursor_), Status::Ok());
  const uint64_t before = bucket_.calls();
  EXPECT_TRUE(cursor_.Next()->entries.empty());
  EXPECT_EQ(bucket_.calls(), before + 1);
  Upload(4, 6);
  bucket_.Inject({.call = StoreCall::kGet, .count = 1});
  EXPECT_EQ(cursor_.Next().status().code(), Code::kUnavailable);
  EXPECT_EQ(cursor_.Next()->entries.size(), 2u);
  EXPECT_EQ(cursor_.CheckEnd(), Status::Ok());
  Base(9);
  EXPECT_EQ(cursor_.CheckEnd().code(), Code::kOutOfRange);
}

TEST_F(FormatTest, CursorReportsSegmentsThatDisagree) {
  Upload(2, 6);
  SegmentBuilder other;
  for (uint64_t i = 4; i <= 8; ++i) {
    other.Add(LogIndex(i), Term(1), {}, i < 5 ? "x" : "y", Revision(), 0);
  }
  const SegmentName name = *archive_.PutSegment(kId, other);
  EXPECT_THAT(Drain(&cursor_).message(),
              AllOf(HasSubstr(name.ToString()), HasSubstr("at entry 5")));
  EXPECT_EQ(cursor_.position(), At(4));
  for (const uint64_t until : {4, 5}) {
    Cursor cursor(&archive_, {kId, At(1), LogIndex(until)});
    ASSERT_EQ(Drain(&cursor), Status::Ok());
    EXPECT_EQ(cursor.CheckOverlaps(LogIndex(until)).ok(), until == 4);
  }
}

TEST_F(FormatTest, CursorChecksTheChain) {
  Upload(2, 4);
  const SegmentName other = Upload(5, 6, "y");
  EXPECT_THAT(Drain(&cursor_).message(), HasSubstr(other.ToString()));
  EXPECT_EQ(cursor_.position(), At(4));
}

TEST_F(FormatTest, CursorUsesAnOverlapInPlaceOfADamagedSegment) {
  const std::string damaged = Upload(2, 4).ToString();
  ASSERT_TRUE(store_->Put(damaged, "x").ok());
  EXPECT_THAT(Drain(&cursor_).message(), HasSubstr(damaged));
  Upload(2, 6);
  Status skipped;
  Cursor cursor(&archive_, {.timeline = kId,
                            .after = At(1),
                            .on_skipped = [&](auto bad) { skipped = bad; }});
  EXPECT_EQ(Drain(&cursor), Status::Ok());
  EXPECT_THAT(skipped.message(), HasSubstr(damaged));
}

TEST_F(FormatTest, AHoleIsALossUnlessAGapIsRecorded) {
  Base(1);
  Upload(2, 4);
  Base(7);
  Upload(8, 9);
  EXPECT_THAT(Drain(&cursor_).ToString(),
              AllOf(HasSubstr("DataLoss"), HasSubstr("entries 5 to 7")));
  EXPECT_EQ(Surveyed().problems.size(), 1u);
  ASSERT_TRUE(
      archive_.PutGap({kId, LogIndex(5), LogIndex(7)}, {.reason = "away"})
          .ok());
  EXPECT_THAT(Drain(&cursor_).ToString(),
              AllOf(HasSubstr("OutOfRange"), HasSubstr("(away)")));
  const Survey survey = Surveyed();
  EXPECT_TRUE(survey.problems.empty());
  ASSERT_EQ(survey.ranges.size(), 2u);
  EXPECT_EQ(survey.ranges[0].last, At(4));
  EXPECT_EQ(survey.ranges[1].first, At(7));
}

TEST_F(FormatTest, CursorFetchesInParallel) {
  for (uint64_t i = 2; i <= 9; ++i) Upload(i, i);
  const uint64_t before = bucket_.calls(StoreCall::kGet);
  bucket_.Inject({.call = StoreCall::kGet,
                  .delay = std::chrono::minutes(1),
                  .status = Status()});
  const std::unique_ptr<Loop> watcher = NewThreadedLoop("watcher");
  watcher->Post([&] {
    while (bucket_.calls(StoreCall::kGet) < before + 8) {
    }
    bucket_.ClearFaults();
  });
  const Time began = watcher->Now();
  EXPECT_EQ(Drain(&cursor_), Status::Ok());
  EXPECT_LT(watcher->Now() - began, std::chrono::minutes(1));
}

TEST_F(FormatTest, FindsTheLastOfManySegmentsByFewLists) {
  for (uint64_t i = 1; i <= 30'000; ++i) {
    const SegmentName name{kId, LogIndex(i * 7 - 6), At(i * 7), 1};
    ASSERT_TRUE(store_->Put(name.ToString(), "").ok());
  }
  EXPECT_EQ((*archive_.LastSegment(kId))->last, At(210'000));
  EXPECT_LE(bucket_.calls(StoreCall::kList), 16u);
  EXPECT_EQ(bucket_.calls(StoreCall::kGet), 0u);
}

TEST_F(FormatTest, ExpiryKeepsWholeChainsAtEveryStep) {
  Base(1);
  Upload(2, 4);
  Upload(5, 8);
  Base(6);
  Upload(9, 10);
  for (bool done = false; !done;) {
    done = *ExpireBefore(archive_, kId, LogIndex(6), /*limit=*/1);
    const Survey survey = Surveyed();
    EXPECT_TRUE(survey.problems.empty());
    ASSERT_EQ(survey.ranges.size(), 1u);
    EXPECT_EQ(survey.ranges[0].first, At(6));
    EXPECT_EQ(survey.ranges[0].last, At(10));
  }
  EXPECT_THAT(Drain(&cursor_).message(), HasSubstr("has expired"));
  while (!*ExpireBefore(archive_, kId, kWholeTimeline, /*limit=*/1)) {
    EXPECT_TRUE(Surveyed().problems.empty());
  }
  EXPECT_TRUE(bucket_.objects().empty());
}

TEST_F(FormatTest, TimelinesAreOrderedByNumberNotByClock) {
  ASSERT_TRUE(archive_.PutTimeline({TimelineId(1), 2, /*created=*/10}).ok());
  ASSERT_TRUE(archive_.PutTimeline({TimelineId(2), 1, /*created=*/20}).ok());
  for (const char* foreign : {"README", "timeline-x/y", "zebra"}) {
    ASSERT_TRUE(store_->Put(foreign, "").ok());
  }
  const Catalog catalog = *ReadCatalog(archive_);
  ASSERT_EQ(catalog.timelines.size(), 2u);
  EXPECT_EQ(catalog.timelines.back().id(), TimelineId(1));
}

}  // namespace
}  // namespace strata::archive
