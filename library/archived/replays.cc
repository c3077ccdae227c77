#include "library/archived/replays.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/random.h"

namespace strata::archived {

Replays::Replays(Options options)
    : options_(std::move(options)),
      clock_(NewThreadedLoop("archive")),
      replay_{.env = options_.env, .keep_history = true} {
  replay_.progress =
      [this, text = std::string()](const archive::Progress& now) mutable {
        if (!now.phase.empty()) {
          const uint64_t total = std::max({now.total, now.done, uint64_t{1}});
          text = Format("{}, {}%", now.phase, 100 * now.done / total);
        }
        return options_.progress(text);
      };
  replay_.warn = [this](const Status& why) { Warn(why.message()); };
}

StatusOr<std::unique_ptr<Replays>> Replays::Open(Options options) {
  std::unique_ptr<Replays> replays(new Replays(std::move(options)));
  const Options& own = replays->options_;
  ASSIGN_OR_RETURN(archive::OpenedArchive opened,
                   archive::OpenArchive(
                       own.archive, {.env = own.env,
                                     .clock = replays->clock_.get(),
                                     .random_seed = Random::SeedFromSystem(),
                                     .variables = own.variables}));
  replays->opened_.emplace(std::move(opened));
  ASSIGN_OR_RETURN(replays->catalog_, archive::ReadCatalog(replays->archive()));
  return replays;
}

void Replays::Warn(const std::string& text) {
  if (warned_.insert(text).second) options_.warn(text);
}

}  // namespace strata::archived
