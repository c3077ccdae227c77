#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/backend.h"
#include "engine/btree/page_file.h"
#include "engine/btree/transaction.h"

namespace strata::engine::btree {

// Changes of a bucket that is not a table, sorted by key. If there are none,
// the bucket is only created.
struct BucketChanges {
  std::string_view bucket;
  std::vector<Change> changes;
};

// A commit of any size while it is built. It merges changes into the
// transaction a slice at a time, and writes the pages to the file whenever the
// buffers are full. No state refers to those pages before the commit. Keeps no
// reference to the changes. Used by one thread.
class Draft {
 public:
  // A batch's changes by table. The owner keeps them for their capacity.
  using Lists = std::array<std::vector<Change>, kTableCount>;
  struct Context {
    Transaction* tx;
    PageFile* file;
    Lists* lists;
    // Of the state that the transaction changes.
    ChecksumRule rule;
    const PageNotes* notes;
    // Called before each batch is merged.
    std::function<void(const Batch&)> before_batch;
  };

  explicit Draft(Context context) : context_(std::move(context)) {}

  // A batch that fails CheckBatch() changes nothing.
  Status Add(const Batch& batch);
  // Also gives the commit's meta, and all later ones, kCompressedVersion.
  Status AddCompressed(const std::vector<BucketChanges>& buckets);
  // Shows the key table with the changes so far.
  using Reader = std::function<Status(const PageSource&, const Bucket&)>;
  Status ReadKeyTable(const Reader& read);

  // Whether the tree or the file has returned an error.
  bool failed() const { return failed_; }
  // Whether a change erases a row of the key table or of a bucket.
  bool erases() const { return erases_; }
  bool has_written() const { return has_written_; }

 private:
  Status Apply(std::string_view bucket, std::span<const Change> changes);
  Status Spill();
  Status Note(Status status);

  const Context context_;
  bool failed_ = false;
  bool erases_ = false;
  bool has_written_ = false;
};

}  // namespace strata::engine::btree
