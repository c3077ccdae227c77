#pragma once

#include <string>

#include "base/status.h"
#include "extras/imports/row_reader.h"

namespace strata::utl {

// What a row of an audit table did. kPut does not say whether the key existed.
enum class Operation { kPut, kInsert, kUpdate, kDelete };

// Reads the column that --deleted-field names, which is either a flag or the
// operation codes of a history package. It also looks for signs that the table
// means something else than it seems to. Used by one thread.
class OperationReader {
 public:
  // `field` is null if the row has no operation. `has_value` says whether the
  // row's value is neither null nor empty.
  StatusOr<Operation> Read(const text::DataRow::Field* field, bool has_value);
  // Returns warnings about operations that may have been misread in the rows so
  // far. Each warning ends with a newline.
  std::string Warnings() const;

 private:
  StatusOr<Operation> Decode(const text::DataRow::Field& field, bool has_value);

  bool has_git_letters_ = false;
  bool has_insertions_ = false;
  bool has_inserted_value_ = false;
  bool has_updated_value_ = false;
  // The name of a field whose 1 was read as a deletion, but may be an update.
  std::string numbered_field_;
};

}  // namespace strata::utl
