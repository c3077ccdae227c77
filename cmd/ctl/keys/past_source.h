#pragma once

#include <atomic>
#include <functional>
#include <string>

#include "cmd/ctl/command.h"
#include "strata/archive_options.h"

namespace strata::ctl {

// Where a command reads the past: in the cluster, or with --archive.
class PastSource {
 public:
  // Begins a group of flags, which this object outlives.
  void AddFlags(Flags* flags);
  // Whether any of those flags was given.
  static bool IsArchive(const Context& context);

  using Reader =
      std::function<Status(Db*, const std::atomic<bool>& interrupted)>;
  // An archive's temporary files are removed also after a signal, which fails
  // the Db's reads and sets `interrupted`.
  line::Outcome Read(Context& context, const Reader& read) const;

 private:
  ArchiveOptions archive_;
  std::string timeline_;
  std::string temp_dir_;
};

}  // namespace strata::ctl
