#include "extras/archive/standby/catch_up.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/format.h"
#include "base/text.h"

namespace strata::archive {
namespace {

constexpr Duration kLookInterval = std::chrono::milliseconds(20);
constexpr Duration kUploadTime = std::chrono::seconds(4);
// How long an archive that is known to be away gets to respond.
constexpr Duration kOutagePatience = std::chrono::seconds(3);
// Under constant load no read may come back empty. After this long, an entry
// from after the call is accepted as proof, though it compares two clocks.
constexpr Duration kEmptyReadPatience = std::chrono::seconds(30);

Status StoppingError() {
  return Status(Code::kCanceled, "the standby is stopping");
}

}  // namespace

Duration QuietTime(std::optional<Duration> interval) {
  return kUploadTime + std::clamp<Duration>(interval.value_or(Duration()),
                                            std::chrono::seconds(1),
                                            std::chrono::minutes(1));
}

std::string PrimaryWarning(std::optional<Duration> interval, Duration quiet,
                           const Status& safe) {
  std::string known =
      Format("Nothing has arrived from it for {}",
             DurationText(std::chrono::floor<std::chrono::seconds>(quiet)));
  if (!safe.ok()) {
    known = Format("The promotion was forced despite this: {}", safe.message());
  } else if (!interval) {
    known += ", but its --archive-interval is unknown";
  } else if (quiet - kUploadTime < *interval) {
    known += Format(
        ", which is too short for its --archive-interval of {}, so it may be "
        "taking writes now",
        DurationText(*interval));
  } else {
    known += ", so it is stopped, idle, or cut off from the archive";
  }
  return Format(
      "the standby cannot know whether the primary has stopped. {}. Make sure "
      "that it is stopped, and stays so",
      known);
}

Status CatchUp::AwaitEnd() const {
  source->Hurry();
  const Time asked = clock->Now();
  const int64_t asked_wall = clock->WallNow();
  do {
    const node::StandbyProgress progress = source->progress();
    const Duration waited = clock->Now() - asked;
    if (progress.caught_up >= asked) return Status::Ok();
    if (progress.error.ok()) {
      if (waited > kEmptyReadPatience &&
          progress.entry_wall_nanos > asked_wall) {
        return Status::Ok();
      }
    } else if (progress.attempted >= asked ||
               (progress.error.code() == Code::kUnavailable &&
                waited > kOutagePatience)) {
      return progress.error;
    }
  } while (!pause(kLookInterval));
  return StoppingError();
}

Status CatchUp::AwaitQuiet(Time started, Duration quiet) const {
  const std::optional<Time> advanced = source->progress().advanced;
  const Time quiet_at = advanced.value_or(started) + quiet;
  if (clock->Now() >= quiet_at) return Status::Ok();
  while (clock->Now() < quiet_at && source->progress().advanced == advanced) {
    if (pause(kLookInterval)) return StoppingError();
  }
  if (source->progress().advanced == advanced) RETURN_IF_ERROR(AwaitEnd());
  if (source->progress().advanced == advanced) return Status::Ok();
  return FailedPreconditionError(
      "the primary is still archiving changes; stop it first");
}

}  // namespace strata::archive
