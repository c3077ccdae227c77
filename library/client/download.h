#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "rpc/channel/channel.h"

namespace strata::client {

// Makes a call whose response is a stream, and passes each message to `take` on
// the calling thread, with backpressure. Returns the first error of the member
// or of `take`, or DeadlineExceeded if the stream lasts longer than `limit` (0:
// no limit). Not in a callback.
Status ReadStream(Channel* channel, std::string_view method,
                  std::string request, const CallSettings& settings,
                  Duration limit,
                  const std::function<Status(std::string_view)>& take);

// One chunk of a member's database snapshot.
struct DownloadPiece {
  std::string_view bytes = {};
  uint64_t remaining_bytes = 0;   // after it, including the checksum
  std::string_view version = {};  // the storage version, if reported
};

// Downloads a member's database (Maintenance.Snapshot) and passes it to `take`
// in chunks, on the calling thread, with backpressure. Verifies the trailing
// SHA-256, which `take` does not receive. An error from `take` aborts the
// download. `limit` is as in ReadStream. Not in a callback.
Status DownloadSnapshot(
    Channel* channel, const CallSettings& settings, Duration limit,
    const std::function<Status(const DownloadPiece&)>& take);

}  // namespace strata::client
