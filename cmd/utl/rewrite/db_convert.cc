#include "base/format.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/progress.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/rewrite/commands.h"
#include "engine/backends/backend_dir.h"

namespace strata::utl {
namespace {

struct ConvertArguments {
  std::string data_dir;
  std::string to;
  bool keep_old = false;
};

Status Convert(const Context& context, const ConvertArguments& options) {
  RETURN_IF_ERROR(RefuseBackupFile(context.env, options.data_dir));
  engine::ConvertOptions convert;
  convert.to.kind =
      options.to == "btree" ? BackendKind::kBtree : BackendKind::kLevelDb;
  convert.to.btree.initial_mmap_bytes = 0;  // nothing grows for long here
  convert.keep_old = options.keep_old;
  Progress shown(context, "converting", "rows", 0);
  convert.progress = [&](std::string_view phase, uint64_t rows) {
    shown.Say(Format("{}: {} rows", phase, rows));
  };
  ASSIGN_OR_RETURN(const engine::ConvertResult result,
                   engine::ConvertBackend(context.env, SnapIn(options.data_dir),
                                          convert, Logger::Null()));
  PrintFields(context, {{"from", engine::BackendName(result.from)},
                        {"to", options.to},
                        {"rows", result.rows},
                        {"old_bytes", result.old_bytes},
                        {"new_bytes", result.new_bytes}});
  return Status::Ok();
}

}  // namespace

void AddDbConvert(Command* db) {
  auto options = std::make_shared<ConvertArguments>();
  Command* command =
      db->Add("convert", "CHANGES THE DIRECTORY: convert to another backend");
  command->flags
      .Add("data-dir", &options->data_dir,
           "Data directory, not in use by a server")
      ->required = true;
  command->flags
      .AddChoice(
          "to", &options->to, {"btree", "leveldb"},
          "Target backend: btree (etcd's format) or leveldb (Strata only)")
      ->required = true;
  command->flags.Add("keep-old", &options->keep_old,
                     "Keep the old backend under another name");
  command->notes =
      "The copy is verified against the original before it replaces it, so\n"
      "a crash always leaves one of them intact. If the conversion is\n"
      "interrupted, run it again. Example:\n\n"
      "  stratautl db convert --to leveldb --data-dir /var/lib/strata";
  SetRun(command, options, Convert);
}

}  // namespace strata::utl
