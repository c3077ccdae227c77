#include "engine/btree/reader/copying_view.h"

#include <cstddef>
#include <forward_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata::engine::btree {
namespace {

constexpr size_t kChunkBytes = 32 << 10;

Status ChangedError(const std::string& path) {
  return DataLossError(
      Format("{}: another program changed the file during a read", path));
}

// Reads each chunk of rows twice. The second walk verifies the pages after the
// first has copied from them.
class CopyingIterator final : public View::Iterator {
 public:
  CopyingIterator(std::unique_ptr<View::Iterator> rows, const std::string* path)
      : rows_(std::move(rows)), path_(path) {}

  void SeekToFirst() override { Load({}); }
  void Seek(std::string_view key) override { Load(std::string(key)); }
  bool Valid() const override { return at_ < chunk_.sizes.size(); }
  void Next() override {
    offset_ += key().size() + value().size();
    ++at_;
    if (!Valid() && chunk_.next) Load(*std::exchange(chunk_.next, {}));
  }
  std::string_view key() const override {
    return {chunk_.bytes.data() + offset_, chunk_.sizes[at_].first};
  }
  std::string_view value() const override {
    return {chunk_.bytes.data() + offset_ + key().size(),
            chunk_.sizes[at_].second};
  }
  Status status() const override {
    return Valid() ? Status::Ok() : chunk_.status;
  }
  bool stays() const override { return false; }

 private:
  struct Chunk {
    bool operator==(const Chunk&) const = default;

    std::string bytes = {};
    std::vector<std::pair<size_t, size_t>> sizes = {};  // of key and value
    std::optional<std::string> next = {};               // the key after these
    Status status = {};                                 // after the last row
  };

  void Copy(std::string_view from, Chunk* chunk) {
    chunk->bytes.clear();
    chunk->sizes.clear();
    chunk->next.reset();
    for (rows_->Seek(from); rows_->Valid(); rows_->Next()) {
      if (chunk->bytes.size() >= kChunkBytes) {
        chunk->next = rows_->key();
        break;
      }
      chunk->bytes.append(rows_->key()).append(rows_->value());
      chunk->sizes.emplace_back(rows_->key().size(), rows_->value().size());
    }
    chunk->status = rows_->status();
    // Keys that are out of order must not cause an endless walk.
    if (chunk->next && *chunk->next <= from) {
      *chunk = {.status =
                    DataLossError(Format("{}: keys are out of order", *path_))};
    }
  }

  void Load(const std::string& from) {
    at_ = offset_ = 0;
    Copy(from, &chunk_);
    Copy(from, &again_);
    if (chunk_ != again_) chunk_ = {.status = ChangedError(*path_)};
  }

  const std::unique_ptr<View::Iterator> rows_;
  const std::string* const path_;
  Chunk chunk_;
  Chunk again_;
  size_t at_ = 0;      // in chunk_.sizes
  size_t offset_ = 0;  // in chunk_.bytes
};

class CopyingView final : public View {
 public:
  // REQUIRES: `state` is pinned for this view.
  explicit CopyingView(State* state) : state_(state), in_place_(state) {}

  StatusOr<std::optional<std::string_view>> Get(
      Table table, std::string_view key) const override {
    ASSIGN_OR_RETURN(auto value, in_place_.Get(table, key));
    if (value) value = Keep(*value);
    ASSIGN_OR_RETURN(const auto again, in_place_.Get(table, key));
    if (value != again) return ChangedError(state_->source().path());
    return value;
  }
  StatusOr<std::optional<std::string_view>> GetUnverified(
      Table table, std::string_view key) const override {
    ASSIGN_OR_RETURN(auto value, in_place_.GetUnverified(table, key));
    if (value) value = Keep(*value);
    return value;
  }
  void GetManyUnverified(Table table, std::span<const std::string_view> keys,
                         std::span<std::string_view> values) const override {
    std::vector<std::string_view> found(keys.size());
    in_place_.GetManyUnverified(table, keys, found);
    for (size_t i = 0; i < found.size(); ++i) {
      if (!found[i].empty()) values[i] = Keep(found[i]);
    }
  }
  void Warm(Table table,
            std::span<const std::string_view> keys) const override {
    in_place_.Warm(table, keys);
  }
  std::unique_ptr<Iterator> NewIterator(Table table) const override {
    return std::make_unique<CopyingIterator>(in_place_.NewIterator(table),
                                             &state_->source().path());
  }
  std::shared_ptr<const View> Fork() const override {
    return NewCopyingView(state_);
  }
  const MappedView* mapped() const override { return &in_place_; }

 private:
  std::string_view Keep(std::string_view bytes) const {
    const MutexLock lock(&mutex_);
    return copies_.emplace_front(bytes);
  }

  State* const state_;
  const StateView in_place_;
  mutable Mutex mutex_;
  mutable std::forward_list<std::string> copies_ GUARDED_BY(mutex_);
};

}  // namespace

std::shared_ptr<const View> NewCopyingView(State* state) {
  state->Pin();
  return std::make_shared<const CopyingView>(state);
}

}  // namespace strata::engine::btree
