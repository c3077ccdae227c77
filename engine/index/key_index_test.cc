#include "engine/index/key_index.h"

#include <gtest/gtest.h>

#include "base/check.h"
#include "base/testing/transcript.h"
#include "engine/index/layer_merge.h"

namespace strata::engine {
namespace {

// "5" or "5.2"
ChangeId ParseChange(const std::string& text) {
  const size_t dot = text.find('.');
  const auto sub =
      dot == std::string::npos ? 0 : std::stoul(text.substr(dot + 1));
  return {Revision(std::stoll(text)), static_cast<uint32_t>(sub)};
}

std::string Name(ChangeId id, bool tombstone = false) {
  return std::to_string(id.main.value()) + "." + std::to_string(id.sub) +
         (tombstone ? "t" : "");
}

// Runs a transcript about one key.
class HistoryScript {
 public:
  std::string Run(const TranscriptCommand& command) {
    const std::string& name = command.name;
    if (name == "new") {
      index_.Reset({}, {});
      return "";
    }
    const ChangeId id = ParseChange(command.args.at(0));
    if (name == "put") return Describe(index_.Put("k", id).value());
    if (name == "compact") return Compact(id.main);
    if (name == "get") {
      const auto state = index_.Get("k", id.main).value();
      return state.has_value() ? Describe(*state) : "none";
    }
    KeyRecord row = {.key = "k", .newest = {.id = id}};
    if (name == "restore" && command.args.size() != 2) {
      row.newest.create_revision = Revision(command.Number("create"));
      row.newest.version = command.Number("version");
    }
    CHECK_OK(name == "del" ? index_.Delete("k", id).status()
                           : index_.Restore(row));
    return History();
  }

 private:
  static std::string Describe(const KeyState& state) {
    return Name(state.id) +
           " create=" + std::to_string(state.create_revision.value()) +
           " version=" + std::to_string(state.version);
  }

  // "v2{4.0 6.0t} {8.0}": generations, with their first version if it is not 1.
  std::string History() const {
    index_.Check();
    MergeCursor cursor(index_.LayersUpTo(index_.newest()), /*reverse=*/false);
    CHECK_OK(cursor.Seek({}));
    std::vector<KeyState> changes;
    CHECK_OK(cursor.Changes(Revision(0), index_.newest(), &changes));
    std::string text;
    bool open = false;
    for (const KeyState& change : changes) {
      if (!text.empty()) text += ' ';
      if (!open && change.version > 1)
        text += 'v' + std::to_string(change.version);
      if (!open) text += '{';
      text += Name(change.id, change.tombstone());
      open = !change.tombstone();
      if (!open) text += '}';
    }
    return open ? text + "}" : text;
  }

  std::string Compact(Revision at) {
    std::string resume;
    std::vector<RemovedChange> removed;
    CHECK(*index_.ListRemoved(at, 1, &resume, &removed));
    index_.MarkSwept(at, removed.size());
    index_.Freeze(index_.newest());
    LayerMerge merge(index_.frozen(), at, 0, {});
    index_.Replace(merge.inputs(), merge.Finish().value(), index_.swept());
    std::string text = History() + " removed:";
    for (const RemovedChange& change : removed)
      text += " " + Name(change.id(), change.tombstone);
    return text;
  }

  KeyIndex index_;
};

TEST(KeyIndexTest, Transcript) {
  HistoryScript script;
  EXPECT_EQ(RunTranscript("engine/testdata/key_history.txt",
                          [&script](const TranscriptCommand& command) {
                            return script.Run(command);
                          }),
            "");
}

TEST(KeyIndexTest, KeysInOrderBothWays) {
  for (const int step : {1, -1}) {
    KeyIndex index;
    for (int i = 0; i < 20'000; ++i) {
      CHECK_OK(
          index.Put(std::to_string(500'000 + step * i), {Revision(i + 2)}));
    }
    index.Check();
    EXPECT_EQ(index.live(), 20'000u);
    EXPECT_LT(index.delta().bytes() / index.live(), step > 0 ? 100u : 120u);
  }
}

TEST(KeyIndexTest, ADeltaIsFrozenOnlyBetweenRevisions) {
  KeyIndex index;
  CHECK_OK(index.Put("a", {Revision(2), 0}));
  index.Freeze(Revision(1));
  CHECK_OK(index.Put("b", {Revision(2), 1}));
  EXPECT_TRUE(index.frozen().empty());
  index.set_options({.delta_bytes = 2000});
  for (uint32_t sub = 0; sub < 100; ++sub) {
    CHECK_OK(index.Put(std::to_string(sub), {Revision(3), sub}));
  }
  CHECK_OK(index.Delete("a", {Revision(4), 0}));
  ASSERT_EQ(index.frozen().size(), 2u);
  EXPECT_EQ(index.frozen()[0]->summary().changes, 2u);
  EXPECT_EQ(index.frozen()[1]->summary().changes, 100u);
}

TEST(KeyIndexTest, ErasesTombstonesThatAnInterruptedCompactionLeft) {
  KeyIndex index;
  for (const int64_t main : {3, 5}) {
    CHECK_OK(index.Restore({.key = "k", .newest = {.id = {Revision(main)}}}));
  }
  index.Check();
  std::string resume;
  std::vector<RemovedChange> removed;
  EXPECT_TRUE(*index.ListRemoved(Revision(6), 9, &resume, &removed));
  EXPECT_EQ(removed.size(), 2u);
}

// Few overwrites are searched in the older layer, and many make it a walk.
TEST(ListRemovedTest, FindsTheOverwrittenChangesOfAnOlderLayer) {
  constexpr int64_t kKeys = 3000;
  for (const int64_t step : {2, 100}) {
    KeyIndex index;
    const auto put = [&index](int64_t key) {
      CHECK_OK(index.Put(std::to_string(key), {index.newest() + 1, 0}));
    };
    for (int64_t key = 0; key < kKeys; ++key) put(key);
    index.Freeze(index.newest());
    put(kKeys);
    index.MarkSwept(index.newest(), 0);
    std::vector<Revision> overwritten;
    for (int64_t key = 0; key < kKeys; key += step) {
      put(key);
      overwritten.emplace_back(key + 1);
    }
    std::string resume;
    std::vector<RemovedChange> removed;
    while (!index.ListRemoved(index.newest(), 100, &resume, &removed).value()) {
    }
    std::vector<Revision> listed;
    listed.reserve(removed.size());
    for (const RemovedChange& change : removed) listed.push_back(change.main);
    std::ranges::sort(listed);
    EXPECT_EQ(listed, overwritten) << step;
  }
}

}  // namespace
}  // namespace strata::engine
