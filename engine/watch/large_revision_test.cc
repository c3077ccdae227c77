#include <gtest/gtest.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/testing/watch_world.h"

namespace strata::engine {
namespace {

using testing::WatchWorld;

// Puts the keys 10000 to 12999 and returns the revision after them.
Revision PutManyKeys(WatchWorld* world) {
  for (int i = 10'000; i < 13'000; ++i) world->Put(std::to_string(i), "v");
  return world->store()->revision() + 1;
}

// One revision of three segments: deletes, a put, and more deletes.
void DeleteManyKeys(WatchWorld* world) {
  TxnRequest txn;
  txn.success.emplace_back(DeleteRangeRequest{.range = {"12000", "13000"}});
  txn.success.emplace_back(PutRequest{.key = "11999", .value = "w"});
  txn.success.emplace_back(DeleteRangeRequest{.range = {"10000", "11500"}});
  world->Txn(txn);
}

// Such as "-a..-c +d": deletes and puts of consecutive numbers, and "p" after
// each that has its previous value.
std::string Summary(const std::vector<WatchResponse>& responses) {
  std::string out;
  for (const WatchResponse& response : responses) {
    const auto text = [&](size_t i) {
      const WatchEvent& event = *response.events[i];
      return (event.is_delete() ? "-" : "+") + std::string(event.key()) +
             (response.prev_kv && !event.prev_kv().empty() ? "p" : "");
    };
    const auto follows = [&](size_t i) {
      return i > 0 && i < response.events.size() &&
             std::abs(std::stoi(text(i))) ==
                 std::abs(std::stoi(text(i - 1))) + 1;
    };
    for (size_t i = 0; i < response.events.size(); ++i) {
      if (!follows(i)) out += (out.empty() ? "" : " ") + text(i);
      if (follows(i) && !follows(i + 1)) out += ".." + text(i);
    }
  }
  return out;
}

TEST(LargeRevisionTest, EachWatcherGetsItsShareOfALargeRevision) {
  const std::vector<std::pair<WatchRequest, std::string>> cases = {
      {{.range = {"1", kSmallestKey}},
       "+12500 -12000..-12999 +11999 -10000..-11499 +12700"},
      {{.range = {"11400", "12010"}, .prev_kv = true},
       "-12000p..-12009p +11999p -11400p..-11499p"},
      {{.range = {"11400", "12010"}, .no_put = true},
       "-12000..-12009 -11400..-11499"},
      {{.range = {"1", "2"}, .no_delete = true}, "+12500 +11999 +12700"},
      {{.range = {.key = "12999"}, .prev_kv = true}, "-12999p"},
      {{.range = {"11500", "11999"}}, ""}};
  WatchWorld world;
  const Revision start = PutManyKeys(&world);
  for (size_t i = 0; i < cases.size(); ++i) {
    world.stream("live" + std::to_string(i))->Watch(cases[i].first);
  }
  world.Put("12500", "before");
  DeleteManyKeys(&world);
  world.Put("12700", "after");
  for (size_t i = 0; i < cases.size(); ++i) {
    auto [request, expected] = cases[i];
    EXPECT_EQ(Summary(world.TakeAll("live" + std::to_string(i))), expected);
    request.start = start;
    world.stream("late")->Watch(request);
    EXPECT_EQ(Summary(world.TakeAll("late")), expected);
    world.Close("late");
  }
  EXPECT_EQ(world.hub()->window_bytes(), 0u);
}

TEST(LargeRevisionTest, ALargeRevisionIsHeldOnceForAllWatchers) {
  WatchWorld world;
  const Revision start = PutManyKeys(&world);
  const WatchRequest request{
      .range = {"1", "2"}, .start = start, .prev_kv = true};
  for (int i = 0; i < 100; ++i) world.stream(std::to_string(i))->Watch(request);
  DeleteManyKeys(&world);
  world.Feed();
  EXPECT_EQ(world.hub()->counters().pending_events_total, 100);
  world.stream("100")->Watch(request);  // reads the store
  world.Feed();
  world.Compact(start.value());
  world.Feed();
  std::shared_ptr<const EventList> shared;
  for (int i = 0; i <= 100; ++i) {
    std::vector<SharedResponse> responses;
    world.stream(std::to_string(i))->NextAll(&responses);
    const WatchResponse& response = responses.back().response;
    ASSERT_EQ(response.runs.size(), 3u);
    if (i == 0) shared = response.runs[0].list;
    EXPECT_EQ(response.runs[0].list, shared);
    DropEvents({response.id}, &responses);
    EXPECT_TRUE(responses.back().response.created);
  }
  EXPECT_FALSE(shared->back()->prev_kv().empty());
  EXPECT_EQ(world.hub()->counters().events_total, 101u * 2501);
}

TEST(LargeRevisionTest, PreviousValuesThatDoNotFitCancelOnlyTheirWatchers) {
  WatchWorld world(/*max_large_bytes=*/100'000);
  const Revision start = PutManyKeys(&world);
  const auto watch = [&](const std::string& when) {
    world.stream("all" + when)
        ->Watch({.range = {"1", "2"}, .start = start, .prev_kv = true});
    world.stream("keys" + when)->Watch({.range = {"1", "2"}, .start = start});
    world.stream("one" + when)
        ->Watch({.range = {.key = "11400"}, .start = start, .prev_kv = true});
  };
  watch("live");
  DeleteManyKeys(&world);
  for (const std::string when : {"live", "late"}) {
    if (when == "late") watch(when);
    const std::vector<WatchResponse> all = world.TakeAll("all" + when);
    EXPECT_EQ(Summary(all), "");
    EXPECT_TRUE(all.back().canceled);
    EXPECT_NE(all.back().cancel_reason.find("prev_kv"), std::string::npos);
    EXPECT_EQ(Summary(world.TakeAll("keys" + when)),
              "-12000..-12999 +11999 -10000..-11499");
    EXPECT_EQ(Summary(world.TakeAll("one" + when)), "-11400p");
  }
}

TEST(LargeRevisionTest, ARevisionThatDoesNotFitCancelsOnlyItsWidestWatchers) {
  WatchWorld world(/*max_large_bytes=*/100'000);
  for (int i = 10'000; i < 30'000; ++i) world.Put(std::to_string(i), "v");
  const Revision start = world.store()->revision() + 1;
  const auto watch = [&](const std::string& when) {
    world.stream("all" + when)->Watch({.range = {"1", "3"}, .start = start});
    world.stream("some" + when)
        ->Watch({.range = {"29000", "4"}, .start = start});
    world.stream("one" + when)
        ->Watch({.range = {.key = "11400"}, .start = start});
  };
  watch("live");
  TxnRequest txn;
  txn.success.emplace_back(DeleteRangeRequest{.range = {"1", "3"}});
  world.Txn(txn);
  world.Put("31000", "after");
  for (const std::string when : {"live", "late"}) {
    if (when == "late") watch(when);
    EXPECT_TRUE(world.TakeAll("all" + when).back().canceled);
    EXPECT_EQ(Summary(world.TakeAll("some" + when)), "-29000..-29999 +31000");
    EXPECT_EQ(Summary(world.TakeAll("one" + when)), "-11400");
  }
}

}  // namespace
}  // namespace strata::engine
