#include "rpc/port_mux.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/format.h"
#include "base/lifetime.h"
#include "base/mutex.h"
#include "rpc/address_check.h"
#include "rpc/net/io_pool.h"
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

// If the first bytes do not yet identify the protocol, they are checked again
// after this delay, which doubles each time.
constexpr Duration kFirstLook = std::chrono::milliseconds(5);

class PortMuxImpl;

// The first byte of a ClientHello's record.
constexpr char kTlsHandshake = 0x16;
// Each reason for a rejection is logged once per interval, up to a limit.
constexpr Duration kLogInterval = std::chrono::seconds(1);
constexpr size_t kLoggedReasonsMax = 10;

// The handshakes of one address that may wait to begin, per handshake thread.
constexpr size_t kQueuedHandshakesMax = 64;

// An accepted connection, of which nothing has been read.
struct Arrival {
  size_t address = 0;  // an index into the mux's addresses
  int fd = -1;
  std::string peer = {};
  Time deadline = {};
};

class PendingConnection;

// The connections on one thread that have no server yet. Bound to the thread.
class Lobby {
 public:
  Lobby(PortMuxImpl* mux, IoThread* thread)
      : mux_(mux),
        thread_(thread),
        address_check_(std::make_unique<AddressCheck>(thread)) {}

  // These two may be called on any thread.
  PortMuxImpl* mux() const { return mux_; }
  IoThread* thread() const { return thread_; }

  AddressCheck* address_check() const { return address_check_.get(); }
  PendingConnection* Add(const Arrival& arrival);
  // Destroys `pending`.
  void Remove(PendingConnection* pending);
  void Close();

 private:
  PortMuxImpl* const mux_;
  IoThread* const thread_;
  std::map<PendingConnection*, std::unique_ptr<PendingConnection>> pending_;
  std::unique_ptr<AddressCheck> address_check_;
};

// A connection that has no server yet. Bound to its lobby's thread.
class PendingConnection {
 public:
  PendingConnection(Lobby* lobby, const Arrival& arrival);

  // One of these two is called first. Look peeks at plaintext input without
  // consuming it.
  void Look();
  void StartTls();

 private:
  bool TakesTls() const { return address_->tls != nullptr; }
  void Route(std::string_view first_bytes);
  void QueueForTls();
  void OnHandshake(const Status& status);
  void OnAddressChecked(const Status& status);
  // Reads the first bytes inside TLS.
  void ReadTls();
  ConnectionInfo Info() const;
  std::unique_ptr<Socket> Release();
  void GiveToGrpc();
  void GiveToHttp();
  void TimedOut();
  void Reject(const Status& why);
  void Leave();

  Lobby* const lobby_;
  PortMuxImpl* const mux_;
  const PortMuxAddress* const address_;
  const Arrival arrival_;
  // One of these two is set, until a server takes the connection.
  std::unique_ptr<PlainStream> plain_;
  std::unique_ptr<TlsStream> tls_;
  std::string read_;  // from tls_
  Deadline deadline_;
  Deadline look_;
  Duration look_after_ = kFirstLook;
  // This object may be destroyed before its address is checked.
  Lifetime lifetime_;
  bool checks_address_ = false;
};

// Logs rejected connections, at a limited rate. Thread-safe.
class RejectionLog {
 public:
  RejectionLog(Logger* logger, const std::string& endpoint)
      : logger_(logger),
        message_(Format("rejected connection on {} endpoint", endpoint)) {}

  void Add(Time now, const std::string& peer, const Status& why) {
    // Load balancers and TCP probes close connections before the handshake.
    if (why.code() == Code::kAborted) {
      return logger_->Debug(message_,
                            {{"remote-addr", peer}, {"error", why.message()}});
    }
    const MutexLock lock(&mutex_);
    if (now >= interval_end_) {
      interval_end_ = now + kLogInterval;
      logged_.clear();
    }
    if (logged_.size() == kLoggedReasonsMax ||
        !logged_.insert(why.message()).second) {
      ++not_logged_;
      return;
    }
    logger_->Warn(message_,
                  {{"remote-addr", peer},
                   {"error", why.message()},
                   {"rejected-before", std::exchange(not_logged_, 0)}});
  }

 private:
  Logger* const logger_;
  const std::string message_;
  Mutex mutex_;
  Time interval_end_ GUARDED_BY(mutex_) = Time::min();
  std::set<std::string> logged_ GUARDED_BY(mutex_);  // reasons, this interval
  uint64_t not_logged_ GUARDED_BY(mutex_) = 0;       // since the last line
};

bool AnyHasTls(const std::vector<PortMuxAddress>& addresses) {
  return std::ranges::any_of(addresses, [](const PortMuxAddress& each) {
    return each.tls != nullptr;
  });
}

