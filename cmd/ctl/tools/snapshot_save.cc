#include <cstdlib>
#include <optional>
#include <string>

#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/ctl/output/text.h"
#include "cmd/ctl/tools/snapshot.h"
#include "cmd/utl/common/progress.h"
#include "library/client/download.h"
#include "node/proto/rpc.pb.h"
#include "snapshot/db_snapshot.h"

namespace strata::ctl {
namespace {

// Shows its progress, and returns the server's version: empty before 3.6.
StatusOr<std::string> SaveTo(Context& context, const std::string& path) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  utl::Context shown;
  shown.err = context.err;
  shown.err_is_terminal = context.err_is_terminal;
  std::optional<utl::Progress> progress;
  std::string version;
  const auto download = [&](const snapshot::ByteSink& sink) {
    return client::DownloadSnapshot(
        channel, {.timeout = context.client.call_timeout},
        context.stream_timeout, [&](const client::DownloadPiece& piece) {
          if (!progress.has_value()) {
            progress.emplace(shown, "saving", "bytes",
                             piece.bytes.size() + piece.remaining_bytes);
            version = piece.version;
          }
          progress->Add(piece.bytes.size());
          return sink(piece.bytes);
        });
  };
  RETURN_IF_ERROR(
      AsEtcdctl(snapshot::WriteDbSnapshotFile(context.env, path, download)));
  return version;
}

// Fails if the member cannot confirm that it has every acknowledged write. A
// learner never can, so whoever chooses one accepts its lag. An error of
// another kind is left to the download.
Status CheckMemberIsCurrent(Context& context) {
  etcdserverpb::RangeRequest request;
  request.set_key("health");
  request.set_count_only(true);
  const Status read = Call<etcdserverpb::RangeResponse>(
                          context, "/etcdserverpb.KV/Range", request)
                          .status();
  const bool unconfirmed =
      read.code() == Code::kUnavailable ||
      read.code() == Code::kDeadlineExceeded ||
      read.code() == Code::kFailedPrecondition;  // it has been replaced
  return unconfirmed && read.reason() != Reason::kNotSupportedForLearner
             ? read
             : Status::Ok();
}

line::Outcome Failed(const Status& status) {
  return {status, line::Exit::kInterrupted};
}

}  // namespace

line::Outcome SaveSnapshot(Context& context) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments("snapshot save expects one argument");
  }
  if (context.client.endpoints.size() != 1) {
    return Failed(InvalidArgumentError(Format(
        "snapshot must be requested to one selected node, not multiple {}",
        ListText(context.client.endpoints))));
  }
  const std::string& path = context.arguments[0];
  const Status current = CheckMemberIsCurrent(context);
  // After a lost quorum, such a member may have the best copy that is left.
  const std::string file = current.ok() ? path : path + ".unconfirmed";
  const Interrupts interrupts([env = context.env, &file] {
    env->Remove(file + ".part").IgnoreError();
    std::_Exit(static_cast<int>(line::Exit::kInterrupted));
  });
  const auto version = SaveTo(context, file);
  if (!version.ok()) return Failed(version.status());
  if (!current.ok()) {
    return Failed(current.WithMessage(Format(
        "the member may lack acknowledged writes, because it cannot confirm "
        "that it is current: {}. Its snapshot was saved as {} instead; save "
        "another member's, or use that file if the cluster is lost",
        current.message(), file)));
  }
  context.output->Say(Format("Snapshot saved at {}", path));
  if (context.output->options().release >= Release::k3_6 && !version->empty()) {
    context.output->Say(Format("Server version {}", *version));
  }
  return {};
}

}  // namespace strata::ctl
