#include "tests/correctness/faults/trial.h"

#include <malloc.h>
#include <sys/wait.h>
#include <unistd.h>

#include <climits>
#include <csignal>
#include <format>
#include <functional>
#include <map>
#include <utility>

#include "base/check.h"

namespace strata::faults {
namespace {

constexpr unsigned kHangSeconds = 100;

class Trial {
 public:
  Trial(const DirectoryKind& kind, const std::optional<FileFault>& fault,
        Env* env, Workload* workload)
      : kind_(kind), fault_(fault), env_(env), workload_(workload) {}

  Outcome Run(Access access) {
    if (fault_) CHECK_OK(ApplyFileFault(env_, *fault_));
    Live(access);
    if (access == Access::kWrite) Live(access);
    return outcome_;
  }

 private:
  void Live(Access access) {
    const bool writes = access == Access::kWrite;
    const DirectoryImage log = is_in_log() ? LogImage() : DirectoryImage();
    const auto program = (writes ? kind_.open : kind_.open_read_only)(env_);
    if (!program.ok()) {
      NoteError("open", program.status());
      if (is_in_log() && LogImage() != log) {
        Note(Verdict::kBadError,
             "the log has changed in an open that failed: " +
                 program.status().ToString());
      }
      return;
    }
    for (const auto& [name, value] : (*program)->Read(*workload_)) {
      if (!value.ok()) {
        NoteError("read of " + name, value.status());
      } else if (!workload_->Allows(name, *value)) {
        Note(Verdict::kLoss, name + (*value ? " is wrong" : " is missing"));
      } else {
        workload_->Settle(name, *value);
      }
    }
    if (writes) NoteError("write", (*program)->Write(workload_));
    NoteError("close", (*program)->Close());
  }

  bool is_in_log() const {
    return fault_ && DirName(fault_->path) == kind_.log;
  }
  DirectoryImage LogImage() const { return TakeImage(env_, kind_.log).value(); }

  // A file that is missing, shorter or older may be valid in itself. Nothing
  // then shows which of its neighbors is wrong, so the directory is enough.
  bool NamesFile(const Status& error) const {
    const std::string directory = DirName(fault_->path);
    const std::string name = fault_->path.substr(directory.size() + 1);
    // LevelDB's log may be torn, so damage only makes the database older.
    const bool is_visible = (fault_->kind == FileFaultKind::kFlippedBit ||
                             fault_->kind == FileFaultKind::kZeroedSector) &&
                            !name.ends_with(".log");
    return error.message().contains(directory) &&
           (!is_visible || error.message().contains(name));
  }

  void NoteError(const std::string& call, const Status& status) {
    if (status.ok()) return;
    const bool is_right =
        fault_ && status.code() == Code::kDataLoss && NamesFile(status);
    Note(is_right ? Verdict::kReported : Verdict::kBadError,
         call + ": " + status.ToString());
  }

  void Note(Verdict verdict, std::string detail) {
    if (verdict > outcome_.verdict) outcome_ = {verdict, std::move(detail)};
  }

  const DirectoryKind& kind_;
  const std::optional<FileFault>& fault_;
  Env* const env_;
  Workload* const workload_;
  Outcome outcome_;
};

// Runs functions in child processes, a limited number at a time.
class Children {
 public:
  Children(size_t running_max, std::vector<Outcome>* outcomes)
      : running_max_(running_max), outcomes_(outcomes) {}
  ~Children() {
    while (!running_.empty()) AwaitOne();
  }

  void Start(const std::function<Outcome()>& run) {
    if (running_.size() == running_max_) AwaitOne();
    int ends[2];
    CHECK_EQ(pipe(ends), 0);
    const pid_t child = fork();
    CHECK_GE(child, 0);
    if (child == 0) {
      alarm(kHangSeconds);
      const Outcome outcome = run();
      // A pipe takes this much without a reader.
      const std::string report = static_cast<char>(outcome.verdict) +
                                 outcome.detail.substr(0, PIPE_BUF - 1);
      _exit(write(ends[1], report.data(), report.size()) < 0);
    }
    close(ends[1]);
    running_[child] = {.number = outcomes_->size(), .pipe = ends[0]};
    outcomes_->emplace_back();
  }

 private:
  struct Child {
    size_t number;
    int pipe;
  };

  void AwaitOne() {
    int status = 0;
    const Child child = running_.extract(wait(&status)).mapped();
    char report[PIPE_BUF];
    const ssize_t bytes = read(child.pipe, report, sizeof report);
    close(child.pipe);
    Outcome& outcome = (*outcomes_)[child.number];
    if (status == 0 && bytes > 0) {
      outcome = {static_cast<Verdict>(report[0]), {report + 1, report + bytes}};
    } else if (WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM) {
      outcome = {Verdict::kCrash, "it hangs"};
    } else {
      outcome = {Verdict::kCrash, std::format("wait status {:#x}", status)};
    }
  }

  const size_t running_max_;
  std::vector<Outcome>* const outcomes_;
  std::map<pid_t, Child> running_;
};

}  // namespace

std::vector<Outcome> RunTrials(
    const DirectoryKind& kind, const Remains& remains, Access access,
    std::span<const std::optional<FileFault>> faults) {
  // A fork copies these two, but it does not copy real files.
  Workload workload = remains.workload;
  Disk inherited(kind);
  CHECK_OK(RestoreImage(inherited.env(), remains.files));
  const auto run = [&](const std::optional<FileFault>& fault) {
    std::optional<Disk> own;
    if (kind.needs_real_files) {
      CHECK_OK(RestoreImage(own.emplace(kind).env(), remains.files));
    }
    return Trial(kind, fault, inherited.env(), &workload).Run(access);
  };
  malloc_trim(0);  // a fork takes time for every page of the heap
  std::vector<Outcome> outcomes;
  {
    // A reader sleeps between its attempts, for half a second before it fails.
    Children children(access == Access::kReadOnly ? 48 : 4, &outcomes);
    for (const auto& fault : faults) children.Start([&] { return run(fault); });
  }
  return outcomes;
}

}  // namespace strata::faults
