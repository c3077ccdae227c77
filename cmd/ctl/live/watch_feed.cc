#include "cmd/ctl/live/watch_feed.h"

#include <utility>

namespace strata::ctl {

void WatchFeed::Add(const etcdserverpb::WatchCreateRequest& request,
                    Sink sink) {
  const client::WatchSpec spec = {.key = request.key(),
                                  .end = request.range_end(),
                                  .start = Revision(request.start_revision()),
                                  .prev_kv = request.prev_kv(),
                                  .progress = request.progress_notify()};
  const auto take = [sink =
                         std::move(sink)](const client::WatchUpdate& update) {
    using Kind = client::WatchUpdate::Kind;
    if (update.kind == Kind::kCreated || update.kind == Kind::kInterrupted ||
        update.status == client::ClosedError()) {
      return true;
    }
    etcdserverpb::WatchResponse response;
    if (!response.ParseFromString(*update.bytes)) {
      response.Clear();
      response.set_canceled(true);
      response.set_cancel_reason("cannot decode the member's watch response");
    }
    return sink(response);
  };
  watches_.Post(
      [spec, take](client::Watches& watches) { watches.Add(spec, take); });
}

}  // namespace strata::ctl