class PortMuxImpl : public PortMux {
 public:
  PortMuxImpl(IoThread* thread, const PortMuxOptions& options,
              std::vector<PortMuxAddress> addresses)
      : thread_(thread),
        options_(options),
        addresses_(std::move(addresses)),
        rejections_(options.listen.logger, options.endpoint),
        pool_("tls", AnyHasTls(addresses_) ? options.handshake_threads : 0,
              ThreadPriority::kLow),
        plain_lobby_(this, thread),
        queued_by_address_(addresses_.size()) {
    std::vector<IoThread*> threads = pool_.threads();
    if (threads.empty()) threads.push_back(thread);
    for (IoThread* const each : threads) {
      tls_lobbies_.push_back(std::make_unique<Lobby>(this, each));
    }
    queued_by_lobby_.resize(tls_lobbies_.size());
  }

  Status Start(Listeners listeners) {
    if (listeners.empty()) {
      std::vector<std::string> names;
      names.reserve(addresses_.size());
      for (const PortMuxAddress& each : addresses_) {
        names.push_back(each.address);
      }
      ASSIGN_OR_RETURN(listeners, OpenListeners(names, options_.listen));
    }
    CHECK(listeners.size() == addresses_.size());
    for (const auto& listener : listeners) ports_.push_back(listener->port());
    thread_->Run([&] {
      listeners_ = std::move(listeners);
      for (size_t i = 0; i < listeners_.size(); ++i) {
        listeners_[i]->Accept(thread_, [this, i](int fd, std::string peer) {
          Accepted(i, fd, std::move(peer));
        });
      }
    });
    return Status::Ok();
  }

  std::vector<int> ports() const override { return ports_; }

  ~PortMuxImpl() override { Shutdown(); }

  void Shutdown() override {
    thread_->Run([this] {
      listeners_.clear();
      plain_lobby_.Close();
    });
    // Each of these runs after the handshakes that were queued for its thread.
    for (const auto& lobby : tls_lobbies_) {
      lobby->thread()->Run([&] { lobby->Close(); });
    }
    thread_->Run([] {});  // waits for their calls of CountQueued
  }

  const PortMuxOptions& options() const { return options_; }
  const PortMuxAddress* address(size_t index) const {
    return &addresses_[index];
  }
  RejectionLog* rejections() { return &rejections_; }

  // On thread_.
  void QueueHandshake(const Arrival& arrival) {
    const size_t chosen = ChooseTlsLobby();
    CountQueued(arrival.address, chosen, /*added=*/true);
    Lobby* const lobby = tls_lobbies_[chosen].get();
    lobby->thread()->Post([this, lobby, chosen, arrival] {
      lobby->Add(arrival)->StartTls();
      thread_->Post([this, chosen, address = arrival.address] {
        CountQueued(address, chosen, /*added=*/false);
      });
    });
  }

 private:
  void Accepted(size_t address, int fd, std::string peer) {
    const Arrival arrival = {
        .address = address,
        .fd = fd,
        .peer = std::move(peer),
        .deadline = thread_->Now() + options_.first_bytes_timeout};
    if (!addresses_[address].plain) return QueueHandshake(arrival);
    plain_lobby_.Add(arrival)->Look();
  }

  // The one with the shortest queue; equal ones take turns.
  size_t ChooseTlsLobby() {
    const size_t count = tls_lobbies_.size();
    size_t best = ++turn_ % count;
    for (size_t i = 0; i < count; ++i) {
      if (queued_by_lobby_[i] < queued_by_lobby_[best]) best = i;
    }
    return best;
  }

  // Each address has a limit of its own, so a flood on one pauses no other.
  void CountQueued(size_t address, size_t lobby, bool added) {
    if (listeners_.empty()) return;  // shut down
    size_t& queued = queued_by_address_[address];
    added ? ++queued : --queued;
    added ? ++queued_by_lobby_[lobby] : --queued_by_lobby_[lobby];
    listeners_[address]->SetPaused(queued >=
                                   kQueuedHandshakesMax * tls_lobbies_.size());
  }

  // Constant after Start.
  IoThread* const thread_;
  const PortMuxOptions options_;
  const std::vector<PortMuxAddress> addresses_;
  RejectionLog rejections_;
  const IoPool pool_;
  std::vector<std::unique_ptr<Lobby>> tls_lobbies_;
  std::vector<int> ports_;
  // Bound to thread_.
  Listeners listeners_;
  Lobby plain_lobby_;
  // The handshakes that have not begun.
  std::vector<size_t> queued_by_address_;
  std::vector<size_t> queued_by_lobby_;
  size_t turn_ = 0;
};

PendingConnection* Lobby::Add(const Arrival& arrival) {
  auto pending = std::make_unique<PendingConnection>(this, arrival);
  PendingConnection* const added = pending.get();
  pending_[added] = std::move(pending);
  return added;
}

void Lobby::Remove(PendingConnection* pending) { pending_.erase(pending); }

void Lobby::Close() {
  pending_.clear();
  address_check_ = nullptr;
}

