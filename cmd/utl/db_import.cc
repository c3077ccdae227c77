// db import: puts the records of JSON Lines or CSV.
#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/text/point_in_time.h"
#include "cmd/text/strings.h"
#include "cmd/utl/commands.h"
#include "cmd/utl/db_write.h"
#include "cmd/utl/output.h"
#include "cmd/utl/progress.h"
#include "cmd/utl/record_lines.h"

namespace strata::utl {
namespace {

struct DbImportArguments {
  std::string input;
  WriteTarget target;
  RecordLayout layout;
  std::string columns;
  std::string prefix;
};

// Writes a file's records in order and in batches, without a sync. After an
// error the store has exactly those before line().
class RecordImport {
 public:
  RecordImport(const DbImportArguments& arguments, std::istream* in, Db* db)
      : db_(db),
        prefix_(arguments.prefix),
        // Escapes make a line of db export at most twice as long as its record.
        reader_(in, {.max_row_bytes =
                         2 * arguments.target.max_request_bytes + kBatchBytes,
                     .strict = true,
                     .columns = text::ParseList(arguments.columns)}),
        layout_(arguments.layout) {}

  // Reads and writes one batch. Returns false after the last.
  StatusOr<bool> Step() {
    std::vector<Numbered> batch;
    StatusOr<bool> more = Read(&batch);
    RETURN_IF_ERROR(Write(batch));
    line_ = reader_.line();
    return more;
  }

  uint64_t line() const { return line_; }
  uint64_t read_bytes() const { return reader_.read_bytes(); }
  uint64_t written() const { return written_; }
  uint64_t expired() const { return expired_; }
  const RecordLayout& layout() const { return layout_; }

 private:
  static constexpr size_t kBatchRecords = 1000;
  static constexpr uint64_t kBatchBytes = 1 << 20;

  struct Numbered {
    uint64_t line = 0;
    PlainRecord record = {};
  };

  StatusOr<bool> Read(std::vector<Numbered>* batch) {
    text::DataRow row;
    for (uint64_t bytes = 0;
         bytes < kBatchBytes && batch->size() < kBatchRecords;) {
      ASSIGN_OR_RETURN(const bool found, reader_.Next(&row));
      if (!found && !has_layout_) RETURN_IF_ERROR(CheckLoneHeader());
      if (!found) return false;
      if (!std::exchange(has_layout_, true)) {
        ASSIGN_OR_RETURN(layout_,
                         ChooseLayout(layout_, row, reader_.is_json()));
      }
      ASSIGN_OR_RETURN(PlainRecord record,
                       RecordOfRow(layout_, row, reader_.is_json()));
      if (record.key.insert(0, prefix_).empty()) {
        return InvalidArgumentError(
            "the key is empty; remove the record, or pass a --key-prefix");
      }
      bytes += record.key.size() + record.value.size();
      batch->push_back({reader_.line(), std::move(record)});
    }
    return true;
  }

  // It may be the only record of a file without a header.
  Status CheckLoneHeader() const {
    text::DataRow row;
    for (const std::string& name : reader_.header())
      row.fields.push_back({name});
    if (row.fields.empty()) return Status::Ok();
    return ChooseLayout(layout_, row, /*is_json=*/false).status();
  }

  // Halves a batch that is refused, until it fits or the bad record is alone.
  Status Write(std::span<const Numbered> records) {
    const Timestamp now{Duration(text::SystemNanos())};
    WriteBatch batch;
    for (const auto& [line, record] : records) {
      if (!record.deadline) {
        batch.Put(record.key, record.value);
      } else if (*record.deadline > now) {
        batch.Put(record.key, record.value, Duration(*record.deadline - now));
      }
    }
    Status status = batch.empty() ? Status::Ok()
                                  : db_->Write(batch, {.sync = false}).status();
    if (status.code() == Code::kInvalidArgument && records.size() > 1) {
      RETURN_IF_ERROR(Write(records.first(records.size() / 2)));
      return Write(records.subspan(records.size() / 2));
    }
    if (status.ok()) {
      written_ += batch.size();
      expired_ += records.size() - batch.size();
      return status;
    }
    line_ = records.front().line;
    if (status.reason() != Reason::kRequestTooLarge) return status;
    return InvalidArgumentError(
        "the record " + QuotedShort(records.front().record.key) + " has " +
        std::to_string(batch.bytes()) +
        " bytes, which is too large for one write; raise --max-request-bytes, "
        "or that option of a shared store's programs");
  }

