#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/check.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/format/survey.h"
#include "extras/archive/writer/testing/sim_member.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::archive {

// Members of one log, or of several, that share a bucket.
class ArchiveSim {
 public:
  explicit ArchiveSim(uint64_t seed = 1)
      : world({.shuffle = true, .random_seed = seed}), seed_(seed) {
    Write(&log);
  }

  // The first member of `log` leads. It is not started.
  SimMember& Add(const SimLog* of = nullptr) {
    SimMember& member =
        members.emplace_back(&world, &bucket, of == nullptr ? &log : of,
                             seed_ * 100 + members.size());
    member.leads = members.size() == 1;
    return member;
  }
  SimMember& AddAlone(const SimLog* of = nullptr) {
    SimMember& member = Add(of);
    member.leads = member.alone = true;
    return member;
  }

  // Appends a put with a request id, or the empty entry of a new term.
  void Write(SimLog* to, size_t bytes = 10) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_header()->set_id(++last_id_);
    request.mutable_put()->set_value(std::string(bytes, 'v'));
    to->push_back({.term = to->empty() ? Term(1) : to->back().term,
                   .index = LogIndex(to->size() + 1),
                   .data = request.SerializeAsString()});
  }
  static void NewTerm(SimLog* to) {
    to->push_back(
        {.term = to->back().term + 1, .index = LogIndex(to->size() + 1)});
  }

  // Lets time pass, with all running members up to date.
  void Pass(Duration duration) {
    for (SimMember& member : members) member.Apply();
    world.RunFor(duration);
  }
  // Writes to `log` twice a second.
  void Load(int seconds, size_t bytes = 10) {
    for (int i = 0; i < 2 * seconds; ++i) {
      Write(&log, bytes);
      Pass(std::chrono::milliseconds(500));
    }
  }

  std::vector<TimelineInfo> Timelines() const {
    const StatusOr<Catalog> catalog = ReadCatalog(reader);
    CHECK_OK(catalog);
    return catalog->timelines;
  }
  // Whether all entries in the timeline are those of `history`.
  bool IsPartOf(const TimelineInfo& timeline, const SimLog& history) const {
    bool same = true;
    CHECK_OK(reader.ForEachSegment(timeline.id(), {}, [&](const auto& name) {
      const StatusOr<Segment> segment = reader.GetSegment(name);
      CHECK_OK(segment);
      for (const ArchivedEntry& each : segment->entries) {
        const uint64_t index = each.entry.index.value();
        same =
            same && index <= history.size() && history[index - 1] == each.entry;
      }
      return same;
    }));
    return same;
  }
  // The restorable ranges of entries, as "1-4 9-12 | 20-20" for two timelines.
  std::string Ranges() const {
    std::string text;
    for (const TimelineInfo& timeline : Timelines()) {
      const StatusOr<Survey> survey = SurveyTimeline(reader, timeline);
      CHECK_OK(survey);
      for (const Status& problem : survey->problems) ADD_FAILURE() << problem;
      if (!text.empty()) text += " |";
      for (const RestorableRange& range : survey->ranges) {
        if (!text.empty()) text += " ";
        text += std::to_string(range.first.index.value()) + "-" +
                std::to_string(range.last.index.value());
      }
    }
    return text;
  }
  std::string Last() const { return std::to_string(log.size()); }

  SimWorld world;
  MemoryBucket bucket;
  const std::unique_ptr<ObjectStore> store = bucket.NewStore();
  const Archive reader{store.get(), Keys()};
  SimLog log;
  std::deque<SimMember> members;

 private:
  const uint64_t seed_;
  uint64_t last_id_ = 0;
};

}  // namespace strata::archive
