#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "extras/imports/operation_reader.h"
#include "extras/imports/record_lines.h"
#include "strata/keep.h"

namespace strata::utl {

// A table's times may step back by the length of a transaction, because many
// databases record when it began. A step of more than this, a day, shows that
// the rows are in the wrong order.
inline constexpr int64_t kTransactionMicrosMax = int64_t{86'400} * 1'000'000;

// The flags for a table of changes. A field that is not given has its usual
// name if the file has that, and an empty one is none.
struct HistoryLayout {
  std::string time = "time";
  std::optional<std::string> author = std::nullopt;
  std::optional<std::string> deleted = std::nullopt;
  std::string revision = {};
  std::string time_zone = {};  // "utc" or "local"
};

struct HistoryLine {
  // kLost: the key is unknown until its next change, or the end of its gap.
  // kPartial: the revision may have had more changes than the export has.
  enum class Kind { kPut, kDelete, kLost, kGap, kPartial };
  bool is_change() const { return kind == Kind::kPut || kind == Kind::kDelete; }
  // After a repair, only some changes of a revision may have theirs.
  bool has_stamp() const {
    return is_change() && (micros != 0 || !author.empty());
  }

  Kind kind = Kind::kPut;
  bool is_update = false;      // the row of a kPut says that the key existed
  bool may_be_purged = false;  // a purge may be the cause of a kPartial
  std::string revision = {};   // any text that tells it from its neighbors
  int64_t micros = 0;          // 0: unknown
  std::string author = {};
  PlainRecord record = {};  // of a gap, the key is its beginning
  std::string gap_end = {};
};

// Reads the output of `db export --history`, or a table with a row for each
// change, and checks the order. Used by one thread.
class HistoryReader {
 public:
  // `in` must outlive the reader.
  HistoryReader(std::istream* in, const RecordLayout& records,
                HistoryLayout layout)
      : records_(in, records), layout_(std::move(layout)) {}

  // Nullopt at the end.
  StatusOr<std::optional<HistoryLine>> Next();
  const RecordReader& records() const { return records_; }
  // Whether rows with one HistoryLine::revision belong together whatever else
  // they have.
  bool has_revisions() const { return is_export_ || !layout_.revision.empty(); }
  bool is_export() const { return is_export_; }
  // The rules for keeping history that an export lists. Unset for a table, and
  // for an export of Strata 1.3.
  const std::optional<std::vector<KeepRule>>& rules() const { return rules_; }
  // Returns warnings about what may have been misread in a table. Each warning
  // ends with a newline.
  std::string Warnings() const;

 private:
  // False if the row has no change or gap.
  StatusOr<bool> ReadFrame();
  Status ReadRules();
  Status ReadPurgedRevision();
  StatusOr<bool> ReadChange(HistoryLine* line);
  Status ReadGap(HistoryLine* line);
  Status ReadStamp(HistoryLine* line);
  StatusOr<std::string> ReadRevision();
  Status CheckTableTime(const text::DataRow::Field& time, int64_t micros);
  Status CheckEnd() const;
  StatusOr<int64_t> MicrosOf(const text::DataRow::Field& time);
  StatusOr<int64_t> LocalNanos(const std::string& word, int64_t shown);
  Status CheckUnusedFields() const;
  void NoteIgnoredFields();
  void NoteRowId(const std::string& key);
  // Null if the row lacks the field, or has an empty string or a null there.
  const text::DataRow::Field* FindSet(const std::string& name) const;
  // Empty if the row lacks it.
  StatusOr<std::string> BytesOf(const std::string& name);

  RecordReader records_;
  const HistoryLayout layout_;
  FieldDecoder names_{"author", records_.layout().value_encoding == "escaped"
                                    ? "escaped"
                                    : "text"};
  OperationReader operations_;
  bool is_export_ = false;
  bool ended_ = false;  // the export's last line has been read
  std::optional<std::vector<KeepRule>> rules_;
  // The exported store's Db::PurgedRevision. An export of Strata 1.3 lacks it,
  // so by default a purge may be the cause of any incomplete revision.
  int64_t purged_revision_ = INT64_MAX;
  uint64_t rows_ = 0;
  uint64_t changes_ = 0;
  int64_t micros_ = 0;    // of the previous row
  int64_t revision_ = 0;  // of an export

  // The remaining fields are used only when the input is a table, and not an
  // export of Strata.
  int64_t first_micros_ = 0;
  int64_t latest_micros_ = 0;
  // The number of local times that were ambiguous, because the clock was set
  // back.
  uint64_t repeated_times_ = 0;
  std::string field_warnings_;
  // The hashes of recent keys, each with the ID of its last row.
  std::vector<std::pair<size_t, int64_t>> recent_ids_;
  // The first line whose row ID is lower than that of its key's previous row,
  // which suggests that the rows are sorted wrongly. 0 if there is none.
  uint64_t misplaced_line_ = 0;
};

}  // namespace strata::utl
