// What holds of the key index, whatever is put, deleted and compacted: it knows
// each key at each revision as a list of all changes would.

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/index/key_index.h"

namespace strata::engine {
namespace {

struct Life {
  int64_t create = 0;
  int64_t version = 0;
};
// By revision: what the key was from then on; nothing: deleted.
using History = std::map<int64_t, std::optional<Life>>;

std::string Key(uint8_t number) {
  const std::string base = number % 3 == 0 ? "longer/than/a/head/" : "k";
  return base + std::to_string(number % 90);
}

class Model {
 public:
  void Put(const std::string& key, int64_t revision) {
    const auto now = At(key, revision);
    keys_[key][revision] = now ? Life{now->create, now->version + 1}
                               : Life{.create = revision, .version = 1};
  }
  void Delete(const std::string& key, int64_t revision) {
    keys_[key][revision] = std::nullopt;
  }
  std::optional<Life> At(const std::string& key, int64_t revision) const {
    const auto found = keys_.find(key);
    if (found == keys_.end()) return std::nullopt;
    auto after = found->second.upper_bound(revision);
    if (after == found->second.begin()) return std::nullopt;
    return std::prev(after)->second;
  }
  uint64_t Live(const std::string& from, const std::string& to,
                int64_t now) const {
    uint64_t live = 0;
    for (const auto& [key, history] : keys_) {
      if (key >= from && key < to && At(key, now)) ++live;
    }
    return live;
  }
  const std::map<std::string, History>& keys() const { return keys_; }

 private:
  std::map<std::string, History> keys_;
};

void Compact(KeyIndex* index, int64_t at, size_t step_keys) {
  std::string resume;
  std::vector<RemovedChange> removed;
  while (!index
              ->CompactStep(Revision(at), /*keep_tombstone=*/false, step_keys,
                            &resume, &removed)
              .value()) {
  }
}

// Writes the index to files, and lets it lie there. A file is begun and ended
// between changes, in small steps.
class Files {
 public:
  explicit Files(KeyIndex* index) : index_(index) {}

  void Step() {
    if (file_ != nullptr) {
      std::vector<std::shared_ptr<const IndexFile>> released;
      if (index_->AdoptStep(file_, 1, &resume_, &released).value())
        file_ = nullptr;
      return;
    }
    if (writer_ == nullptr) Begin();
    if (!index_->PackStep(1, &resume_, writer_.get()).value()) return;
    RC_ASSERT(writer_->Finish().ok());
    writer_ = nullptr;
    file_ = *IndexFile::Open(&env_, Path());
    resume_.clear();
  }
  // A compaction comes.
  void Abort() {
    if (writer_ != nullptr) writer_ = nullptr;
    if (file_ == nullptr) resume_.clear();
  }
  // As after a start that finds a file of now.
  void Reload() {
    file_ = nullptr;
    Abort();
    Begin();
    while (!index_->PackStep(100, &resume_, writer_.get()).value()) {
    }
    RC_ASSERT(writer_->Finish().ok());
    Abort();
    const auto file = IndexFile::Open(&env_, Path());
    RC_ASSERT(file.ok());
    KeyIndex loaded;
    loaded.Load(*file);
    loaded.Check();
    RC_ASSERT(loaded.size() == index_->size());
    RC_ASSERT(loaded.live() == index_->live());
    for (auto a = loaded.First(), b = index_->First(); a.Valid();
         a.Next(), b.Next()) {
      RC_ASSERT(a->key() == b->key());
      // The new file lacks the removed changes that an older one still has.
      KeyHistory left;
      left.CopyFrom(b->history);
      if (const size_t removed = index_->CountRemoved(*b))
        left.EraseFront(removed);
      RC_ASSERT(a->history.ToString() == left.ToString());
    }
  }

 private:
  std::string Path() const { return "index" + std::to_string(id_); }
  void Begin() {
    ++id_;
    writer_ = *IndexFileWriter::Create(&env_, Path(), id_, index_->newest());
  }

  KeyIndex* const index_;
  FakeEnv env_{{.file_bytes_max = 1 << 20}};
  uint64_t id_ = 0;
  std::string resume_;
  std::unique_ptr<IndexFileWriter> writer_;
  std::shared_ptr<const IndexFile> file_;
};

void Compare(const KeyIndex& index, const Model& model, int64_t from,
             int64_t now) {
  for (const auto& [key, history] : model.keys()) {
    for (int64_t at = from; at <= now; ++at) {
      const auto got = index.Get(key, Revision(at)).value();
      const auto expected = model.At(key, at);
      RC_ASSERT(got.has_value() == expected.has_value());
      if (!got) continue;
      RC_ASSERT(got->create_revision.value() == expected->create);
      RC_ASSERT(got->version == expected->version);
    }
  }
}

RC_GTEST_PROP(KeyIndexProperty, KnowsWhatAListOfAllChangesKnows,
              (const std::vector<std::pair<uint8_t, uint8_t>>& steps)) {
  KeyIndex index;
  Files files(&index);
  Model model;
  int64_t now = 1;
  int64_t compacted = 1;
  for (const auto& [what, number] : steps) {
    const std::string key = Key(number);
    if (what % 8 == 0) {
      files.Abort();
      compacted = std::max(compacted, now - number % 10);
      Compact(&index, compacted, 1 + number % 20);
    } else if (what % 4 == 1 && model.At(key, now)) {
      CHECK_OK(index.Delete(key, {Revision(++now), 0}));
      model.Delete(key, now);
    } else {
      CHECK_OK(index.Put(key, {Revision(++now), 0}));
      model.Put(key, now);
    }
    const std::string from = Key(what);
    const std::string to = from + "\x7f";
    index.Warm(std::vector<std::string_view>{"", key, from, to});
    RC_ASSERT(index.CountLive({from, to}).value() == model.Live(from, to, now));
    RC_ASSERT(index.live() == model.Live("", "\x7f", now));
    if (what % 8 >= 4) files.Step();
    index.Check();
  }
  Compare(index, model, compacted, now);
  files.Reload();
}

}  // namespace
}  // namespace strata::engine
