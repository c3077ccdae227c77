#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/ctl/line.h"
#include "node/proto/rpc.pb.h"

// The arguments of `watch`, from its command line or a line of `watch -i`.
namespace strata::ctl {

struct WatchOptions {
  bool interactive = false;
  bool prefix = false;
  int64_t revision = 0;
  bool prev_kv = false;
  bool progress_notify = false;
};

// ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END, instead of arguments.
struct WatchVariables {
  std::string key = {};
  std::string range_end = {};
};

struct WatchWords {
  etcdserverpb::WatchCreateRequest request;
  std::vector<std::string> program = {};  // run for each event; may be empty
};

// The options outlive the flags.
void AddWatchFlags(WatchOptions* options, Flags* flags);

// `before_dashes` is from Parse. Errors have etcdctl's text.
StatusOr<WatchWords> ReadWatchWords(const WatchOptions& options,
                                    const WatchVariables& variables,
                                    const std::vector<std::string>& arguments,
                                    std::optional<size_t> before_dashes);

}  // namespace strata::ctl
