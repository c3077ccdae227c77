#ifndef STRATA_PROXY_WATCH_BATCH_H_
#define STRATA_PROXY_WATCH_BATCH_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "proto/rpc.pb.h"
#include "rpc/api/stream.h"

namespace strata::proxy {

// What a client wants to be told by its watcher, and how.
struct WatcherForm {
  int64_t id = 0;
  bool no_put = false;
  bool no_delete = false;
  bool progress_notify = false;
  bool fragment = false;
};

// One response of a member to a watcher that many clients share. Its events are
// encoded once for all who want the same of them. Used by one thread.
class Batch {
 public:
  enum class Kind {
    kEvents,
    kProgress,  // all is told up to its revision
    kEnded,     // the member has ended the watcher, and says why
    kMoved,     // nothing has happened; its readers go on with another watcher
  };

  Batch(Kind kind, etcdserverpb::WatchResponse response);

  Kind kind() const { return kind_; }
  const etcdserverpb::WatchResponse& response() const { return response_; }
  size_t bytes() const { return bytes_; }
  // The first revision of which it says nothing; 0 if it says nothing at all.
  int64_t next() const { return next_; }

  // What a watcher is sent that has been told of all before revision `from`;
  // nothing, if there is nothing for it. Messages for who takes fragments have
  // at most about `max_bytes`. REQUIRES: kEvents or kProgress
  std::vector<rpc::StreamMessage> MessagesFor(const WatcherForm& form,
                                              int64_t from,
                                              size_t max_bytes) const;

 private:
  using Encoded = std::shared_ptr<const std::string>;

  Encoded EventsFor(const WatcherForm& form, int64_t from) const;
  // The part of a message before its events.
  std::string Head(int64_t id, bool fragment) const;
  std::vector<rpc::StreamMessage> Fragments(const WatcherForm& form,
                                            int64_t from,
                                            size_t max_bytes) const;

  const Kind kind_;
  const etcdserverpb::WatchResponse response_;
  const size_t bytes_;
  int64_t next_ = 0;
  // By what is left out: nothing, puts, deletes, both.
  mutable std::array<Encoded, 4> encoded_;
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_WATCH_BATCH_H_
