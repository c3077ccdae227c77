#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/store.h"

namespace strata::node {

// The live keys that begin with a prefix.
struct PrefixSize {
  std::string prefix = {};  // ends with '/'; empty: all keys
  double keys = 0;
  double bytes = 0;        // of their names and current values
  bool estimated = false;  // `bytes` comes from a sample
};

// The folder below `parent` that has `key`, as the console's tree of keys shows
// it; empty if there is none. REQUIRES: `key` begins with `parent`
std::string_view NextFolder(std::string_view key, std::string_view parent);
inline constexpr size_t kMaxPrefixDepth = 6;

// Counts the keys, and estimates their bytes from the first few.
StatusOr<PrefixSize> MeasurePrefix(const engine::Store& store,
                                   const std::string& prefix);

struct PrefixScanOptions {
  size_t max_prefixes = 30;  // by keys, and as many by bytes
  // A store of up to parts * keys_per_part keys is read completely, unless its
  // values are large.
  int64_t parts = 2048;
  int64_t keys_per_part = 16;
};

// Finds the prefixes with the most keys and the most bytes, in time and memory
// that do not grow with the store. The index counts any range without reading
// it, so the scan bisects the keys into parts of similar size and reads only
// the first few keys of each. The numbers of keys are exact.
//
// Used by one thread at a time. `store` must outlive it.
class PrefixScan {
 public:
  PrefixScan(const engine::Store* store, const PrefixScanOptions& options);

  // Does a bounded amount of work. Returns true when finished.
  StatusOr<bool> Step();
  // In key order, so the whole store comes first, and a prefix before those
  // below it. Omits a prefix whose keys all share a longer one.
  // REQUIRES: Step has returned true
  const std::vector<PrefixSize>& result() const { return result_; }
  uint64_t keys_read() const { return keys_read_; }

 private:
  struct Part {
    std::string from = {};
    std::string end = {};
  };
  struct OpenPrefix {
    PrefixSize size = {};
    // Its direct children.
    int folders = 0;
    bool has_key = false;
  };

  Status Visit(const engine::PinnedReader& reader, const Part& part);
  StatusOr<bool> Split(const engine::PinnedReader& reader, const Part& part,
                       int64_t keys);
  void Count(std::string_view key, size_t bytes, double weight);
  void ClosePrefix();
  Status Finish(const engine::PinnedReader& reader);

  const engine::Store* const store_;
  const PrefixScanOptions options_;
  int64_t total_keys_ = 0;
  int64_t size_splits_left_;
  int64_t folder_splits_left_;
  uint64_t keys_read_ = 0;
  std::vector<Part> parts_;       // still to visit, the next one last
  std::vector<OpenPrefix> open_;  // of the last key, the shortest first
  std::vector<PrefixSize> by_keys_;
  std::vector<PrefixSize> by_bytes_;
  std::vector<PrefixSize> result_;
};

}  // namespace strata::node
