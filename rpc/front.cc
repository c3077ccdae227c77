#include "rpc/front.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "base/check.h"
#include "rpc/address_check.h"
#include "rpc/net/tls_stream.h"

namespace strata::rpc {
namespace {

// HTTP/2 begins with fixed bytes and then a SETTINGS frame (RFC 9113, 3.4).
constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr size_t kHttp2FrameHeadBytes = 9;
// Enough to be sure that the client speaks HTTP/2.
constexpr size_t kHttp2FirstBytes = kHttp2Preface.size() + kHttp2FrameHeadBytes;

enum class Protocol { kUnknown, kHttp1, kHttp2 };

// Detects the protocol from the first bytes; kUnknown if more are needed.
Protocol ProtocolOf(std::string_view bytes) {
  const size_t size = std::min(bytes.size(), kHttp2Preface.size());
  if (bytes.substr(0, size) != kHttp2Preface.substr(0, size)) {
    return Protocol::kHttp1;
  }
  return bytes.size() < kHttp2FirstBytes ? Protocol::kUnknown
                                         : Protocol::kHttp2;
}

// While a connection's first bytes are some, and not enough, they are looked at
// again after this, and after twice as long each time.
constexpr Duration kFirstLook = std::chrono::milliseconds(5);

class FrontImpl;

// The first byte of a ClientHello's record.
constexpr char kTlsHandshake = 0x16;
// Each reason for a rejection is logged once per interval, up to a limit.
constexpr Duration kLogInterval = std::chrono::seconds(1);
constexpr size_t kLoggedReasonsMax = 10;

// A connection that is nobody's yet. Bound to the thread.
class Newcomer {
 public:
  Newcomer(FrontImpl* front, const FrontAddress* address, int fd,
           std::string peer);
  void Start();

 private:
  bool TakesTls() const { return address_->tls != nullptr; }
  // Looks at what comes without TLS, and leaves it to be read.
  void Look();
  void Judge(std::string_view first_bytes);
  void StartTls();
  void OnHandshake(const Status& status);
  void OnAddressChecked(const Status& status);
  // Reads what comes inside of TLS.
  void ReadTls();
  ConnectionInfo Info() const;
  void GiveToGrpc();
  void GiveToHttp();
  void TimedOut();
  void Reject(const Status& why);
  void Leave();

  FrontImpl* const front_;
  const FrontAddress* const address_;
  const std::string peer_;
  // One of the two, and none once it is given away.
  std::unique_ptr<PlainStream> plain_;
  std::unique_ptr<TlsStream> tls_;
  std::string read_;  // from tls_
  Deadline deadline_;
  Deadline look_;
  Duration look_after_ = kFirstLook;
  // Expires with this object, which may be before its address is checked.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  bool checks_address_ = false;
};

class FrontImpl : public Front {
 public:
  FrontImpl(IoThread* thread, const FrontOptions& options,
            std::vector<FrontAddress> addresses)
      : thread_(thread),
        options_(options),
        addresses_(std::move(addresses)),
        address_check_(std::make_unique<AddressCheck>(thread)) {}

  Status Start(Listeners listeners) {
    if (listeners.empty()) {
      std::vector<std::string> names;
      for (const FrontAddress& each : addresses_) names.push_back(each.address);
      ASSIGN_OR_RETURN(listeners, OpenListeners(names, options_.listen));
    }
    CHECK(listeners.size() == addresses_.size());
    for (const auto& listener : listeners) ports_.push_back(listener->port());
    thread_->Run([&] {
      listeners_ = std::move(listeners);
      for (size_t i = 0; i < listeners_.size(); ++i) {
        listeners_[i]->Accept(thread_, [this, i](int fd, std::string peer) {
          Accepted(addresses_[i], fd, std::move(peer));
        });
      }
    });
    return Status::Ok();
  }

  std::vector<int> ports() const override { return ports_; }

  ~FrontImpl() override { Shutdown(); }

  void Shutdown() override {
    thread_->Run([this] {
      listeners_.clear();
      newcomers_.clear();
      address_check_ = nullptr;
    });
  }

  IoThread* thread() const { return thread_; }
  const FrontOptions& options() const { return options_; }
  AddressCheck* address_check() const { return address_check_.get(); }
  // Destroys it.
  void Remove(Newcomer* newcomer) { newcomers_.erase(newcomer); }

  void LogRejected(const std::string& peer, const Status& why) {
    Logger* const logger = options_.listen.logger;
    const std::string message =
        "rejected connection on " + options_.endpoint + " endpoint";
    // Load balancers and TCP probes close connections before the handshake.
    if (why.code() == Code::kAborted) {
      return logger->Debug(message,
                           {{"remote-addr", peer}, {"error", why.message()}});
    }
    if (const Time now = thread_->Now(); now >= interval_end_) {
      interval_end_ = now + kLogInterval;
      logged_.clear();
    }
    if (logged_.size() == kLoggedReasonsMax ||
        !logged_.insert(why.message()).second) {
      ++not_logged_;
      return;
    }
    logger->Warn(message, {{"remote-addr", peer},
                           {"error", why.message()},
                           {"rejected-before", std::exchange(not_logged_, 0)}});
  }

 private:
  void Accepted(const FrontAddress& address, int fd, std::string peer) {
    auto newcomer =
        std::make_unique<Newcomer>(this, &address, fd, std::move(peer));
    Newcomer* const started = newcomer.get();
    newcomers_[started] = std::move(newcomer);
    started->Start();
  }