PendingConnection::PendingConnection(Lobby* lobby, const Arrival& arrival)
    : lobby_(lobby),
      mux_(lobby->mux()),
      address_(mux_->address(arrival.address)),
      arrival_(arrival),
      plain_(NewPlainStream(lobby->thread(), arrival.fd)),
      deadline_(lobby->thread(), [this] { TimedOut(); }),
      look_(lobby->thread(), [this] { Look(); }) {
  deadline_.Set(arrival.deadline - lobby->thread()->Now());
}

void PendingConnection::Look() {
  std::array<char, kHttp2FirstBytes> bytes;
  const ByteStream::Result got = plain_->Peek(bytes.data(), bytes.size());
  if (got.outcome == ByteStream::Outcome::kWait) {
    return plain_->AwaitRead([this] { Look(); });
  }
  if (got.outcome != ByteStream::Outcome::kDone) return Leave();
  if (bytes[0] == kTlsHandshake) {
    if (TakesTls()) return QueueForTls();
    return Reject(UnavailableError(
        "the client began a TLS handshake, but this port does not serve TLS; "
        "the client must use http://"));
  }
  Route({bytes.data(), got.bytes});
}

void PendingConnection::Route(std::string_view first_bytes) {
  switch (ProtocolOf(first_bytes)) {
    case Protocol::kHttp2:
      // A port without gRPC closes the connection without a response, because
      // an HTTP/1 response would crash the client of Strata 1.3 and earlier.
      return address_->grpc == nullptr ? Leave() : GiveToGrpc();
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

void PendingConnection::QueueForTls() {
  plain_->Release();  // arrival_ has the descriptor
  mux_->QueueHandshake(arrival_);
  Leave();
}

void PendingConnection::StartTls() {
  auto config = address_->tls->Current();
  if (!config.ok()) return Reject(config.status());
  tls_ = TlsStream::Server(
      lobby_->thread(), plain_->Release(), std::move(*config),
      {.http_1_1 = address_->http != nullptr, .h2 = address_->grpc != nullptr});
  plain_ = nullptr;
  tls_->Handshake([this](const Status& status) { OnHandshake(status); });
}

void PendingConnection::OnHandshake(const Status& status) {
  if (!status.ok()) return Reject(status);
  if (!mux_->options().check_client_address) {
    return OnAddressChecked(Status::Ok());
  }
  checks_address_ = true;
  lobby_->address_check()->Check(tls_->peer_identity(), arrival_.peer,
                                 lifetime_.Guard([this](const Status& checked) {
                                   OnAddressChecked(checked);
                                 }));
}

void PendingConnection::OnAddressChecked(const Status& status) {
  checks_address_ = false;
  if (!status.ok()) return Reject(status);
  ReadTls();
}

void PendingConnection::ReadTls() {
  std::array<char, kHttp2FirstBytes> bytes;
  const ByteStream::Result got =
      tls_->Read(bytes.data(), bytes.size() - read_.size());
  if (got.outcome == ByteStream::Outcome::kWait) {
    return tls_->AwaitRead([this] { ReadTls(); });
  }
  if (got.outcome != ByteStream::Outcome::kDone) return Leave();
  read_.append(bytes.data(), got.bytes);
  Route(read_);
}

ConnectionInfo PendingConnection::Info() const {
  if (tls_ == nullptr) return {.peer = arrival_.peer};
  return {.peer = arrival_.peer,
          .tls = true,
          .certificate_name = tls_->peer_identity().common_name};
}

std::unique_ptr<Socket> PendingConnection::Release() {
  if (tls_ != nullptr) return tls_->Release(std::move(read_));
  return std::make_unique<Socket>(plain_->Release());
}

void PendingConnection::GiveToGrpc() {
  ConnectionInfo info = Info();
  address_->grpc->Adopt(
      Release(), std::move(info),
      address_->http == nullptr ? nullptr : address_->http->NextSite());
  Leave();
}

void PendingConnection::GiveToHttp() {
  ConnectionInfo info = Info();
  address_->http->Adopt(Release(), std::move(info));
  Leave();
}

void PendingConnection::TimedOut() {
  if (!checks_address_) return Leave();
  Reject(UnavailableError(
      "tls: timed out looking up the names in the client's certificate"));
}

void PendingConnection::Reject(const Status& why) {
  mux_->rejections()->Add(lobby_->thread()->Now(), arrival_.peer, why);
  Leave();
}

void PendingConnection::Leave() { lobby_->Remove(this); }

}  // namespace

StatusOr<std::unique_ptr<PortMux>> PortMux::Start(
    IoThread* thread, const PortMuxOptions& options,
    const std::vector<PortMuxAddress>& addresses, Listeners listeners) {
  auto mux = std::make_unique<PortMuxImpl>(thread, options, addresses);
  RETURN_IF_ERROR(mux->Start(std::move(listeners)));
  return mux;
}

}  // namespace strata::rpc
