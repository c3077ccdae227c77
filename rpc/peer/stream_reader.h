#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "raft/message.h"
#include "rpc/http/client.h"
#include "rpc/peer/codec.h"
#include "rpc/peer/greeter.h"
#include "rpc/peer/stats.h"
#include "rpc/peer/urls.h"

namespace strata::rpc::peer {

// Reads a stream that another member writes: dials it, delivers its messages,
// and redials when it ends. Bound to the client's thread.
class StreamReader : public std::enable_shared_from_this<StreamReader> {
 public:
  struct Options {
    HttpClient* client = nullptr;
    Logger* logger = nullptr;
    std::string path = {};  // "/raft/stream/message/8e9e05c52164694d"
    // For the log: etcd's name of the stream, and the ids of both members.
    std::string kind = {};
    std::string local = {};
    std::string peer = {};
    std::shared_ptr<Urls> urls = {};
    std::function<std::vector<HttpRequest::Header>()> headers = {};
    const Greeter* greeter = nullptr;
    MemberId member = {};  // at the other end
    std::function<std::unique_ptr<Decoder>()> make_decoder = {};
    std::function<void(std::vector<raft::Message>)> receive = {};
    std::function<void(size_t bytes)> received = {};
    std::function<void()> not_understood = {};  // malformed input
    // Gets the X-Server-Version of each stream that is established.
    std::function<void(std::string_view)> release = {};
    // The peer was up, and now refuses connections at all addresses.
    std::function<void()> gone = {};
    std::function<void()> removed = {};  // this member was removed
  };
  explicit StreamReader(Options options) : options_(std::move(options)) {}

  // Dials, unless a call is in progress.
  void Start() {
    if (fetch_ == nullptr) Dial();
  }
  // Stops delivering messages.
  void Stop();
  // Whether there is a stream. Any thread.
  bool working() const { return working_; }
  // Whether the peer last announced support for zstd snapshots. Any thread.
  bool reads_zstd() const { return reads_zstd_; }
  Mismatch mismatch() const { return mismatch_; }  // any thread

 private:
  class Stream;

  void Dial();
  bool Begin(const HttpResponse& head);
  bool Read(std::string_view bytes);
  void Ended(const Status& status);
  void NoticeRefusal(const Status& status);
  void LogEnd(const Status& status);
  void Log(LogLevel level, std::string_view message, const std::string& error);

  const Options options_;
  std::atomic<bool> working_ = false;
  std::atomic<bool> reads_zstd_ = false;
  std::atomic<Mismatch> mismatch_ = Mismatch::kNone;
  bool stopped_ = false;
  bool was_working_ = false;  // since the last dial
  bool was_there_ = false;    // since it was last gone
  size_t refused_ = 0;        // consecutive refused connections
  size_t mismatches_ = 0;     // consecutive failures of TLS
  Duration back_off_ = {};
  uint64_t dials_ = 0;
  Status verdict_;   // of the handshake, on the response
  std::string url_;  // of the last dial
  std::shared_ptr<Fetch> fetch_;
  std::unique_ptr<Decoder> decoder_;
  int status_ = 0;       // of the response
  std::string refusal_;  // its text
  std::optional<Time> failing_since_;
  std::pair<LogLevel, std::string> last_logged_;  // suppresses repeated errors
};

}  // namespace strata::rpc::peer
