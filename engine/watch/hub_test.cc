#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/random.h"
#include "base/testing/sim_loop.h"
#include "base/testing/transcript.h"
#include "engine/backends/mem_backend.h"
#include "engine/testing/store_testing.h"
#include "engine/testing/watch_world.h"
#include "engine/watch/hub_impl.h"

namespace strata::engine {
namespace {

using World = testing::WatchWorld;

// "put a=1 create=2 mod=3 version=2 prev(...)" or "delete a mod=3".
std::string ToString(const WatchEvent& event, bool prev_kv) {
  const auto kv = DecodeKeyValue(event.kv());
  EXPECT_TRUE(kv.ok()) << kv.status();
  EXPECT_EQ(kv->key, event.key());
  std::string out = event.is_delete()
                        ? "delete " + Printable(kv->key) +
                              " mod=" + std::to_string(kv->mod_revision.value())
                        : "put " + testing::ToString(*kv);
  if (prev_kv && !event.prev_kv().empty()) {
    const auto prev = DecodeKeyValue(event.prev_kv());
    EXPECT_TRUE(prev.ok()) << prev.status();
    out += " prev(" + testing::ToString(*prev) + ")";
  }
  return out;
}

std::string ToString(const WatchResponse& response) {
  std::string out = "id=" + std::to_string(response.id.value()) +
                    " rev=" + std::to_string(response.revision.value());
  if (response.created) out += " created";
  if (response.canceled) out += " canceled";
  if (!response.cancel_reason.empty()) {
    out += " \"" + response.cancel_reason + "\"";
  }
  if (response.compact_revision != Revision(0)) {
    out += " compacted=" + std::to_string(response.compact_revision.value());
  }
  if (response.fragment) out += " fragment";
  for (const auto& event : response.events) {
    out += "\n  " + ToString(*event, response.prev_kv);
  }
  return out;
}

WatchRequest ToWatch(const TranscriptCommand& command) {
  WatchRequest request;
  if (command.args.size() > 1) request.range.key = command.args[1];
  if (command.args.size() > 2) request.range.end = command.args[2];
  request.start = Revision(command.Number("start"));
  request.id = WatchId(command.Number("id"));
  for (const std::string& arg : command.args) {
    request.prev_kv = request.prev_kv || arg == "+prev";
    request.progress_notify = request.progress_notify || arg == "+progress";
    request.no_put = request.no_put || arg == "+noput";
    request.no_delete = request.no_delete || arg == "+nodelete";
    request.fragment = request.fragment || arg == "+fragment";
  }
  if (!request.range.end.empty() && request.range.end[0] == '+') {
    request.range.end = {};
  }
  return request;
}

// watch S [KEY [END]] [start=] [id=] [+prev] [+progress] [+noput] [+nodelete]
//     [+fragment]
// cancel S ID, progress S, close S
// take S N       N responses as they are now
// next S         all, after the feeder has run
// compact REV    (the store's own command would wait for it)
// wait SECONDS   of simulated time
// counters       and otherwise the store's own commands
std::string Run(World* world, const TranscriptCommand& command) {
  const std::string name = command.args.empty() ? "" : command.args[0];
  if (command.name == "watch") {
    world->stream(name)->Watch(ToWatch(command));
  } else if (command.name == "cancel") {
    world->stream(name)->Cancel(WatchId(std::stoll(command.args[1])));
  } else if (command.name == "progress") {
    world->stream(name)->RequestProgress();
  } else if (command.name == "close") {
    world->Close(name);
  } else if (command.name == "compact") {
    world->Compact(std::stoll(name));
  } else if (command.name == "wait") {
    world->RunFor(std::chrono::seconds(std::stoll(name)));
  } else if (command.name == "take") {
    std::string out;
    for (int i = std::stoi(command.args[1]); i > 0; --i) {
      const auto response = world->stream(name)->Next();
      out += (out.empty() ? "" : "\n") +
             (response ? ToString(*response) : "nothing");
    }
    return out;
  } else if (command.name == "next") {
    std::string out;
    for (const WatchResponse& response : world->TakeAll(name)) {
      out += (out.empty() ? "" : "\n") + ToString(response);
    }
    return out.empty() ? "nothing" : out;
  } else if (command.name == "counters") {
    const WatchCounters counters = world->hub()->counters();
    return "streams=" + std::to_string(counters.watch_stream_total) +
           " watchers=" + std::to_string(counters.watcher_total) +
           " slow=" + std::to_string(counters.slow_watcher_total) +
           " pending=" + std::to_string(counters.pending_events_total) +
           " events=" + std::to_string(counters.events_total);
  } else {
    std::string out = world->script()->Run(command);
    world->hub()->Published();
    return out;
  }
  return "";
}

std::string RunStory(const std::string& path) {
  World world;
  return RunTranscript(path, [&world](const TranscriptCommand& command) {
    return Run(&world, command);
  });
}

TEST(WatchHubTest, Transcript) {
  EXPECT_EQ(RunStory("engine/testdata/watch.txt"), "");
}

// --- what would be too long for a story ---

WatchRequest All() {
  return {.range = {.key = {}, .end = std::string_view("\0", 1)}};
}

// Each event just once and in order, whatever way it came.
void ExpectRevisions(const std::vector<WatchResponse>& responses, int64_t from,
                     int64_t to) {
  int64_t next = from;
  for (const WatchResponse& response : responses) {
    for (const auto& event : response.events) {
      ASSERT_EQ(event->revision().value(), next);
      ++next;
    }
  }
  EXPECT_EQ(next, to + 1);
}

TEST(WatchHubTest, RefusesWatchersBeyondTheLimitOfAllStreams) {
  World world(/*max_large_bytes=*/UINT64_MAX, /*max_watchers=*/2);
  const auto refused = [&world](const std::string& stream) {
    world.stream(stream)->Watch(All());
    return world.TakeAll(stream).back().canceled;
  };
  EXPECT_FALSE(refused("a"));
  EXPECT_FALSE(refused("b"));
  EXPECT_TRUE(refused("b"));
  world.stream("a")->Cancel(WatchId(0));
  EXPECT_FALSE(refused("b"));
}

TEST(WatchHubTest, ASlowClientCostsACursor) {
  World world;
  world.stream("slow")->Watch(All());
  world.stream("fast")->Watch(All());
  world.TakeAll("slow");
  world.TakeAll("fast");
  const int64_t puts = 5000;
  for (int64_t i = 0; i < puts; ++i) {
    world.Put("k", std::string(100, 'v'));
    if (i % 100 != 0) continue;
    const auto taken = world.TakeAll("fast");
    ASSERT_FALSE(taken.empty());
  }
  world.TakeAll("fast");
  const WatchCounters counters = world.hub()->counters();
  EXPECT_EQ(counters.slow_watcher_total, 1);
  EXPECT_LE(counters.pending_events_total,
            static_cast<int64_t>(WatchHubImpl::kBurstEvents));
  ExpectRevisions(world.TakeAll("slow"), 2, 1 + puts);
  EXPECT_EQ(world.hub()->counters().slow_watcher_total, 0);
  EXPECT_EQ(world.hub()->counters().pending_events_total, 0);
  EXPECT_EQ(world.hub()->window_bytes(), 0u);
}

// Each would otherwise read the burst from the store by itself.
TEST(WatchHubTest, AFewWatchersStaySyncedThroughABurst) {
  constexpr int64_t kPuts = 2000;
  for (const int watchers : {5, 500}) {
    World world;
    for (int i = 0; i < watchers; ++i)
      world.stream(std::to_string(i))->Watch(All());
    world.TakeAll("0");
    for (int64_t i = 0; i < kPuts; ++i) world.Put("k", "v");
    ExpectRevisions(world.TakeAll("0"), 2, 1 + kPuts);
    const WatchCounters counters = world.hub()->counters();
    const int64_t waiting = watchers - 1;
    EXPECT_EQ(counters.slow_watcher_total, watchers == 5 ? 0 : waiting);
    EXPECT_EQ(counters.pending_events_total / waiting,
              watchers == 5 ? kPuts : int64_t{limits::kWatchPendingEvents});
  }
}

TEST(WatchHubTest, LargePreviousValuesEndABurst) {
  constexpr int kKeys = 300;
  World world;
  for (int i = 0; i < kKeys; ++i)
    world.Put(std::to_string(i), std::string(140'000, 'v'));
  WatchRequest request = All();
  request.prev_kv = true;
  world.stream("slow")->Watch(request);
  world.TakeAll("slow");
  for (int i = 0; i < kKeys; ++i) {
    world.Put(std::to_string(i), "v");
    world.Feed();
  }
  EXPECT_EQ(world.hub()->counters().pending_events_total,
            int64_t{limits::kWatchPendingEvents});
  ExpectRevisions(world.TakeAll("slow"), 2 + kKeys, 1 + 2 * kKeys);
}

// A slow client is not fed from the store for nothing.
TEST(WatchHubTest, AClientThatDoesNotReadIsNotFedAgain) {
  World world;
  const int64_t puts = 5000;
  for (int64_t i = 0; i < puts; ++i) world.Put("k", "v");
  WatchRequest request = All();
  request.start = Revision(2);
  for (int i = 0; i < 3; ++i) world.stream("s")->Watch(request);
  for (int i = 0; i < 10; ++i) world.Feed();
  EXPECT_EQ(world.hub()->counters().slow_watcher_total, 3);
  EXPECT_LE(world.hub()->counters().pending_events_total, 3 * 1000);
  std::map<WatchId, std::vector<WatchResponse>> taken;
  for (auto& response : world.TakeAll("s")) {
    taken[response.id].push_back(std::move(response));
  }
  for (const auto& [id, responses] : taken) {
    ExpectRevisions(responses, 2, 1 + puts);
  }
  EXPECT_EQ(taken.size(), 3u);
}

// A range this long is not looked up in the index.
void WatchRareByScan(World* world) {
  const std::string end = "rare" + std::string(300'000, 'x');
  world->stream("rare")->Watch({.range = {"rare", end}, .start = Revision(2)});
}

// They come, fall behind and read at different times, so the reader of the past
// has the keys of now these and now those.
TEST(WatchHubTest, NarrowWatchersOfThePastGetEachEventOnce) {
  constexpr int64_t kKeys = 40;
  constexpr int64_t kChanges = 12'000;
  World world;
  for (int64_t i = 0; i < kChanges; ++i) {
    world.Put(std::to_string(i % kKeys), std::string(i % 3 * 100, 'v'));
    if (i == kChanges / 2) world.Flush();
  }
  Random random(1);
  std::map<int64_t, int64_t> next;  // by key, the number of its next change
  const auto take = [&](int64_t key) {
    const auto response = world.stream(std::to_string(key))->Next();
    if (!response) return;
    for (const auto& event : response->events) {
      ASSERT_EQ(event->revision(), Revision(2 + next[key]));
      next[key] += kKeys;
    }
  };
  for (int round = 0; round < 400; ++round) {
    const auto key = static_cast<int64_t>(random.Below(12));
    const auto start = key + kKeys * static_cast<int64_t>(random.Below(200));
    const std::string name = std::to_string(key);
    if (next.emplace(key, start).second) {
      world.stream(name)->Watch(
          {.range = {.key = name}, .start = Revision(2 + start)});
    }
    take(key);
    if (random.OneIn(2)) world.Feed();
  }
  for (const auto& [key, number] : next) EXPECT_EQ(number, kChanges + key);
}

TEST(WatchHubTest, RareEventsOfThePastShareResponses) {
  World world;
  constexpr int64_t kRare = 40;  // one in a thousand changes
  for (int64_t i = 0; i < 1000 * kRare; ++i)
    world.Put(i % 1000 == 0 ? "rare" : "k", "v");
  WatchRareByScan(&world);
  const auto taken = world.TakeAll("rare");
  int64_t events = 0;
  for (const WatchResponse& response : taken) {
    for (const auto& event : response.events)
      EXPECT_EQ(event->revision(), Revision(2 + 1000 * events++));
  }
  EXPECT_EQ(events, kRare);
  EXPECT_LE(std::ssize(taken), kRare / 4);
  // The long step ends early for a watcher of all keys, and before the revision
  // where another watcher begins.
  WatchRequest request = All();
  request.start = Revision(2);
  world.stream("all")->Watch(request);
  request.start = Revision(3000);
  world.stream("later")->Watch(request);
  world.Feed();
  EXPECT_EQ(world.hub()->counters().pending_events_total, 2 * 1000);
  ExpectRevisions(world.TakeAll("all"), 2, 1 + 1000 * kRare);
  ExpectRevisions(world.TakeAll("later"), 3000, 1 + 1000 * kRare);
}

// Only the watcher whose next event cannot be delivered gets the error.
TEST(WatchHubTest, DamageEndsTheWatch) {
  World world;
  for (int i = 0; i < 4; ++i) world.Put("k", "v");
  world.Flush();
  world.Damage(3);
  world.Put("k", "v");
  world.Flush();
  world.stream("now")->Watch(All());
  world.TakeAll("now");
  WatchRequest request = All();
  request.start = Revision(2);
  world.stream("past")->Watch(request);
  const auto taken = world.TakeAll("past");
  ASSERT_EQ(taken.size(), 2u);
  EXPECT_TRUE(taken[1].canceled);
  EXPECT_TRUE(taken[1].cancel_reason.starts_with("a stored value is not"))
      << taken[1].cancel_reason;
  world.Put("k", "v");
  EXPECT_EQ(world.TakeAll("now").size(), 1u);
}

// Leaving it out would claim that it was compacted.
TEST(WatchHubTest, ADamagedPreviousValueEndsOnlyWatchesThatWantIt) {
  World world;
  world.Put("k", "v");
  world.Flush();
  world.Damage(2);
  world.Put("other", "v");
  world.Flush();
  WatchRequest with_prev = All();
  with_prev.prev_kv = true;
  world.stream("plain")->Watch(All());
  for (const char* name : {"one", "batch"})
    world.stream(name)->Watch(with_prev);
  for (const char* name : {"plain", "one", "batch"}) world.TakeAll(name);
  world.Put("k", "w");
  EXPECT_EQ(world.TakeAll("plain").at(0).events.size(), 1u);
  const auto taken = world.TakeAll("one");
  ASSERT_EQ(taken.size(), 1u);
  EXPECT_TRUE(taken[0].canceled);
  std::vector<SharedResponse> batch;
  while (world.stream("batch")->NextAll(&batch)) {
  }
  ASSERT_EQ(batch.size(), 1u);
  EXPECT_TRUE(batch[0].response.canceled);
}

TEST(WatchHubTest, ALongStepMeetsDamageNoSoonerThanAUsualOne) {
  World world;
  for (int64_t i = 0; i < 12'000; ++i)
    world.Put(i % 1000 == 0 ? "rare" : "k", "v");
  world.Flush();
  world.Damage(9500);
  world.Put("k", "v");
  world.Flush();
  WatchRareByScan(&world);
  const auto taken = world.TakeAll("rare");
  ASSERT_GE(taken.size(), 3u);
  EXPECT_TRUE(taken.back().canceled);
  EXPECT_EQ(taken.end()[-2].events.back()->revision(), Revision(8002));
}

// Many slow clients of different keys: their total of pending events is
// bounded.
TEST(WatchHubTest, TheWindowIsBounded) {
  World world;
  const int streams = 100;
  for (int i = 0; i < streams; ++i) {
    const std::string key = std::to_string(i);
    world.stream(key)->Watch({.range = {.key = key, .end = {}}});
    world.TakeAll(key);
  }
  const std::string value(100'000, 'v');
  const int rounds = 5;  // 50 MB
  for (int round = 0; round < rounds; ++round) {
    for (int i = 0; i < streams; ++i) world.Put(std::to_string(i), value);
    world.Feed();
    EXPECT_LE(world.hub()->window_bytes(), limits::kWatchWindowBytes);
  }
  for (int i = 0; i < streams; ++i) {
    int events = 0;
    for (const auto& response : world.TakeAll(std::to_string(i))) {
      for (const auto& event : response.events) {
        EXPECT_EQ((event->revision().value() - 2) % streams, i);
        ++events;
      }
    }
    EXPECT_EQ(events, rounds);
  }
}

TEST(WatchHubTest, CatchingUpWhileItGoesOn) {
  World world;
  for (int i = 0; i < 4500; ++i) world.Put("k", "v");
  for (int i = 0; i < 20; ++i) {
    WatchRequest request = All();
    request.start = Revision(2 + i * 100);
    world.stream(std::to_string(i))->Watch(request);
  }
  std::map<int, std::vector<WatchResponse>> taken;
  for (int round = 0; round < 300; ++round) {
    world.Put("k", "w");
    world.Feed();
    for (int i = 0; i < 20; ++i) {
      // Some take much, some little.
      for (int n = i % 5; n >= 0; --n) {
        if (auto response = world.stream(std::to_string(i))->Next()) {
          taken[i].push_back(std::move(*response));
        }
      }
    }
  }
  for (int i = 0; i < 20; ++i) {
    for (auto& response : world.TakeAll(std::to_string(i))) {
      taken[i].push_back(std::move(response));
    }
    ExpectRevisions(taken[i], 2 + i * 100, 1 + 4800);
  }
}

// All changes of a revision in one response, however many.
TEST(WatchHubTest, ALargeRevisionIsOneResponse) {
  World world;
  for (int i = 0; i < 3000; ++i) world.Put("k" + std::to_string(i), "v");
  world.stream("s")->Watch(All());
  WatchRequest past = All();
  past.start = Revision(3002);
  world.TakeAll("s");
  CHECK_OK(world.store()->DeleteRange({.range = {.key = "k", .end = "l"}}));
  world.store()->EndEntry(LogIndex(100000), Term(1));
  world.hub()->Published();
  world.Put("after", "v");
  world.stream("t")->Watch(past);
  for (const char* name : {"s", "t"}) {
    const auto taken = world.TakeAll(name);
    size_t deletes = 0;
    for (const auto& response : taken) {
      if (response.events.empty()) continue;
      if (!response.events.front()->is_delete()) continue;
      deletes = response.events.size();
    }
    EXPECT_GE(deletes, 3000u) << name;
  }
}

TEST(WatchHubTest, ARevisionLargerThanTheWindowArrives) {
  World world;
  constexpr auto kKeys = static_cast<int64_t>(limits::kWatchWindowEvents) + 10;
  for (int i = 0; i < kKeys; ++i) world.Put("k" + std::to_string(i), "v");
  world.stream("live")->Watch(All());
  world.TakeAll("live");
  world.Put("before", "v");
  CHECK_OK(world.store()->DeleteRange({.range = {.key = "k", .end = "l"}}));
  world.Put("after", "v");
  const auto events = [&](const char* name) {
    int64_t count = 0;
    for (const auto& response : world.TakeAll(name))
      count += std::ssize(response.events);
    return count;
  };
  EXPECT_EQ(events("live"), kKeys + 2);
  WatchRequest past = All();
  past.start = Revision(kKeys + 2);
  world.stream("past")->Watch(past);
  EXPECT_EQ(events("past"), kKeys + 2);
  EXPECT_EQ(world.hub()->window_bytes(), 0u);
}

// A compaction removes nothing that the feeder has still to feed, nor what was
// before it.
TEST(WatchHubTest, ACompactionWaitsForTheFeeder) {
  World world;
  world.Put("k", "1");
  WatchRequest request{.range = {.key = "k", .end = {}}, .prev_kv = true};
  world.stream("s")->Watch(request);
  world.Put("k", "2");
  world.Put("k", "3");
  world.Compact(4);
  const auto taken = world.TakeAll("s");
  ASSERT_EQ(taken.size(), 2u);
  ASSERT_EQ(taken[1].events.size(), 2u);
  EXPECT_EQ(ToString(*taken[1].events[0], true),
            "put k=2 create=2 mod=3 version=2 prev(k=1 create=2 mod=2 "
            "version=1)");
  EXPECT_EQ(ToString(*taken[1].events[1], true),
            "put k=3 create=2 mod=4 version=3 prev(k=2 create=2 mod=3 "
            "version=2)");
  // And then it is done.
  EXPECT_EQ(world.store()
                ->ReadChanges(
                    {.from = Revision(1), .end = Revision(100), .held = true})
                ->changes.size(),
            1u);
}

TEST(WatchHubTest, NobodyIsCalledUnlessItHasSaidThatThereIsNothing) {
  World world;
  world.stream("s")->Watch(All());
  world.Put("a", "1");
  world.Feed();
  EXPECT_EQ(world.ready("s"), 1);
  world.Put("a", "2");
  world.Feed();
  EXPECT_EQ(world.ready("s"), 1);  // it knows
  EXPECT_TRUE(world.stream("s")->Next()->created);
  EXPECT_EQ(world.stream("s")->Next()->events.size(), 2u);
  world.Put("a", "3");
  world.Feed();
  EXPECT_EQ(world.ready("s"), 1);  // it has not said that there was nothing
  EXPECT_EQ(world.stream("s")->Next()->events.size(), 1u);
  EXPECT_EQ(world.stream("s")->Next(), std::nullopt);
  world.Put("a", "4");
  world.Feed();
  EXPECT_EQ(world.ready("s"), 2);
}

// A shared outlet is written to once for all streams that are notified
// together.
TEST(WatchHubTest, TheStreamsOfAnOutletAreToldAndFlushedTogether) {
  World world;
  std::string calls;
  const std::string outlets = "ab";
  std::vector<std::unique_ptr<WatchStream>> streams;
  for (size_t i = 0; i < 5; ++i) {
    const char& outlet = outlets[i % 2];
    streams.push_back(world.hub()->NewStream(
        [&calls, i] { calls += std::to_string(i); },
        {.id = &outlet, .flush = [&calls, &outlet] { calls += outlet; }}));
    streams.back()->Watch({.range = {.key = "a"}});
    std::vector<SharedResponse> created;
    EXPECT_FALSE(streams.back()->NextAll(&created));
    EXPECT_EQ(created.size(), 1u);
  }
  world.Put("a", "1");
  world.Put("a", "2");
  world.Feed();
  EXPECT_EQ(calls, "024aaa13bb");
}

// "0+ 1- 0,2:a": 0 is created, 1 cancelled, 0 and 2 share an event of key a.
std::string Describe(const std::vector<SharedResponse>& responses) {
  std::string all;
  for (const auto& [response, also_for] : responses) {
    all += (all.empty() ? "" : " ") + std::to_string(response.id.value());
    for (const WatchId id : also_for) all += "," + std::to_string(id.value());
    all += response.created ? "+" : response.canceled ? "-" : ":";
    for (const auto& event : response.events) all += event->key();
  }
  return all;
}

std::string DescribeNextAll(WatchStream* stream) {
  std::vector<SharedResponse> responses;
  EXPECT_FALSE(stream->NextAll(&responses));
  return Describe(responses);
}

TEST(WatchHubTest, AClientWaitsForOneTurnOfAnotherWithManyWatchers) {
  World world;
  std::vector<uint64_t> notified;
  std::vector<std::unique_ptr<WatchStream>> streams;
  for (int i = 0; i < 101; ++i) {
    const uint64_t client = i < 100 ? 1 : 2;
    auto& stream = streams.emplace_back(world.hub()->NewStream(
        [&notified, client] { notified.push_back(client); },
        {.client = client}));
    for (int watcher = 0; watcher < 50; ++watcher) {
      stream->Watch({.range = {.key = "k"}});
    }
    while (stream->Next().has_value()) continue;
  }
  world.Put("k", "v");
  world.Feed();
  ASSERT_EQ(notified.size(), streams.size());
  EXPECT_LT(std::ranges::find(notified, 2) - notified.begin(), 10);
}

// New changes are matched in order, so that work must not grow with the writes
// to a key that very many watch.
TEST(WatchHubTest, ACrowdThatLagsLeavesTheNewChangesAndMissesNone) {
  constexpr int kWatchers = 8192, kPuts = 100;
  World world;
  for (int i = 0; i < kWatchers; ++i) {
    world.stream("crowd")->Watch({.range = {.key = "k"}});
  }
  world.stream("other")->Watch({.range = {.key = "other"}});
  world.TakeAll("crowd");
  world.TakeAll("other");
  for (int i = 0; i < kPuts; ++i) world.Put("k", "v");
  world.Put("other", "v");
  EXPECT_EQ(world.TakeAll("other").size(), 1u);
  EXPECT_LE(world.hub()->counters().pending_events_total, 1 << 19);
  std::map<WatchId, Revision> last;
  for (const WatchResponse& response : world.TakeAll("crowd")) {
    Revision& seen = last.try_emplace(response.id, 1).first->second;
    for (const auto& event : response.events) {
      if (event->revision() != ++seen) FAIL() << "a gap at " << seen;
    }
  }
  ASSERT_EQ(std::ssize(last), kWatchers);
  for (const auto& [id, seen] : last) ASSERT_EQ(seen, Revision(1 + kPuts));
}

TEST(WatchHubTest, NextAllIsWhatNextSaysOneByOne) {
  World world;
  const auto stream = world.hub()->NewStream([] {});
  for (int i = 0; i < 3; ++i) stream->Watch({.range = {.key = "a"}});
  world.Put("a", "1");
  world.Feed();
  stream->Cancel(WatchId(1));
  EXPECT_EQ(DescribeNextAll(stream.get()), "0+ 1+ 2+ 1- 0,2:a");
  EXPECT_FALSE(stream->Next().has_value());
  EXPECT_EQ(world.hub()->counters().events_total, 2u);
  EXPECT_EQ(world.hub()->counters().pending_events_total, 0);
}

TEST(WatchHubTest, WatchersShareOnlyWhatIsTheSame) {
  const std::pair<WatchRequest, std::string> cases[] = {
      {{.range = {.key = "a"}}, "0,1:a"},
      {{.range = {.key = "a"}, .prev_kv = true}, "0:a 1:a"},
      {{.range = {.key = "a"}, .fragment = true}, "0:a 1:a"},
      {{.range = {.key = "b"}}, "0:a 1:b"},
      {{.range = {.key = "a", .end = "c"}}, "0:a 1:ab"},
  };
  for (const auto& [second, expected] : cases) {
    World world;
    const auto stream = world.hub()->NewStream([] {});
    stream->Watch({.range = {.key = "a"}});
    stream->Watch(second);
    EXPECT_EQ(DescribeNextAll(stream.get()), "0+ 1+");
    // In one revision, so that the headers are the same.
    TxnRequest txn;
    txn.success.emplace_back(PutRequest{.key = "a"});
    txn.success.emplace_back(PutRequest{.key = "b"});
    CHECK_OK(world.store()->Txn(txn));
    world.Put("z", "");
    world.Feed();
    EXPECT_EQ(DescribeNextAll(stream.get()), expected);
  }
}

TEST(WatchHubTest, DroppedEventsStayWithTheOtherWatchers) {
  const std::pair<std::vector<WatchId>, std::string> cases[] = {
      {{WatchId(0)}, "0+ 1+ 2+ 1,2:a"},
      {{WatchId(1)}, "0+ 1+ 2+ 0,2:a"},
      {{WatchId(0), WatchId(1)}, "0+ 1+ 2+ 2:a"},
      {{WatchId(0), WatchId(1), WatchId(2)}, "0+ 1+ 2+"},
  };
  for (const auto& [dropped, expected] : cases) {
    World world;
    const auto stream = world.hub()->NewStream([] {});
    for (int i = 0; i < 3; ++i) stream->Watch({.range = {.key = "a"}});
    world.Put("a", "1");
    world.Feed();
    std::vector<SharedResponse> responses;
    EXPECT_FALSE(stream->NextAll(&responses));
    DropEvents(dropped, &responses);
    EXPECT_EQ(Describe(responses), expected);
  }
}

// A client that reads slowly does not get all events in one response.
TEST(WatchHubTest, NextAllIsBounded) {
  World world;
  const auto stream = world.hub()->NewStream([] {});
  for (int i = 0; i < 10; ++i) stream->Watch({.range = {.key = "a"}});
  std::vector<SharedResponse> responses;
  EXPECT_FALSE(stream->NextAll(&responses));
  world.Put("a", std::string(limits::kWatchResponseBytes / 2, 'x'));
  world.Feed();
  responses.clear();
  EXPECT_TRUE(stream->NextAll(&responses));
  EXPECT_EQ(Describe(responses), "0,1:a");
}

// Readers of the hub from many threads; for tsan.
TEST(WatchHubTest, ManyThreads) {
  auto flusher = NewThreadedLoop("flusher");
  auto feeder = NewThreadedLoop("feeder");
  StoreOptions options;
  options.flusher = flusher.get();
  options.batch_interval = std::chrono::milliseconds(1);
  auto store = Store::Open(NewMemBackend(), options, Logger::Null());
  CHECK_OK(store);
  auto hub = WatchHub::New(store->get(), feeder.get(), {}, Logger::Null());
  constexpr int kPuts = 3000;
  std::vector<std::unique_ptr<Loop>> clients;
  std::atomic<int> finished = 0;
  for (int client = 0; client < 4; ++client) {
    clients.push_back(NewThreadedLoop("client"));
    clients.back()->Post([&, client, loop = clients.back().get()] {
      std::atomic<int> ready = 0;
      auto stream = hub->NewStream([&ready] { ++ready; });
      WatchRequest request = All();
      request.prev_kv = client % 2 == 0;
      request.start = Revision(client < 2 ? 2 : 0);
      stream->Watch(request);
      stream->RequestProgress();
      int64_t last = 0;
      while (last < 1 + kPuts) {
        const auto response = stream->Next();
        if (!response.has_value()) {
          std::this_thread::yield();
          continue;
        }
        for (const auto& event : response->events) {
          const int64_t revision = event->revision().value();
          EXPECT_TRUE(last == 0 || revision == last + 1) << revision;
          last = revision;
        }
      }
      // Its on_ready may be called until the feeder has done something else.
      stream.reset();
      std::promise<void> passed;
      feeder->Post([&passed] { passed.set_value(); });
      passed.get_future().wait();
      ++finished;
    });
  }
  for (int i = 0; i < kPuts; ++i) {
    CHECK_OK((*store)->Put({.key = "k", .value = "v"}));
    (*store)->EndEntry(LogIndex(static_cast<uint64_t>(i) + 1), Term(1));
    hub->Published();
  }
  // The watchers that began late still have events to receive.
  while (finished < 4) {
    CHECK_OK((*store)->Put({.key = "k", .value = "v"}));
    (*store)->EndEntry((*store)->applied() + 1, Term(1));
    hub->Published();
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  clients.clear();
  hub.reset();
  feeder.reset();
  CHECK_OK((*store)->Close());
}

}  // namespace
}  // namespace strata::engine
