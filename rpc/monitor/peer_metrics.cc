#include "rpc/monitor/peer_metrics.h"

#include <chrono>
#include <string>

#include "base/bytes.h"

namespace strata::rpc {
namespace {

using Labels = Families::Labels;
using peer::PeerStats;

Labels Of(const char* direction, const PeerStats& peer) {
  return {{direction, HexId(peer.member.value())}};
}

void AddPeerCounts(const std::vector<PeerStats>& peers, Families* out) {
  const auto count = [&](const char* name, const char* help,
                         const char* direction, uint64_t PeerStats::* value) {
    out->Family(name, help, MetricType::kCounter);
    for (const PeerStats& peer : peers) {
      out->Sample(static_cast<double>(peer.*value), Of(direction, peer));
    }
  };
  count("etcd_network_peer_sent_bytes_total", "Number of bytes sent to a peer.",
        "To", &PeerStats::sent_bytes);
  count("etcd_network_peer_received_bytes_total",
        "Number of bytes received from a peer.", "From",
        &PeerStats::received_bytes);
  count("etcd_network_peer_sent_failures_total",
        "Number of messages that could not be sent to a peer.", "To",
        &PeerStats::sent_failures);
  count("etcd_network_peer_received_failures_total",
        "Number of messages from a peer that were invalid or dropped.", "From",
        &PeerStats::received_failures);
  out->Family("etcd_network_peer_round_trip_time_seconds",
              "Round-trip time to a peer.", MetricType::kHistogram);
  for (const PeerStats& peer : peers) {
    out->AddHistogram(RoundTrips(peer), Of("To", peer));
  }
}

// `direction` is the label, "To" or "From"; `verb` goes into the metric's name.
void AddSnapshots(const std::vector<PeerStats>& peers, const char* direction,
                  const std::string& verb,
                  peer::SnapshotStats PeerStats::* snapshots, Families* out) {
  const std::string prefix = "etcd_network_snapshot_" + verb + "_";
  const auto each = [&](const char* name, const char* help, MetricType type,
                        uint64_t peer::SnapshotStats::* value) {
    out->Family((prefix + name).c_str(), help, type);
    for (const PeerStats& peer : peers) {
      out->Sample(static_cast<double>((peer.*snapshots).*value),
                  Of(direction, peer));
    }
  };
  each("success", "Number of successful snapshot transfers.",
       MetricType::kCounter, &peer::SnapshotStats::succeeded);
  each("failures", "Number of failed snapshot transfers.", MetricType::kCounter,
       &peer::SnapshotStats::failed);
  each("inflights_total", "Number of snapshot transfers in flight.",
       MetricType::kGauge, &peer::SnapshotStats::under_way);
  out->Family((prefix + "total_duration_seconds").c_str(),
              "Duration of a snapshot transfer.", MetricType::kHistogram);
  for (const PeerStats& peer : peers) {
    out->AddHistogram((peer.*snapshots).took, Of(direction, peer));
  }
}

}  // namespace

HistogramValue RoundTrips(const PeerStats& peer) {
  static constexpr auto kBounds =
      DoublingBounds<PeerStats::kRoundTripBuckets - 1>(0.0001);
  return {.bounds = kBounds,
          .counts = {peer.round_trips.begin(), peer.round_trips.end()},
          .sum = std::chrono::duration<double>(peer.round_trips_total).count()};
}

void AddPeers(const std::vector<PeerStats>& peers, MemberId self,
              Families* out) {
  if (peers.empty()) return;
  const auto both = [&](const PeerStats& peer) {
    return Labels{{"Local", HexId(self.value())},
                  {"Remote", HexId(peer.member.value())}};
  };
  out->Family("etcd_network_known_peers", "1 for each known peer.",
              MetricType::kGauge);
  for (const PeerStats& peer : peers) out->Sample(1, both(peer));
  out->Family("etcd_network_active_peers",
              "1 if the peer is connected, otherwise 0.", MetricType::kGauge);
  for (const PeerStats& peer : peers) out->Sample(peer.active, both(peer));
  out->Family("etcd_network_disconnected_peers_total",
              "Number of times the connection to a peer was lost.",
              MetricType::kCounter);
  for (const PeerStats& peer : peers) {
    out->Sample(static_cast<double>(peer.times_lost), both(peer));
  }
  AddPeerCounts(peers, out);
  AddSnapshots(peers, "To", "send", &PeerStats::snapshots_sent, out);
  AddSnapshots(peers, "From", "receive", &PeerStats::snapshots_received, out);
}

}  // namespace strata::rpc
