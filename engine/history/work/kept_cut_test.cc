// A cut discards the old history of one key or folder that fills a rule's
// budget, and removes its changes from the journal. Whatever purge or change of
// rules follows, a reader must either list all changes that remain, or be
// refused.

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "engine/testing/kept_fixture.h"

namespace strata::engine::kept_test {
namespace {

class KeptCutTest : public KeptTest {
 protected:
  // Writes the current value of a/x at revision 4, and then discards the
  // history of `name`, a key or folder, up to revision 5.
  void CutAfterCurrentValue(const std::string& name, bool is_one_key) {
    Begin(2);
    Set("a");
    for (const char* key : {"a", "a/x", "a/x", "a"}) Put(key);
    Save();
    Cut(name, is_one_key, 5);
    Settle();
  }
  // Returns the revisions of the changes after `after`, or "unknown" if the
  // read is refused.
  std::string Changes(int64_t after) {
    PastChanges changes({"a", "b"}, {}, {Revision(after), Revision(now())});
    std::string text;
    Status status;
    while (status.ok() && !changes.position().done()) {
      status = changes.ReadSome(*store(), [&](const PastChange& change) {
        text += std::to_string(change.kv.mod_revision.value()) + " ";
        return true;
      });
    }
    return OrError(status, text);
  }
  void Change(Kind kind, const KeepRule& rule) {
    CHECK_OK(store()->ChangeKept({kind, rule}, {}, nullptr));
    EndEntry();
    Settle();
  }
};

TEST_F(KeptCutTest, APurgeLeavesTheCutThatHidesACurrentValuesPut) {
  for (const bool is_one_key : {true, false}) {
    CutAfterCurrentValue(is_one_key ? "a/x" : "a/", is_one_key);
    Purge({"a/", /*prefix=*/true});
    EXPECT_EQ(Changes(1), "unknown");
    Settle();
    EXPECT_EQ(Changes(1), "unknown");
    EXPECT_EQ(Changes(5), "");
    EXPECT_EQ(Read({"a/x"}, 4), Line("a/x", "4"));
  }
}

TEST_F(KeptCutTest, APurgeRemovesTheCutOnceThatValueIsGone) {
  for (const bool deletes : {true, false}) {
    CutAfterCurrentValue("a/x", /*is_one_key=*/true);
    Purge({"a/x"});
    deletes ? Delete({"a/x"}) : Put("a/x");
    Purge({"a/x"});
    Settle();
    EXPECT_EQ(Changes(1), deletes ? "2 5 " : "2 5 7 ");
  }
}

TEST_F(KeptCutTest, NoChangeOfRulesLowersTheFloorOfACut) {
  const Duration year = std::chrono::days(365);
  for (const bool is_one_key : {true, false}) {
    for (const std::string prefix : {"", "a", "a/", "a/x"}) {
      SCOPED_TRACE(prefix);
      CutAfterCurrentValue(is_one_key ? "a/x" : "a/", is_one_key);
      Change(Kind::kSet, {prefix, year});
      EXPECT_EQ(Changes(1), "unknown");
      Change(Kind::kSet, {prefix, year, /*max_bytes=*/uint64_t{1} << 40});
      EXPECT_EQ(Changes(1), "unknown");
      Change(Kind::kRemove, {prefix});
      EXPECT_EQ(Changes(1), "unknown");
      Change(Kind::kSet, {prefix, year});
      EXPECT_EQ(Changes(1), "unknown");
    }
  }
}

}  // namespace
}  // namespace strata::engine::kept_test
