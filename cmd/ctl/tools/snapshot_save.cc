#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>

#include "cmd/ctl/command.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/ctl/output/text.h"
#include "cmd/ctl/tools/snapshot.h"
#include "cmd/utl/reading/progress.h"
#include "rpc/client/store/download.h"
#include "snapshot/db_snapshot.h"

namespace strata::ctl {
namespace {

using etcdserverpb::SnapshotResponse;

// Writes what comes, and shows how far it is.
class Download {
 public:
  Download(Context* context, File* file) : file_(file) {
    shown_.err = context->err;
    shown_.err_is_terminal = context->err_is_terminal;
  }

  Status Take(std::string_view message) {
    SnapshotResponse part;
    if (!part.ParseFromArray(message.data(),
                             static_cast<int>(message.size()))) {
      return DataLossError("a part of the snapshot is no message");
    }
    if (progress_ == nullptr) {
      const uint64_t total = part.remaining_bytes() + part.blob().size();
      progress_ =
          std::make_unique<utl::Progress>(shown_, "saving", "bytes", total);
      version_ = part.version();
    }
    RETURN_IF_ERROR(file_->WriteAt(bytes_, part.blob()));
    bytes_ += part.blob().size();
    progress_->Add(part.blob().size());
    return Status::Ok();
  }

  // Of the server; those before 3.6 do not say it.
  const std::string& version() const { return version_; }

 private:
  File* const file_;
  utl::Context shown_;
  std::unique_ptr<utl::Progress> progress_;
  std::string version_;
  uint64_t bytes_ = 0;
};

// The server's version.
StatusOr<std::string> SaveTo(Context& context, const std::string& path) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  Env* const env = context.env;
  if (env->Exists(path)) RETURN_IF_ERROR(env->Remove(path));
  ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kCreateNew));
  Download download(&context, file.get());
  RETURN_IF_ERROR(AsEtcdctl(client::ReadStream(
      channel, "/etcdserverpb.Maintenance/Snapshot", "",
      {.timeout = context.client.call_timeout}, context.stream_timeout,
      [&download](std::string_view message) {
        return download.Take(message);
      })));
  RETURN_IF_ERROR(file->Sync());
  RETURN_IF_ERROR(VerifyDbSnapshotFile(env, path).status());
  return download.version();
}

Outcome Failed(const Status& status) { return {status, Exit::kInterrupted}; }

}  // namespace

Outcome SaveSnapshot(Context& context) {
  if (context.arguments.size() != 1) {
    return Outcome::BadArguments("snapshot save expects one argument");
  }
  if (context.client.endpoints.size() != 1) {
    return Failed(InvalidArgumentError(
        "snapshot must be requested to one selected node, not multiple " +
        ListText(context.client.endpoints)));
  }
  const std::string& path = context.arguments[0];
  const std::string partial = path + ".part";
  Env* const env = context.env;
  // What is there of it is of no use to anybody.
  const Interrupts interrupts([env, &partial] {
    env->Remove(partial).IgnoreError();
    std::_Exit(static_cast<int>(Exit::kInterrupted));
  });
  const auto version = SaveTo(context, partial);
  Status status = version.status();
  if (status.ok()) status = env->Rename(partial, path);
  if (status.ok()) status = env->SyncDir(DirName(path));
  if (!status.ok()) {
    if (env->Exists(partial)) env->Remove(partial).IgnoreError();
    return Failed(status);
  }
  context.output->Say("Snapshot saved at " + path);
  if (context.output->options().release >= Release::k3_6 && !version->empty()) {
    context.output->Say("Server version " + *version);
  }
  return {};
}

}  // namespace strata::ctl
