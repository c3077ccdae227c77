#include "bench/commands/disk.h"

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/format.h"
#include "base/text.h"
#include "bench/commands/disk_probe.h"
#include "bench/commands/experiment.h"
#include "bench/commands/scratch_directory.h"
#include "bench/report/summary.h"

namespace strata::bench {
namespace {

constexpr char kDiskNotes[] =
    R"(It rewrites one file of 64 MiB in a new subdirectory, and then removes it. That
slows a member on the same disk. It cannot tell whether the disk keeps synced
data in a power loss. The exit status is 2 if the disk is not good enough.

Example:

    stratabench disk /var/lib/strata)";

struct DiskOptions {
  std::string directory;
  Duration duration = std::chrono::seconds(6);
  int32_t rounds = 3;
  OutputOptions output;
};

StatusOr<Report> MeasureDisk(const Context& context,
                             const DiskOptions& options) {
  ASSIGN_OR_RETURN(
      const auto scratch,
      ScratchDirectory::Create(options.directory, 2 * kProbeFileBytes));
  ASSIGN_OR_RETURN(const FileSystem file_system,
                   InspectFileSystem(scratch->path()));
  const std::string path = JoinPath(scratch->path(), "probe");
  context.flags->Use({"duration"});
  const auto run = [&](int /*round*/) -> StatusOr<std::vector<Measurement>> {
    RETURN_IF_ERROR(Env::Posix()->RemoveAll(path));
    ASSIGN_OR_RETURN(const auto file,
                     Env::Posix()->Open(path, OpenMode::kCreate));
    ASSIGN_OR_RETURN(
        Measurement measurement,
        ProbeDisk(file.get(), file_system, options.duration, context.monitor));
    measurement.target = options.directory;
    return std::vector{std::move(measurement)};
  };
  Report report{
      .title = Format("stratabench: disk {}", options.directory),
      .settings = {
          {"rounds", Format("{} of {}; every round must meet every criterion",
                            options.rounds, DurationText(options.duration))},
          {"log sync",
           "an overwrite of the next 2,300 bytes of a filled file, as in a "
           "member's log, and fdatasync"},
          {"fio sync",
           "the fdatasync after each write of 2,300 bytes to a new file, as in "
           "fio --rw=write --ioengine=sync --fdatasync=1 --size=22m --bs=2300"},
          {"commit", "32 scattered pages, fdatasync, one page, fdatasync"},
          {"bulk writes", "4 MiB in sequence, and fdatasync"}}};
  RETURN_IF_ERROR(RunExperiment(context,
                                {{.name = options.directory, .run = run}},
                                options.rounds, &report));
  return report;
}

line::Outcome RunDisk(const Context& context, const DiskOptions& options) {
  if (options.duration <= Duration::zero()) {
    return InvalidArgumentError("--duration must be above 0");
  }
  if (options.rounds < 1 || options.rounds > 1000) {
    return InvalidArgumentError("--rounds must be from 1 to 1000");
  }
  RETURN_IF_ERROR(CheckOutput(options.output));
  ASSIGN_OR_RETURN(Report report, MeasureDisk(context, options));
  if (!AllChecksPassed(report)) {
    report.conclusions.emplace_back(
        "No: this disk is not good enough for a member. Use a local SSD, "
        "or move other programs' I/O off this disk.");
  } else if (!report.interrupted) {
    report.conclusions.emplace_back(
        "Yes: this disk is good enough for a member.");
  }
  return Publish(context, options.output, std::move(report));
}

}  // namespace

void AddDisk(Command* root) {
  Command* const command = root->Add(
      "disk [flags]", "Test whether a disk is good enough for a member");
  command->notes = kDiskNotes;
  const auto options = std::make_shared<DiskOptions>();
  command->positionals
      .Add("DIR", &options->directory, "A directory on the disk")
      ->required = true;
  command->flags.Add("duration", &options->duration, "The time of a round");
  command->flags.Add("rounds", &options->rounds, "The number of rounds");
  AddOutputFlags(&command->flags, &options->output);
  command->run = [options](Context& context) {
    return RunDisk(context, *options);
  };
}

}  // namespace strata::bench
