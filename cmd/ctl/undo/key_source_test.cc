#include "cmd/ctl/undo/key_source.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace strata::ctl::undo {
namespace {

// Adds up the keys that a server would count.
class CountingSource : public KeySource {
 public:
  explicit CountingSource(std::vector<std::string> sorted)
      : keys(std::move(sorted)) {}

  StatusOr<etcdserverpb::RangeResponse> Range(
      const etcdserverpb::RangeRequest& request) override {
    const auto first =
        std::lower_bound(keys.begin(), keys.end(), request.key());
    const auto end =
        request.range_end() == std::string(1, '\0')
            ? keys.end()
            : std::lower_bound(first, keys.end(), request.range_end());
    etcdserverpb::RangeResponse response;
    response.set_count(end - first);
    response.set_more(response.count() > request.limit());
    std::for_each_n(
        first, std::min(response.count(), request.limit()),
        [&](const std::string& key) { response.add_kvs()->set_key(key); });
    counted += response.count();
    return response;
  }

  StatusOr<int64_t> LastDeletion(const std::string& /*key*/,
                                 int64_t /*until*/) override {
    return NotFoundError("no key is ever deleted");
  }

  const std::vector<std::string> keys;
  int64_t counted = 0;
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
  CountingSource source(std::move(keys));
  KeyCursor cursor({&source, 1}, Interval::OfPrefix("p"));
  for (const std::string& key : source.keys) {
    if (key[0] != 'p') continue;
    const StatusOr<KeyValue*> kv = cursor.Peek();
    ASSERT_TRUE(kv.ok() && *kv != nullptr);
    ASSERT_EQ((*kv)->key(), key);
    cursor.Advance();
  }
  EXPECT_EQ(*cursor.Peek(), nullptr);
  // Plain paging would count each key more than 60 times.
  EXPECT_LT(source.counted, 25 * std::ssize(source.keys));
}

TEST(KeyCursorTest, ReadsKeysAtTheEdgesOfItsWindows) {
  ExpectEveryKeyInLinearTime(std::string_view("\0\xfe\xff", 3), 11);
}

TEST(KeyCursorTest, ReadsNumberedKeys) {
  ExpectEveryKeyInLinearTime("0123456789ab", 5);
}

}  // namespace
}  // namespace strata::ctl::undo
