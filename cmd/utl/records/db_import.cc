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

#include "base/cli/point_in_time.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/progress.h"
#include "cmd/utl/keys/db_write.h"
#include "cmd/utl/records/commands.h"
#include "cmd/utl/records/history_import.h"
#include "extras/imports/record_lines.h"

namespace strata::utl {
namespace {

constexpr char kHistoryGroup[] = "With --history, for a table";

struct DbImportArguments {
  std::string input;
  WriteTarget target;
  RecordLayout layout;
  bool history = false;
  HistoryLayout changes;
};

// Writes a file's records in order and in batches, without a sync. After an
// error the store has exactly those before line().
class RecordImport {
 public:
  RecordImport(const RecordLayout& layout, std::istream* in, Db* db)
      : db_(db), reader_(in, layout) {}

  // Reads and writes one batch. Returns false after the last.
  StatusOr<bool> Step() {
    std::vector<Numbered> batch;
    StatusOr<bool> more = Read(&batch);
    RETURN_IF_ERROR(Write(batch));
    line_ = reader_.file().line();
    return more;
  }

  uint64_t line() const { return line_; }
  uint64_t read_bytes() const { return reader_.file().read_bytes(); }
  uint64_t written() const { return written_; }
  uint64_t expired() const { return expired_; }
  uint64_t skipped() const { return reader_.skipped(); }
  const RecordLayout& layout() const { return reader_.layout(); }
  std::string warnings() const { return reader_.Warnings(); }

 private:
  static constexpr size_t kBatchRecords = 1000;
  static constexpr uint64_t kBatchBytes = 1 << 20;

  struct Numbered {
    uint64_t line = 0;
    PlainRecord record = {};
  };

  StatusOr<bool> Read(std::vector<Numbered>* batch) try {
    for (uint64_t bytes = 0, rows = 0;
         bytes < kBatchBytes && rows < kBatchRecords; ++rows) {
      ASSIGN_OR_RETURN(const bool found, reader_.Next());
      if (!found) return false;
      ASSIGN_OR_RETURN(std::optional<PlainRecord> record, reader_.Record());
      if (!record) continue;
      bytes += record->key.size() + record->value.size();
      batch->push_back({reader_.file().line(), *std::move(record)});
    }
    return true;
  } catch (const std::bad_alloc&) {
    return RowTooLargeError();
  }

  // Halves a batch that is refused, until it fits or the bad record is alone.
  Status Write(std::span<const Numbered> records) try {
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
    return InvalidArgumentError(Format(
        "the record {} has {} bytes, which is too large for one write; raise "
        "--max-request-bytes, or that option of a shared store's programs",
        QuotedShort(records.front().record.key), batch.bytes()));
  } catch (const std::bad_alloc&) {
    line_ = records.empty() ? line_ : records.front().line;
    return RowTooLargeError();
  }

