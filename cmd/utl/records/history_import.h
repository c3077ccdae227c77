#pragma once

#include <istream>
#include <memory>
#include <string>

#include "cmd/utl/common/context.h"
#include "extras/imports/history_builder.h"
#include "extras/imports/history_lines.h"
#include "extras/imports/revision_joiner.h"
#include "node/directory/restore.h"

namespace strata::utl {

// `db import --history`. The new store appears whole in Finish, or not at all.
// Used by one thread.
class HistoryImport {
 public:
  // `context` and `in` must outlive it.
  HistoryImport(const Context* context, std::istream* in,
                const RecordLayout& records, const HistoryLayout& layout)
      : context_(*context), reader_(in, records, layout) {}

  Status Begin(const std::string& directory);
  // Reads and writes some changes. Returns false after the last.
  StatusOr<bool> Step();
  // Also prints the summary.
  Status Finish();

  uint64_t line() const { return reader_.records().file().line(); }
  uint64_t read_bytes() const { return reader_.records().file().read_bytes(); }
  uint64_t written() const { return builder_->changes(); }

 private:
  // Writes the revisions that need not wait for more lines.
  Status WriteRevisions(bool at_end);
  void PrintWarnings() const;
  bool lacks_rules() const { return reader_.is_export() && !reader_.rules(); }

  const Context& context_;
  HistoryReader reader_;
  node::RestoreOptions member_;
  std::unique_ptr<node::Staging> staging_;
  std::unique_ptr<HistoryBuilder> builder_;
  RevisionJoiner joiner_{&reader_};
};

}  // namespace strata::utl