  Db* const db_;
  const std::string prefix_;
  text::RowReader reader_;
  RecordLayout layout_;
  bool has_layout_ = false;
  uint64_t line_ = 0;
  uint64_t written_ = 0;
  uint64_t expired_ = 0;
};

Status RunRecordImport(const Context& context, const std::string& input,
                       RecordImport* job) {
  std::error_code no_size;
  const uint64_t size = std::filesystem::file_size(input, no_size);
  const bool is_file = !no_size && input != "-";
  // A read from a pipe may never return, so there a signal ends the process.
  std::atomic<bool> interrupted = false;
  std::optional<ctl::Interrupts> interrupts;
  if (is_file) interrupts.emplace([&] { interrupted = true; });
  Progress progress(context, "importing", "bytes", size);
  const std::string name = input == "-" ? "standard input" : input;
  for (;;) {
    const uint64_t before = job->read_bytes();
    const StatusOr<bool> more = job->Step();
    const std::string line = "line " + std::to_string(job->line());
    if (!more.ok()) return more.status().WithContext(name + ": " + line);
    if (!*more) return Status::Ok();
    if (interrupted) {
      return Status(Code::kCanceled, name + ": interrupted after " + line);
    }
    if (is_file) {
      progress.Add(job->read_bytes() - before);
    } else {
      progress.Say(std::to_string(job->written()) + " records");
    }
  }
}

Status ImportRecords(const Context& context,
                     const DbImportArguments& arguments) {
  if (arguments.layout.whole && !arguments.layout.value.empty()) {
    return InvalidArgumentError("pass either --whole or --value-field");
  }
  std::ifstream file;
  std::istream* in = context.in;
  if (arguments.input != "-" || in == nullptr) {
    file.open(arguments.input, std::ios::binary);
    std::error_code ignored;
    if (!file || std::filesystem::is_directory(arguments.input, ignored)) {
      return ErrnoError("cannot read " + arguments.input,
                        file ? EISDIR : errno);
    }
    in = &file;
  }
  ASSIGN_OR_RETURN(const auto db, OpenToWrite(context.env, arguments.target));
  RecordImport job(arguments, in, db.get());
  const Status imported = RunRecordImport(context, arguments.input, &job);
  // Closing a shared store does not wait for the disk.
  Status synced = db->Write(WriteBatch(), {.sync = true}).status();
  Json result = {{"written", job.written()}, {"expired", job.expired()}};
  if (job.written() > 0) {
    result["key_field"] = job.layout().key;
    result["value_field"] =
        job.layout().whole ? "(all, as JSON)" : job.layout().value;
  }
  if (const StatusOr<DbStats> stats = db->GetStats(); stats.ok()) {
    result["keys_in_store"] = stats->keys;
    result["revision"] = stats->revision.value();
  }
  if (synced.ok()) synced = db->Close();
  PrintFields(context, result);
  if (imported.ok()) return synced;
  std::string message = imported.message();
  if (!imported.hint().empty()) message += ": " + imported.hint();
  message += job.written() == 0 ? ". Nothing was written"
                                : ". The records up to there were written; the "
                                  "import can be repeated";
  if (!synced.ok()) message += ". The sync failed too: " + synced.message();
  return imported.WithMessage(message).WithHint("");
}

}  // namespace

void AddDbImport(Command* db) {
  auto options = std::make_shared<DbImportArguments>();
  Command* command =
      db->Add("import", "CHANGES THE STORE: put the records of a file");
  command->positionals
      .Add("FILE", &options->input, "JSON Lines or CSV; - for standard input")
      ->required = true;
  AddWriteTarget(command, &options->target);
  auto& flags = command->flags;
  flags.Add("create", &options->target.create,
            "Create the store if the directory holds none");
  flags.Add("key-field", &options->layout.key,
            "The field with the key; by default key, or else id");
  flags.Add("value-field", &options->layout.value,
            "The field with the value; by default value, or else --whole");
  flags.Add("whole", &options->layout.whole,
            "Store all fields of a record, as a JSON object");
  flags.Add("columns", &options->columns,
            "The columns of a CSV file without a header, such as key,value");
  flags.Add("key-prefix", &options->prefix, "Put this before each key");
  flags.AddSize("max-request-bytes", &options->target.max_request_bytes,
                "The largest record; up to 512MiB");
  command->notes =
      "Reads the output of db export, or any other records. A later record "
      "replaces\n"
      "one with the same key; one past its deadline is left out. It stops at "
      "the\n"
      "first bad line, and has then written all before it. The store must be\n"
      "closed, or open as shared. Example:\n\n"
      "  stratautl db import records.jsonl --data-dir data --create";
  SetRun(command, options, ImportRecords);
}

}  // namespace strata::utl
