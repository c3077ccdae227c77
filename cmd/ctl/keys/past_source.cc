#include "cmd/ctl/keys/past_source.h"

#include <algorithm>
#include <atomic>
#include <csignal>
#include <utility>

#include "base/cli/temp_dir.h"
#include "base/strings.h"
#include "cmd/common/archive_flags.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/utl/common/progress.h"
#include "library/archived/archive_db.h"

namespace strata::ctl {
namespace {

constexpr char kArchiveGroup[] = "Archive";

// While it exists, a closed pipe is a failed write, which line::CheckedOutput
// turns into an interrupt. It ends the process only afterwards.
class DeferredBrokenPipe {
 public:
  DeferredBrokenPipe() {
    sigset_t broken_pipe;
    sigemptyset(&broken_pipe);
    sigaddset(&broken_pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &broken_pipe, &before_);
  }
  ~DeferredBrokenPipe() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  DeferredBrokenPipe(const DeferredBrokenPipe&) = delete;
  DeferredBrokenPipe& operator=(const DeferredBrokenPipe&) = delete;

 private:
  sigset_t before_ = {};
};

}  // namespace

void PastSource::AddFlags(Flags* flags) {
  flags->Group(kArchiveGroup);
  flags->Add("archive", &archive_.url,
             "Read this archive instead of a cluster; the --archive-s3-* "
             "options of undo apply");
  flags->Add("timeline", &timeline_,
             "Read this timeline and its ancestors; by default the newest");
  flags->Add("temp-dir", &temp_dir_,
             "The directory for temporary files; by default $TMPDIR or /tmp");
  line::AddArchiveAccessFlags(&archive_, flags);
  for (Flag& flag : flags->all()) {
    if (flag.name.starts_with("archive-s3-")) flag.hidden = true;
  }
}

bool PastSource::IsArchive(const Context& context) {
  return std::ranges::any_of(context.command->flags.all(),
                             [](const Flag& flag) {
                               return flag.given && flag.group == kArchiveGroup;
                             });
}

line::Outcome PastSource::Read(Context& context, const Reader& read) const {
  std::atomic<bool> interrupted = false;
  if (!IsArchive(context)) {
    ASSIGN_OR_RETURN(Db* const db, context.db());
    return AsEtcdctl(read(db, interrupted));
  }
  if (archive_.url.empty()) {
    return line::Outcome::BadArguments(
        "the options of an archive need its URL in --archive");
  }
  archived::Options options = {
      .archive = archive_, .env = context.env, .variables = context.variables};
  ASSIGN_OR_RETURN(
      options.temp_dir,
      line::ChooseTempDir(context.env, context.variables, temp_dir_));
  const DeferredBrokenPipe deferred;
  const utl::Context terminal = {.err = context.err,
                                 .err_is_terminal = context.err_is_terminal};
  utl::Progress progress(terminal, "archive", "", 0);
  options.progress = [&](const std::string& text) {
    if (text.empty()) {
      progress.Hide();
    } else {
      progress.Say(text);
    }
    return interrupted ? Status(Code::kCanceled, "interrupted") : Status::Ok();
  };
  options.warn = [&](const std::string& text) {
    progress.Hide();
    *context.err << "Warning: " << text << "\n";
  };
  ASSIGN_OR_RETURN(
      auto db, archived::OpenArchiveDb(std::move(options), Lower(timeline_)));
  const Interrupts interrupts([&interrupted] { interrupted = true; });
  const Status status = read(db.get(), interrupted);
  db.reset();
  if (status.ok() || !interrupted) return status;
  return {status, line::Exit::kInterrupted};
}

}  // namespace strata::ctl
