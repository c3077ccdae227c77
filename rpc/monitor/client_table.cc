#include "rpc/monitor/client_table.h"

#include <algorithm>
#include <map>
#include <tuple>

namespace strata::rpc {
namespace {

constexpr size_t kMaxClientNameBytes = 128;

std::string ClientName(std::string_view text) {
  return std::string(text.substr(0, kMaxClientNameBytes));
}

}  // namespace

void ClientTable::Counts::Add(const Counts& other) {
  reads += other.reads;
  writes += other.writes;
  streams += other.streams;
}

ClientTable::Counts ClientTable::Sum(const Window& window) {
  Counts sum;
  for (const Counts& counts : window) sum.Add(counts);
  return sum;
}

void ClientTable::Add(const CallMetadata& call) {
  const std::string_view host = call.peer.substr(0, call.peer.rfind(':'));
  size_t hash = 0;
  for (const std::string_view part :
       {host, call.certificate_name, call.token}) {
    hash *= 31;
    if (!part.empty()) hash += std::hash<std::string_view>()(part);
  }
  Shard& shard = shards_[hash % kShards];
  const MutexLock lock(&shard.mutex);
  size_t at = 0;
  while (at < shard.slots.size() && shard.hashes[at] != hash) ++at;
  Window* window = &shard.others;
  if (at < kSlotsPerShard) {
    if (at == shard.slots.size()) {
      shard.hashes[at] = hash;
      shard.slots.push_back(
          {.client = {.host = ClientName(host),
                      .certificate_name = ClientName(call.certificate_name)}});
    }
    Slot& slot = shard.slots[at];
    if (!std::exchange(slot.looked_up, true) && !call.token.empty()) {
      slot.client.user = ClientName(user_of_(call.token));
    }
    window = &slot.window;
  }
  Counts& counts = (*window)[shard.period];
  ++(call.is_stream     ? counts.streams
     : call.through_log ? counts.writes
                        : counts.reads);
}

void ClientTable::Evict(Shard* shard, size_t at) {
  for (size_t period = 0; period < kPeriods; ++period) {
    shard->others[period].Add(shard->slots[at].window[period]);
  }
  shard->hashes[at] = shard->hashes[shard->slots.size() - 1];
  std::swap(shard->slots[at], shard->slots.back());
  shard->slots.pop_back();
}

void ClientTable::NextPeriod() {
  for (Shard& shard : shards_) {
    const MutexLock lock(&shard.mutex);
    shard.period = (shard.period + 1) % kPeriods;
    shard.others[shard.period] = {};
    for (Slot& slot : shard.slots) {
      slot.window[shard.period] = {};
      // A follower may not have known a fresh token yet.
      slot.looked_up = !slot.client.user.empty();
    }
    const size_t keep = shard.slots.size() == kSlotsPerShard
                            ? kSlotsPerShard / 2
                            : kSlotsPerShard;
    const auto total = [](const Slot& slot) {
      return Sum(slot.window).total();
    };
    while (!shard.slots.empty()) {
      const auto least = std::ranges::min_element(shard.slots, {}, total);
      if (shard.slots.size() <= keep && total(*least) > 0) break;
      Evict(&shard, static_cast<size_t>(least - shard.slots.begin()));
    }
  }
}

ClientTable::Summary ClientTable::Read(size_t max_clients) const {
  Summary summary;
  // A user who has logged in twice has two slots.
  std::map<std::tuple<std::string, std::string, std::string>, Counts> merged;
  for (const Shard& shard : shards_) {
    const MutexLock lock(&shard.mutex);
    summary.others.Add(Sum(shard.others));
    for (const Slot& slot : shard.slots) {
      const Client& client = slot.client;
      merged[{client.host, client.certificate_name, client.user}].Add(
          Sum(slot.window));
    }
  }
  for (const auto& [who, counts] : merged) {
    const auto& [host, certificate_name, user] = who;
    summary.clients.push_back({host, certificate_name, user, counts});
  }
  std::ranges::stable_sort(
      summary.clients, std::greater<>(),
      [](const Client& client) { return client.counts.total(); });
  while (summary.clients.size() > max_clients) {
    summary.others.Add(summary.clients.back().counts);
    summary.clients.pop_back();
  }
  return summary;
}

}  // namespace strata::rpc
