#include "engine/store/sorted_runs.h"

#include <algorithm>
#include <cstring>
#include <span>
#include <string_view>

#include "base/crc32c.h"

namespace strata::engine {
namespace {

// A row in a block; its key follows. Only this process reads it.
struct [[gnu::packed]] RowHead {
  int64_t main;
  int64_t create;
  int64_t version;
  int64_t lease;
  uint32_t sub;
  uint32_t checksum;
  uint32_t key_bytes : 31;
  uint32_t tombstone : 1;
};
static_assert(sizeof(RowHead) == 44);

void AppendRow(const SortedRuns::Row& row, std::string* to) {
  const RowHead head{.main = row.id.main.value(),
                     .create = row.create,
                     .version = row.version,
                     .lease = row.lease.value(),
                     .sub = row.id.sub,
                     .checksum = row.checksum,
                     .key_bytes = static_cast<uint32_t>(row.key.size()),
                     .tombstone = row.tombstone};
  to->append(reinterpret_cast<const char*>(&head), sizeof(head));
  to->append(row.key);
}

}  // namespace

// The rows of one run.
class SortedRuns::Reader {
 public:
  Reader(const File* file, std::span<const Block> blocks)
      : file_(file), blocks_(blocks) {}

  const Row& row() const { return row_; }
  // Moves to the next row; false at the end.
  StatusOr<bool> Next() {
    if (at_ == bytes_.size()) {
      if (blocks_.empty()) return false;
      RETURN_IF_ERROR(ReadBlock());
    }
    RowHead head;
    std::memcpy(&head, &bytes_[at_], sizeof(head));
    at_ += sizeof(head);
    row_ = {.key = std::string_view(bytes_).substr(at_, head.key_bytes),
            .id = {Revision(head.main), head.sub},
            .create = head.create,
            .version = head.version,
            .lease = LeaseId(head.lease),
            .tombstone = head.tombstone != 0,
            .checksum = head.checksum};
    at_ += head.key_bytes;
    return true;
  }

 private:
  Status ReadBlock() {
    const Block& block = blocks_.front();
    blocks_ = blocks_.subspan(1);
    bytes_.resize(block.bytes);
    at_ = 0;
    RETURN_IF_ERROR(file_->ReadAt(block.place, block.bytes, bytes_.data()));
    if (crc32c::Value(bytes_) == block.checksum) return Status::Ok();
    return DataLossError(file_->path() + " offset " +
                         std::to_string(block.place) + ": checksum mismatch");
  }

  const File* file_;
  std::span<const Block> blocks_;  // not read yet
  std::string bytes_;
  size_t at_ = 0;  // in bytes_, after row_
  Row row_;
};

Status SortedRuns::Add(const RestoreBatch& batch) {
  std::vector<Block>& blocks = runs_.emplace_back();
  bytes_.clear();
  size_t begin = 0;
  const auto end_block = [&] {
    const std::string_view block = std::string_view(bytes_).substr(begin);
    blocks.push_back({end_ + begin, static_cast<uint32_t>(block.size()),
                      crc32c::Value(block)});
    begin = bytes_.size();
  };
  batch.ForEach([&](const Row& row) {
    AppendRow(row, &bytes_);
    if (bytes_.size() - begin >= block_bytes_) end_block();
  });
  if (begin < bytes_.size()) end_block();
  RETURN_IF_ERROR(file_->WriteAt(end_, bytes_));
  end_ += bytes_.size();
  return Status::Ok();
}

Status SortedRuns::Merge(const std::function<Status(const Row&)>& visit) const {
  std::vector<Reader> readers;
  readers.reserve(runs_.size());  // rows and the heap point into them
  std::vector<Reader*> heap;
  for (const std::vector<Block>& blocks : runs_) {
    Reader* const reader = &readers.emplace_back(file_.get(), blocks);
    ASSIGN_OR_RETURN(const bool any, reader->Next());
    if (any) heap.push_back(reader);
  }
  const auto later = [](const Reader* a, const Reader* b) {
    const int order = a->row().key.compare(b->row().key);
    return order != 0 ? order > 0 : a->row().id > b->row().id;
  };
  std::ranges::make_heap(heap, later);
  while (!heap.empty()) {
    std::ranges::pop_heap(heap, later);
    RETURN_IF_ERROR(visit(heap.back()->row()));
    ASSIGN_OR_RETURN(const bool more, heap.back()->Next());
    if (more) {
      std::ranges::push_heap(heap, later);
    } else {
      heap.pop_back();
    }
  }
  return Status::Ok();
}

}  // namespace strata::engine
