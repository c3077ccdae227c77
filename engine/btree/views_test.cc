// A view pins all pages that it can see, and no others.

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/btree/database.h"
#include "engine/btree/testing/database_fixture.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine::btree {
namespace {

constexpr int kKeys = 100;

class ViewsTest : public DatabaseFixture,
                  public testing::WithParamInterface<FreelistType> {
 protected:
  void Open(const SearchOptions& search = {}) {
    OpenWith({.freelist_type = GetParam()}, search);
  }

  // All keys get a value of `letter`.
  void Write(char letter) {
    Batch batch;
    for (int i = 0; i < kKeys; ++i) {
      batch.Put(Table::kKey, std::to_string(100 + i), std::string(200, letter));
    }
    CHECK_OK(backend_->Write(batch));
  }

  // Whether the view shows what all keys were when it was made.
  static bool Shows(const View& view, char letter) {
    int keys = 0;
    auto it = view.NewIterator(Table::kKey);
    for (it->SeekToFirst(); it->Valid(); it->Next(), ++keys) {
      if (it->value() != std::string(200, letter)) return false;
    }
    return it->status().ok() && keys == kKeys;
  }

  bool ShowsAfterASearch();
};

INSTANTIATE_TEST_SUITE_P(Types, ViewsTest,
                         testing::Values(FreelistType::kArray,
                                         FreelistType::kMap));

TEST_P(ViewsTest, OneThatStaysKeepsItsPagesAndNoMore) {
  Open();
  for (int i = 0; i < 10; ++i) Write('a');
  const uint64_t usual = backend_->Sizes().file_bytes;
  const auto view = NewView();
  for (int i = 0; i < 200; ++i) Write('b');
  EXPECT_TRUE(Shows(*view, 'a'));
  EXPECT_LT(backend_->Sizes().file_bytes, 2 * usual);
}

TEST_P(ViewsTest, ManyOfDifferentAges) {
  Open();
  std::vector<std::pair<char, std::shared_ptr<const View>>> views;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    Write(letter);
    if (letter % 3 == 0) views.emplace_back(letter, NewView());
    if (views.size() > 4) views.erase(views.begin() + views.size() / 2);
  }
  for (const auto& [letter, view] : views) EXPECT_TRUE(Shows(*view, letter));
}

// A view of the opened state, and one of a later, outlive the search for the
// free pages and what is written after it.
bool ViewsTest::ShowsAfterASearch() {
  Open();
  for (int i = 0; i < 5; ++i) Write('a');
  Open({.walked_bytes = 0, .pages_per_commit = 0, .growth_max = 1000});
  const auto opened = NewView();
  Write('b');
  const auto later = NewView();
  Write('c');
  CHECK_OK(backend_->Check([](const std::string& f) { ADD_FAILURE() << f; }));
  for (int i = 0; i < 5; ++i) Write('d');
  return Shows(*opened, 'a') && Shows(*later, 'b');
}

TEST_P(ViewsTest, ThoseDuringASearchForFreePages) {
  EXPECT_TRUE(ShowsAfterASearch());
}

TEST_P(ViewsTest, PagesGivenOutAfterASearchAreFound) {
  const planted::Scope mistake("btree/search_ends_views");
  EXPECT_FALSE(ShowsAfterASearch());
}

TEST_P(ViewsTest, APlantedMistakeIsFound) {
  const planted::Scope mistake("btree/ignore_views");
  Open();
  Write('a');
  const auto view = NewView();
  for (int i = 0; i < 5; ++i) Write('b');
  EXPECT_FALSE(Shows(*view, 'a'));
}

}  // namespace
}  // namespace strata::engine::btree