  IoThread* const thread_;
  const FrontOptions options_;
  const std::vector<FrontAddress> addresses_;
  std::vector<int> ports_;
  // Bound to the thread.
  Listeners listeners_;
  std::map<Newcomer*, std::unique_ptr<Newcomer>> newcomers_;
  std::unique_ptr<AddressCheck> address_check_;
  Time interval_end_ = Time::min();
  std::set<std::string> logged_;  // reasons, in this interval
  uint64_t not_logged_ = 0;       // since the last line
};

Newcomer::Newcomer(FrontImpl* front, const FrontAddress* address, int fd,
                   std::string peer)
    : front_(front),
      address_(address),
      peer_(std::move(peer)),
      plain_(NewPlainStream(front->thread(), fd)),
      deadline_(front->thread(), [this] { TimedOut(); }),
      look_(front->thread(), [this] { Look(); }) {}

void Newcomer::Start() {
  deadline_.Set(front_->options().first_bytes_timeout);
  if (!address_->plain) return StartTls();
  Look();
}

void Newcomer::Look() {
  std::array<char, kHttp2FirstBytes> bytes;
  const ByteStream::Result got = plain_->Peek(bytes.data(), bytes.size());
  if (got.outcome == ByteStream::Outcome::kWait) {
    return plain_->AwaitRead([this] { Look(); });
  }
  if (got.outcome != ByteStream::Outcome::kDone) return Leave();
  if (bytes[0] == kTlsHandshake) {
    if (TakesTls()) return StartTls();
    return Reject(UnavailableError(
        "the client began a TLS handshake, but this port does not serve TLS; "
        "the client must use http://"));
  }
  if (!TakesTls() && address_->grpc == nullptr) return GiveToHttp();
  Judge({bytes.data(), got.bytes});
}

void Newcomer::Judge(std::string_view first_bytes) {
  switch (ProtocolOf(first_bytes)) {
    case Protocol::kHttp2:
      return address_->grpc == nullptr ? GiveToHttp() : GiveToGrpc();
    case Protocol::kHttp1:
      return address_->http == nullptr ? Leave() : GiveToHttp();
    case Protocol::kUnknown:
      if (tls_ != nullptr) {
        return tls_->AwaitRead([this] { ReadTls(); });
      }
      look_.Set(look_after_);
      look_after_ *= 2;
  }
}

void Newcomer::StartTls() {
  auto config = address_->tls->Current();
  if (!config.ok()) return Reject(config.status());
  tls_ = TlsStream::Server(
      front_->thread(), plain_->Release(), std::move(*config),
      {.http_1_1 = address_->http != nullptr, .h2 = address_->grpc != nullptr});
  plain_ = nullptr;
  tls_->Handshake([this](const Status& status) { OnHandshake(status); });
}

void Newcomer::OnHandshake(const Status& status) {
  if (!status.ok()) return Reject(status);
  if (!front_->options().check_client_address) {
    return OnAddressChecked(Status::Ok());
  }
  checks_address_ = true;
  front_->address_check()->Check(
      tls_->peer_identity(), peer_,
      [this, alive = std::weak_ptr<bool>(alive_)](const Status& checked) {
        if (!alive.expired()) OnAddressChecked(checked);
      });
}

void Newcomer::OnAddressChecked(const Status& status) {
  checks_address_ = false;
  if (!status.ok()) return Reject(status);
  if (address_->grpc == nullptr) return GiveToHttp();
  ReadTls();
}

void Newcomer::ReadTls() {
  std::array<char, kHttp2FirstBytes> bytes;
  const ByteStream::Result got =
      tls_->Read(bytes.data(), bytes.size() - read_.size());
  if (got.outcome == ByteStream::Outcome::kWait) {
    return tls_->AwaitRead([this] { ReadTls(); });
  }
  if (got.outcome != ByteStream::Outcome::kDone) return Leave();
  read_.append(bytes.data(), got.bytes);
  Judge(read_);
}

ConnectionInfo Newcomer::Info() const {
  if (tls_ == nullptr) return {.peer = peer_};
  return {.peer = peer_,
          .tls = true,
          .certificate_name = tls_->peer_identity().common_name};
}

void Newcomer::GiveToGrpc() {
  ConnectionInfo info = Info();
  address_->grpc->Adopt(
      tls_ != nullptr ? tls_->Release(std::move(read_))
                      : std::make_unique<Socket>(plain_->Release()),
      std::move(info),
      address_->http == nullptr ? nullptr : address_->http->site());
  Leave();
}

void Newcomer::GiveToHttp() {
  ConnectionInfo info = Info();
  if (tls_ != nullptr) {
    address_->http->Adopt(std::move(tls_), std::move(info), read_);
  } else {
    address_->http->Adopt(std::move(plain_), std::move(info),
                          /*first_bytes=*/{});
  }
  Leave();
}

void Newcomer::TimedOut() {
  if (!checks_address_) return Leave();
  Reject(UnavailableError(
      "tls: timed out looking up the names in the client's certificate"));
}

void Newcomer::Reject(const Status& why) {
  front_->LogRejected(peer_, why);
  Leave();
}

void Newcomer::Leave() { front_->Remove(this); }

}  // namespace

StatusOr<std::unique_ptr<Front>> Front::Start(
    IoThread* thread, const FrontOptions& options,
    const std::vector<FrontAddress>& addresses, Listeners listeners) {
  auto front = std::make_unique<FrontImpl>(thread, options, addresses);
  RETURN_IF_ERROR(front->Start(std::move(listeners)));
  return front;
}

}  // namespace strata::rpc
