#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "bench/history/versioned_store.h"
#include "bench/workloads/records.h"

namespace strata::bench {

inline constexpr uint64_t kHistoryFolders = 100, kHistoryAuthors = 100;
// The rare author has about this many changes, which are spread evenly.
inline constexpr std::string_view kRareAuthor = "intern-1";
inline constexpr int64_t kRareChanges = 20;

// The numbers wrap around.
std::string FolderName(uint64_t number);
std::string AuthorName(uint64_t number);

// Each key is created, and then random ones are edited. An edit replaces 16
// bytes in the middle of the key's record, and one in 20 is a delete instead.
struct HistoryShape {
  std::string name = {};
  uint64_t changes = 1;
  uint64_t keys = 1;
  uint64_t value_bytes = 200;
  // There are no edits: new keys replace the oldest, and `keys` are alive.
  bool short_lived = false;
  // Replace the generated names and values. There are at least `keys`.
  const Records* records = nullptr;
};

// Generates a history, and computes the right result of each read.
class HistoryModel final : public VersionedReader {
 public:
  HistoryModel(HistoryShape shape, uint64_t seed);
  HistoryModel(const HistoryModel&) = delete;
  HistoryModel& operator=(const HistoryModel&) = delete;

  int64_t last_revision() const { return std::ssize(log_) - 1; }
  // The value is valid until the next call of any method.
  KeyVersion ChangeAt(int64_t revision);
  // Records a time at which `revision` was current. Times must rise.
  void SetTime(int64_t revision, int64_t micros) {
    log_[revision].micros = micros;
  }
  uint64_t EndedVersions(int64_t until) const { return log_[until].ended; }
  // A random key, which probably exists at that revision.
  std::string_view PickKey(int64_t at, Random* random) const;

  Status Get(std::string_view key, int64_t at, const RowSink& sink) override;
  Status GetAtTime(std::string_view key, int64_t micros,
                   const RowSink& sink) override;
  Status Changes(const ChangeQuery& query, const RowSink& sink) override;
  Status Scan(const ScanQuery& query, const RowSink& sink) override;
  Status Diff(int64_t from, int64_t to, const RowSink& sink) override;

 private:
  using Revisions = std::vector<int64_t>;  // ascending
  struct Key {
    std::string name;
    std::string_view record;
    bool alive = false;
  };
  struct Entry {
    uint64_t key = 0;  // in keys_
    std::string_view author = {};
    bool deleted = true;
    uint64_t edit = 0;
    uint64_t ended = 0;
    int64_t micros = 0;
  };

  void CreateKey();
  void Append(uint64_t key, bool deleted);
  // Empty if the key with these changes is missing. Valid as in ChangeAt.
  std::string_view ValueAt(const Revisions& changes, int64_t at);
  const Revisions& Lookup(ChangeQuery::Index index, std::string_view name) {
    return indexes_[index][std::string(name)];
  }

  const HistoryShape shape_;
  Random random_;
  std::string pool_;
  std::vector<Key> keys_;
  std::vector<Entry> log_;  // by revision
  // By ChangeQuery::Index.
  std::array<std::map<std::string, Revisions>, 3> indexes_;
  std::string value_;
};

}  // namespace strata::bench
