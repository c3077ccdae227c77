// A timeline of a shared log, while releases with different fillers write it.
#include "extras/archive/format/filler.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "extras/archive/format/cursor.h"
#include "extras/archive/writer/testing/sim_fixture.h"
#include "node/cluster/lineage/history.h"

namespace strata::archive {
namespace {

using namespace std::literals;

TEST(FillerBytesTest, AreThoseOfTheReleases) {
  const std::string of_1_0 =
      "\xa2\x06\0\x52\0\xc2\xb2\x04\x0b\x07\0\0\0\0\0\0\0\x01\xad\x02"s;
  const std::string of_1_1 =
      "\xa2\x06\0\x52\0\xc2\xb2\x04\x0c\x08\0\0\0\0\0\0\0\0\x01\xad\x02"s;
  EXPECT_EQ((Filler{301, FillerForm::kShort}.Encode()), of_1_0);
  EXPECT_EQ((Filler{301, FillerForm::kLong}.Encode()), of_1_1);
  for (const std::string& data : {of_1_0, of_1_1}) {
    EXPECT_EQ(Filler::Decode(data).value().Encode(), data);
    EXPECT_EQ(node::DecodeMark(data).value().nonce, 301u);
    EXPECT_FALSE(Filler::Decode(data + "x"));
    EXPECT_FALSE(Filler::Decode(data.substr(0, 10)));
  }
  EXPECT_FALSE(Filler::Decode(node::EncodeMark({{.id = 1}, 301})));
}

// `older_` archives its own log as it is, as a release with that form does.
class FillerTest : public testing::TestWithParam<FillerForm>,
                   protected ArchiveSim {
 protected:
  FillerTest() {
    newer_.shares_log = true;
    older_.Start();
    newer_.Start();
    Run(10, /*fillers=*/true);
  }

  void Run(int seconds, bool fillers) {
    for (int i = 0; i < seconds; ++i) {
      Write(&log);
      older_log_.push_back(log.back());
      if (fillers) {
        log.back().data = Filler{.nonce = log.size()}.Encode();
        older_log_.back().data = Filler{log.size(), GetParam()}.Encode();
      }
      Pass(1s);
    }
  }

  // Uploads the last entry again, and reads the whole timeline.
  Status ReadWithOverlap(const Filler& filler) {
    const TimelineId id = Timelines()[0].id();
    const Position last = Timelines()[0].End();
    SegmentBuilder segment;
    segment.Add(last.index, Term(1), raft::EntryType::kNormal, filler.Encode(),
                last.revision, last.time + 1);
    RETURN_IF_ERROR(reader.PutSegment(id, segment).status());
    return ReadAll();
  }

  // Reads the timeline as a restore does.
  Status ReadAll() {
    const TimelineId id = Timelines()[0].id();
    const Position last = Timelines()[0].End();
    Cursor cursor(&reader, {.timeline = id, .after = {.index = LogIndex(2)}});
    while (cursor.position().index < last.index) {
      RETURN_IF_ERROR(cursor.Next().status());
    }
    return cursor.CheckOverlaps(last.index);
  }

  SimLog older_log_ = log;
  SimMember& older_ = Add(&older_log_);
  SimMember& newer_ = Add();
};

TEST_P(FillerTest, ATimelineOfEitherFormContinuesInTheLongOne) {
  Pass(10s);
  older_.Stop();
  const size_t by_older = log.size();
  newer_.leads = true;
  Run(10, /*fillers=*/true);
  Pass(10s);
  newer_.Stop();
  newer_.Start();
  Run(10, /*fillers=*/true);
  Pass(10s);
  ASSERT_EQ(Timelines().size(), 1u);
  EXPECT_EQ(Timelines()[0].End().index, LogIndex(log.size()));
  SimLog mixed = log;
  std::copy_n(older_log_.begin(), by_older, mixed.begin());
  EXPECT_TRUE(IsPartOf(Timelines()[0], mixed));
  EXPECT_EQ(ReadAll(), Status::Ok());
}

TEST_P(FillerTest, OverlapsMayDifferInTheFormButNotInTheNonce) {
  Pass(10s);
  EXPECT_EQ(ReadWithOverlap({log.size(), FillerForm::kShort}), Status::Ok());
  EXPECT_EQ(ReadWithOverlap({log.size(), FillerForm::kLong}), Status::Ok());
  Run(30, /*fillers=*/true);
  Pass(10s);
  ASSERT_EQ(Timelines().size(), 1u);
  EXPECT_EQ(ReadWithOverlap({log.size() + 1}).code(), Code::kDataLoss);
}

INSTANTIATE_TEST_SUITE_P(Releases, FillerTest,
                         testing::Values(FillerForm::kShort,
                                         FillerForm::kLong));

}  // namespace
}  // namespace strata::archive
