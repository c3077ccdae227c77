#include "extras/imports/operation_reader.h"

#include <optional>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::utl {
namespace {

std::optional<Operation> OperationOfWord(const std::string& word) {
  static constexpr std::pair<Operation, std::string_view> kWords[] = {
      {Operation::kPut, " 0 false f no n put set "},
      {Operation::kInsert,
       " + a add added c create created i insert inserted "},
      {Operation::kUpdate, " ~ m mod modified changed u update updated "},
      {Operation::kDelete,
       " 1 true t yes y - d del delete deleted destroy destroyed remove "
       "removed "}};
  if (word.contains(' ')) return std::nullopt;
  const std::string padded = Format(" {} ", word);
  for (const auto& [operation, words] : kWords) {
    if (words.contains(padded)) return operation;
  }
  return std::nullopt;
}

bool IsNamedLikeFlag(const std::string& name) {
  return name.contains("del") || name.contains("remov") ||
         name.contains("tombstone");
}

}  // namespace

StatusOr<Operation> OperationReader::Read(const text::DataRow::Field* field,
                                          bool has_value) {
  if (field == nullptr) return Operation::kPut;
  ASSIGN_OR_RETURN(const Operation operation, Decode(*field, has_value));
  has_insertions_ |= operation == Operation::kInsert;
  has_inserted_value_ |= operation == Operation::kInsert && has_value;
  has_updated_value_ |= operation == Operation::kUpdate && has_value;
  return operation;
}

StatusOr<Operation> OperationReader::Decode(const text::DataRow::Field& field,
                                            bool has_value) {
  std::string word = Lower(Trimmed(field.text));
  // pandas writes integers as 0.0, 1.0 and 2.0 if their column has an empty
  // cell.
  if (word == "0.0" || word == "1.0" || word == "2.0") word.resize(1);
  // In a boolean column, 1 means a deletion. In the column "revtype" of
  // Hibernate Envers, 1 means an update and 2 a deletion. Until a 2 appears,
  // only the column's name tells them apart.
  const std::string name = Lower(field.name);
  if (name == "revtype") {
    if (word == "0") return Operation::kInsert;
    if (word == "1") return Operation::kUpdate;
    if (word == "2") return Operation::kDelete;
  }
  if (word == "1" && has_value && !IsNamedLikeFlag(name))
    numbered_field_ = field.name;
  // PostgreSQL writes t for true, but git writes T for a file's new type.
  has_git_letters_ |= word == "a" || word == "m";
  if (word == "t" && has_git_letters_) return Operation::kUpdate;
  if (const auto operation = OperationOfWord(word)) return *operation;
  return InvalidArgumentError(Format(
      "the field {} is {}, which is not a known operation; {}let the query "
      "write insert, update, or delete for a deletion, as with SQL's CASE",
      QuotedShort(field.name), QuotedShort(field.text),
      word == "2" ? "if 0, 1 and 2 mean insert, update and delete, as in "
                    "Envers, name the column revtype. Otherwise "
                  : ""));
}

std::string OperationReader::Warnings() const {
  std::string lines;
  if (!numbered_field_.empty()) {
    lines += Format(
        "Warning: 1 in the field {} was read as a deletion, although such rows "
        "have values. If it means an update, as in Envers, name the column "
        "revtype, and import again\n",
        QuotedShort(numbered_field_));
  }
  if (has_insertions_ && !has_inserted_value_ && has_updated_value_) {
    lines +=
        "Warning: no insertion has a value. If the table stores the row before "
        "each change, as paper_trail does, the imported values are stale; "
        "import again with the query for such tables (docs/records.md)\n";
  }
  return lines;
}

}  // namespace strata::utl
