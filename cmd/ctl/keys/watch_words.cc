#include "cmd/ctl/keys/watch_words.h"

#include <utility>

#include "base/format.h"
#include "cmd/ctl/keys/requests.h"

namespace strata::ctl {
namespace {

Status BadNumber(const std::string& why) {
  return InvalidArgumentError(Format("bad number of arguments{}", why));
}

}  // namespace

void AddWatchFlags(WatchOptions* options, Flags* flags) {
  flags->Add("prefix", &options->prefix, "Watch all keys with this prefix");
  flags->Add("rev", &options->revision,
             "Start at this revision, which may be in the past");
  flags->Add("prev-kv", &options->prev_kv,
             "Also print the previous key-value pair");
  flags->Add("progress-notify", &options->progress_notify,
             "Print periodic progress notifications while idle");
  flags->Add("interactive,i", &options->interactive,
             "Read commands from standard input: watch [options] <key> "
             "[range_end], progress");
}

StatusOr<WatchWords> ReadWatchWords(const WatchOptions& options,
                                    const WatchVariables& variables,
                                    const std::vector<std::string>& arguments,
                                    std::optional<size_t> before_dashes) {
  const auto dashes =
      arguments.begin() +
      static_cast<ptrdiff_t>(before_dashes.value_or(arguments.size()));
  std::vector<std::string> keys(arguments.begin(), dashes);
  WatchWords words = {.request = {}, .program = {dashes, arguments.end()}};
  if (before_dashes && words.program.empty()) {
    return BadNumber(" (found separator --, but no commands)");
  }
  if (!variables.key.empty()) {
    if (!keys.empty()) {
      return BadNumber(" (found conflicting environment key)");
    }
    keys.push_back(variables.key);
    if (!variables.range_end.empty()) keys.push_back(variables.range_end);
  }
  if (keys.empty() || keys.size() > 2) return BadNumber("");
  if (options.prefix && keys.size() == 2) {
    return InvalidArgumentError(
        "`range_end` and `--prefix` are mutually exclusive");
  }
  if (options.prefix) {
    SetPrefix(keys[0], &words.request);
  } else {
    words.request.set_key(keys[0]);
    if (keys.size() == 2) words.request.set_range_end(keys[1]);
  }
  words.request.set_start_revision(options.revision);
  words.request.set_prev_kv(options.prev_kv);
  words.request.set_progress_notify(options.progress_notify);
  return words;
}

}  // namespace strata::ctl