  Db* const db_;
  RecordReader reader_;
  uint64_t line_ = 0;
  uint64_t written_ = 0;
  uint64_t expired_ = 0;
};

// `Job` is a RecordImport or a HistoryImport.
template <typename Job>
Status RunRecordImport(const Context& context, const std::string& input,
                       Job* job) {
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
    const std::string line = Format("line {}", job->line());
    if (!more.ok())
      return more.status().WithContext(Format("{}: {}", name, line));
    if (!*more) return Status::Ok();
    if (interrupted) {
      return Status(Code::kCanceled,
                    Format("{}: interrupted after {}", name, line));
    }
    if (is_file) {
      progress.Add(job->read_bytes() - before);
    } else {
      progress.Say(Format("{} records", job->written()));
    }
  }
}

Status ImportHistory(const Context& context, const DbImportArguments& arguments,
                     RecordLayout layout, std::istream* in) {
  const auto& [file, data_dir] = static_cast<const Target&>(arguments.target);
  if (file.empty() == data_dir.empty())
    return InvalidArgumentError(
        "specify one new data directory, as the last argument or with "
        "--data-dir");
  // In a table of changes, `id` is the change's, and the row is not the value.
  if (layout.key.empty()) layout.key = "key";
  if (layout.value.empty() && !layout.whole) layout.value = "value";
  HistoryImport job(&context, in, layout, arguments.changes);
  RETURN_IF_ERROR(job.Begin(file + data_dir));
  const Status read = RunRecordImport(context, arguments.input, &job);
  return read.ok() ? job.Finish()
                   : read.WithMessage(
                         Format("{}. No store was created", read.message()));
}

void AddHistoryFlags(DbImportArguments* options, line::Flags* flags) {
  HistoryLayout& layout = options->changes;
  flags->Add(
      "history", &options->history,
      "Create a new store from db export --history, or a table of changes");
  flags->Group(kHistoryGroup);
  flags->Add("time-field", &layout.time, "The field with the time");
  flags->AddChoice("time-zone", &layout.time_zone, {"utc", "local"},
                   "Of times without one: utc or local");
  flags->AddCustom(
      "author-field", "", "The field with the author; by default author",
      line::Store(&layout.author, std::identity()), line::Kind::kText);
  flags->AddCustom(
      "deleted-field", "",
      "The field with the operation, or a flag; by default deleted",
      line::Store(&layout.deleted, std::identity()), line::Kind::kText);
  flags->Add("revision-field", &layout.revision,
             "The field that the rows of one transaction share");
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
      return ErrnoError(Format("cannot read {}", arguments.input),
                        file ? EISDIR : errno);
    }
    in = &file;
  }
  RecordLayout layout = arguments.layout;
  layout.max_record_bytes = arguments.target.max_request_bytes;
  if (arguments.history) return ImportHistory(context, arguments, layout, in);
  ASSIGN_OR_RETURN(const auto db, OpenToWrite(context.env, arguments.target));
  RecordImport job(layout, in, db.get());
  const Status imported = RunRecordImport(context, arguments.input, &job);
  // Closing a shared store does not wait for the disk.
  Status synced = db->Write(WriteBatch(), {.sync = true}).status();
  Json result = {{"written", job.written()}, {"expired", job.expired()}};
  if (job.skipped() > 0) result["skipped"] = job.skipped();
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
  if (job.written() > 0) *context.err << job.warnings();
  if (imported.ok()) return synced;
  std::string message = imported.message();
  if (!imported.hint().empty()) message += ": " + imported.hint();
  message += job.written() == 0 ? ". Nothing was written"
                                : ". The records up to there were written; the "
                                  "import can be repeated";
  if (!synced.ok())
    message += Format(". The sync failed too: {}", synced.message());
  return imported.WithMessage(message).WithHint("");
}

}  // namespace

void AddDbImport(Command* db) {
  auto options = std::make_shared<DbImportArguments>();
  Command* command =
      db->Add("import", "CHANGES THE STORE: put the records of a file");
  command->positionals
      .Add("FILE", &options->input,
           "JSON Lines, a JSON array or CSV; - for standard input")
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
  flags.Add("columns", &options->layout.columns,
            "The columns of a CSV file without a header, such as key,value");
  flags.Add("key-prefix", &options->layout.key_prefix,
            "Put this before each key");
  for (const auto& [name, encoding] :
       {std::pair("key-encoding", &options->layout.key_encoding),
        std::pair("value-encoding", &options->layout.value_encoding)}) {
    flags.AddChoice(name, encoding, {"text", "base64", "hex", "escaped"},
                    "text, base64, hex, or escaped with backslashes");
  }
  flags.AddChoice("null", &options->layout.null, {"empty", "skip", "text"},
                  "For a null or missing value: empty, skip, or its text");
  flags.AddSize("max-request-bytes", &options->target.max_request_bytes,
                "The largest record; up to 512MiB");
  AddHistoryFlags(options.get(), &flags);
  command->notes =
      "Reads the output of db export, or any other records. A later record "
      "replaces\n"
      "one with the same key; one past its deadline is left out. It stops at "
      "the\n"
      "first bad line, and has then written all before it. The store must be\n"
      "closed, or open as shared. Example:\n\n"
      "  stratautl db import records.jsonl --data-dir data --create";
  command->run = [options, command](const Context& context) -> Status {
    for (const line::Flag& flag : command->flags.all()) {
      if (flag.given && flag.group == kHistoryGroup && !options->history)
        return InvalidArgumentError(Format("--{} needs --history", flag.name));
    }
    return ImportRecords(context, *options);
  };
}

}  // namespace strata::utl
