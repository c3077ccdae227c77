#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/key_value.h"
#include "strata/read_view.h"
#include "strata/sources.h"

namespace strata::api_test {
namespace {

// Adds up the keys that etcd would count.
class CountingSource : public ViewSource {
 public:
  explicit CountingSource(std::vector<std::string> sorted)
      : keys(std::move(sorted)) {}

  Revision revision() const override { return Revision(1); }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    const auto first =
        std::lower_bound(keys.begin(), keys.end(), request.range.key);
    RangeResult result;
    result.count =
        std::lower_bound(first, keys.end(), request.range.end) - first;
    result.more = result.count > request.limit;
    const auto rows = std::make_shared<std::vector<std::string>>();
    std::for_each_n(first, std::min(result.count, request.limit),
                    [&](const std::string& key) {
                      rows->push_back(engine::EncodeKeyValue({.key = key}));
                    });
    result.kvs.assign(rows->begin(), rows->end());
    result.pin = rows;
    counted += result.count;
    return result;
  }

  const std::vector<std::string> keys;
  mutable int64_t counted = 0;
};

// Adds `key` and its extensions by up to `depth` bytes, in order.
void AddTree(const std::string& key, std::string_view alphabet, int depth,
             std::vector<std::string>* keys) {
  keys->push_back(key);
  if (depth == 0) return;
  for (const char c : alphabet) AddTree(key + c, alphabet, depth - 1, keys);
}

void ExpectEveryKeyInLinearTime(std::string_view alphabet, int depth) {
  std::vector<std::string> keys;
  for (const char* root : {"o", "p", "q"}) {
    AddTree(root, alphabet, *root == 'p' ? depth : 1, &keys);
  }
  const auto source = std::make_shared<CountingSource>(std::move(keys));
  Iterator at = ReadView(source).NewIterator({.prefix = "p"});
  at.SeekToFirst();
  for (const std::string& key : source->keys) {
    if (key[0] != 'p') continue;
    ASSERT_TRUE(at.Valid() && at.key() == key);
    at.Next();
  }
  EXPECT_FALSE(at.Valid());
  // Plain paging would count each key more than 32 times.
  EXPECT_LT(source->counted, 16 * std::ssize(source->keys));
}

TEST(PagingTest, ReadsKeysAtTheEdgesOfItsWindows) {
  ExpectEveryKeyInLinearTime(std::string_view("\0\xfe\xff", 3), 11);
}

TEST(PagingTest, ReadsNumberedKeys) {
  ExpectEveryKeyInLinearTime("0123456789ab", 5);
}

}  // namespace
}  // namespace strata::api_test
