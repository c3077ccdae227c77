#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cmd/utl/common/context.h"
#include "cmd/utl/common/progress.h"
#include "engine/btree/inspect.h"
#include "engine/key_value.h"

namespace strata::utl {

// Counts all faults found and prints them to stderr, up to a limit. Copyable.
class FaultLog {
 public:
  explicit FaultLog(const Context& context) : context_(&context) {}
  void Add(const Status& fault);
  uint64_t count() const { return count_; }
  // Returns DataLoss if any fault was added.
  Status Result(const std::string& path) const;

 private:
  const Context* context_;
  uint64_t count_ = 0;
};

// One record of a bucket. `key` and `value` point into the file, except for a
// compressed row, whose bytes are valid only during the visit.
struct Record {
  engine::btree::PageId page;
  int element;
  std::string_view key;
  std::string_view value;
  bool damaged = false;  // its page is, so it may be wrong
};

// One change of the key table.
struct ChangeRecord {
  engine::ChangeId id;
  bool tombstone;
  KeyValue kv;
};

// Reads a possibly damaged db file. Records on damaged pages may be missing or
// wrong, and Finish() then returns an error. Used by one thread.
class DbReader {
 public:
  // Not OK if the file is missing, in use, or has no valid meta page.
  static StatusOr<std::unique_ptr<DbReader>> Open(const Context& context,
                                                  const std::string& path);

  const engine::btree::Inspection& file() const { return *file_; }
  const engine::btree::Tree& tree() const { return tree_; }
  FaultLog* faults() { return &faults_; }

  // The names of the top-level buckets, in order.
  std::vector<std::string> BucketNames();
  // Visits the records of a top-level bucket in key order, until `visit`
  // returns false. Decompresses the rows of the key table.
  void ForEach(std::string_view bucket,
               const std::function<bool(const Record&)>& visit);
  // Visits the key table. `visit` must not retain its argument.
  void ForEachChange(const std::function<bool(const ChangeRecord&)>& visit);
  // A big-endian number of the meta table.
  std::optional<uint64_t> MetaNumber(std::string_view name);
  // Reads below this revision fail; 0 if nothing was compacted.
  Revision CompactRevision();

  // DataLoss if any damage was met.
  Status Finish() const { return faults_.Result(file_->path()); }

 private:
  void ForEachStored(std::string_view bucket,
                     const std::function<bool(const Record&)>& visit);
  void AddNames(engine::btree::PageId id, uint64_t* pages_left,
                std::vector<std::string>* names);

  DbReader(const Context& context,
           std::unique_ptr<engine::btree::Inspection> file,
           const FaultLog& faults, const engine::btree::Tree& tree)
      : context_(context),
        file_(std::move(file)),
        tree_(tree),
        faults_(faults) {}

  const Context& context_;
  const std::unique_ptr<engine::btree::Inspection> file_;
  const engine::btree::Tree tree_;
  FaultLog faults_;
};

// Runs btree::MapPages, showing progress and reporting to `faults`.
engine::btree::PageMap MapTree(const Context& context,
                               const engine::btree::Tree& tree,
                               FaultLog* faults,
                               const engine::btree::Checker::Visitor& visit);

// Opens the file and reports faults in its meta pages and its length. Succeeds
// even if no meta page is valid.
StatusOr<std::unique_ptr<engine::btree::Inspection>> OpenInspection(
    const Context& context, const std::string& path, FaultLog* faults);

}  // namespace strata::utl
