#ifndef STRATA_CLIENT_STORE_DOWNLOAD_H_
#define STRATA_CLIENT_STORE_DOWNLOAD_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "client/channel.h"

namespace strata::client {

// Makes a call whose response is a stream, and passes each message to `take` on
// the calling thread, with backpressure. Returns the first error of the member
// or of `take`, or DeadlineExceeded if the stream lasts longer than `limit` (0:
// no limit). Not in a callback.
Status ReadStream(Channel* channel, std::string_view method,
                  std::string request, const CallSettings& terms,
                  Duration limit,
                  const std::function<Status(std::string_view)>& take);

// What a member sends of its database, as it comes.
struct DownloadPiece {
  std::string_view bytes = {};
  uint64_t remaining_bytes = 0;   // after it, the sum included
  std::string_view version = {};  // the member's storage version, if it says
};

// Asks a member for its database (Maintenance.Snapshot) and gives it to `take`,
// piece by piece, on the caller's thread, which may be slow: the member waits.
// Checks the SHA-256 with which it ends, and which `take` does not get. An
// error of `take` ends it. `limit` is ReadStream's. Not in a callback.
Status DownloadSnapshot(
    Channel* channel, const CallSettings& terms, Duration limit,
    const std::function<Status(const DownloadPiece&)>& take);

}  // namespace strata::client

#endif  // STRATA_CLIENT_STORE_DOWNLOAD_H_
