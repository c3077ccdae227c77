#include "rpc/http/connection_pool.h"

#include <algorithm>
#include <chrono>

namespace strata::rpc {
namespace {

// After a burst of requests, all connections but one are closed this much
// later.
constexpr Duration kIdlePeriod = std::chrono::seconds(30);

}  // namespace

void ClientConnection::AwaitRead(ByteStream::Ready ready) {
  if (std::exchange(ready_, std::move(ready)) != nullptr) return;
  stream_->AwaitRead([this] { std::exchange(ready_, nullptr)(); });
}

void ConnectionPool::Enter(std::function<bool()> start) {
  if (in_use_ == kMaxConnections) return waiting_.push_back(std::move(start));
  if (start()) ++in_use_;
}

void ConnectionPool::Leave() {
  --in_use_;
  while (in_use_ < kMaxConnections && !waiting_.empty()) {
    const auto start = std::move(waiting_.front());
    waiting_.pop_front();
    if (start()) ++in_use_;
  }
}

std::unique_ptr<ClientConnection> ConnectionPool::Take() {
  if (idle_.empty()) return nullptr;
  std::unique_ptr<ClientConnection> connection = std::move(idle_.back());
  idle_.pop_back();
  connection->AwaitRead([] {});
  return connection;
}

void ConnectionPool::Put(std::unique_ptr<ClientConnection> connection) {
  Watch(connection.get());
  idle_.push_back(std::move(connection));
  if (idle_.size() == 2) expiry_.Set(kIdlePeriod);
}

// A server sends nothing on an idle connection, except TLS control records.
void ConnectionPool::Watch(ClientConnection* connection) {
  connection->AwaitRead([this, connection] {
    char byte = 0;
    const auto outcome = connection->stream()->Read(&byte, 1).outcome;
    if (outcome == ByteStream::Outcome::kWait) return Watch(connection);
    std::erase_if(idle_, [&](auto& each) { return each.get() == connection; });
  });
}

void ConnectionPool::CloseSurplus() {
  if (!idle_.empty()) idle_.erase(idle_.begin(), idle_.end() - 1);
}

}  // namespace strata::rpc
