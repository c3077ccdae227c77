#include "cmd/utl/records/history_import.h"

#include <new>
#include <optional>
#include <utility>
#include <vector>

#include "base/cli/point_in_time.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"
#include "cmd/utl/common/output.h"
#include "engine/stamp.h"

namespace strata::utl {
namespace {

constexpr int kStepLines = 1000;

}  // namespace

Status HistoryImport::Begin(const std::string& directory) {
  member_ = {.data_dir = directory,
             .initial_cluster = "default=http://localhost:2380",
             .initial_advertise_peer_urls = {"http://localhost:2380"},
             .move_snapshot = true};
  auto staging = node::BeginRestore(context_.env, member_);
  if (staging.status().reason() == Reason::kDirectoryNotEmpty)
    return staging.status().WithMessage(
        Format("{} is not an empty directory; --history creates a new store",
               directory));
  ASSIGN_OR_RETURN(staging_, std::move(staging));
  member_.snapshot = staging_->scratch().Path("db");
  builder_ = std::make_unique<HistoryBuilder>(context_.env, member_.snapshot);
  return builder_->Open(staging_->scratch().Path("index"));
}

Status HistoryImport::WriteRevisions(bool at_end) {
  for (;;) {
    const std::vector<HistoryLine> lines = joiner_.Take(at_end);
    if (lines.empty()) return Status::Ok();
    RETURN_IF_ERROR(builder_->Add(lines));
  }
}

StatusOr<bool> HistoryImport::Step() try {
  for (int i = 0; i < kStepLines; ++i) {
    ASSIGN_OR_RETURN(std::optional<HistoryLine> line, reader_.Next());
    if (!line) {
      RETURN_IF_ERROR(WriteRevisions(/*at_end=*/true));
      return false;
    }
    const uint64_t bytes = line->record.key.size() + line->record.value.size();
    if (bytes > reader_.records().layout().max_record_bytes)
      return InvalidArgumentError(
          Format("the record has {} bytes; raise --max-request-bytes", bytes));
    RETURN_IF_ERROR(joiner_.Add(*std::move(line)));
    RETURN_IF_ERROR(WriteRevisions(/*at_end=*/false));
  }
  return true;
} catch (const std::bad_alloc&) {
  return RowTooLargeError();
}

Status HistoryImport::Finish() {
  if (written() == 0 && !reader_.is_export())
    return InvalidArgumentError("the input has no changes");
  std::vector<KeepRule> rules =
      reader_.rules().value_or(std::vector<KeepRule>());
  // An export of Strata 1.3 does not list the store's rules for keeping
  // history. If its history is incomplete in an uneven way, the store probably
  // had rules. So the new store keeps all history until the user has chosen
  // rules.
  const bool keeps_all = lacks_rules() && builder_->has_uneven_past();
  if (keeps_all)
    rules.push_back({.age = Duration::max(), .max_bytes = INT64_MAX});
  RETURN_IF_ERROR(
      builder_->Finish(rules, engine::TimestampOf(text::SystemNanos())));
  RETURN_IF_ERROR(
      node::StageSnapshot(context_.env, member_, *staging_, Logger::Null())
          .status());
  RETURN_IF_ERROR(staging_->Install());
  // An export lists each span of unknown history as a line, so those lines are
  // counted. For a table, count the changes whose key had no earlier value.
  Json result = {{"changes", written() - builder_->absent_deletes()},
                 {"gaps", reader_.is_export() ? builder_->gaps()
                                              : builder_->unknown_pasts()}};
  if (!rules.empty() && !keeps_all) result["rules"] = rules.size();
  PrintFields(context_, result);
  PrintWarnings();
  if (keeps_all) {
    *context_.err << "Note: parts of the history are unknown, so the new store "
                     "has a rule that keeps all keys forever; see `db keep`\n";
  } else if (lacks_rules()) {
    *context_.err << "Note: an export of Strata 1.3 carries no rules; if its "
                     "store had any, set them with `db keep set` before a "
                     "program opens the new store\n";
  }
  return Status::Ok();
}

void HistoryImport::PrintWarnings() const {
  std::ostream& err = *context_.err;
  err << reader_.Warnings();
  if (const uint64_t nulls = reader_.records().skipped(); nulls > 0)
    err << "Warning: left out " << text::Counted(nulls, "change")
        << " to null, so the earlier values remain\n";
  if (const uint64_t absent = builder_->absent_deletes(); absent > 0)
    err << "Warning: left out " << text::Counted(absent, "deletion")
        << " of keys that were already deleted\n";
  if (builder_->unknown_pasts() > 0 && !reader_.is_export())
    err << "Warning: the table lacks the earlier value of "
        << text::Counted(builder_->unknown_pasts(), "key") << ", such as "
        << QuotedShort(builder_->first_unknown_key())
        << ", so that past is unknown. Rows that never changed may be missing "
           "too (docs/records.md)\n";
  if (joiner_.raised_times() > 0)
    err << "Note: raised the time of "
        << text::Counted(joiner_.raised_times(), "revision") << " by up to "
        << DurationText(joiner_.largest_raise())
        << ", to keep the order of the rows\n";
}

}  // namespace strata::utl
