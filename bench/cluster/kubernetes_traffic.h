#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "bench/cluster/kubernetes.h"
#include "bench/cluster/lister.h"
#include "bench/cluster/pacer.h"
#include "bench/cluster/watch_audit.h"

namespace strata::bench {

// The requests of Kubernetes' API servers. It is run several times:
//
//   kCreate   the nodes and pods, in a closed loop; then call StartWrites
//   kPreload  after each PreloadInterval: the writes of the next compaction
//             interval, in their order but in a closed loop, and not watched
//   kLoad     after StartLoad: the load, which continues those writes
class KubernetesTraffic : public Traffic {
 public:
  // The pacer's series. The first four are also the kinds of objects.
  enum SeriesIndex { kNodeLease, kNode, kPod, kEvent, kGet, kWatchLag };
  static std::vector<std::string> SeriesNames();
  // The longest that an event lives: its TTL, and the time for which its lease
  // gets new events.
  static std::chrono::seconds LeaseTtl(const KubernetesOptions& options);

  KubernetesTraffic(Cluster* cluster, const KubernetesOptions& options,
                    const DriveOptions& drive);

  double requests_per_second() const;
  double bytes_per_second() const;  // of the values that it writes
  uint64_t initial_bytes() const;
  uint64_t initial_keys() const { return uint64_t{2} * options_.nodes + pods_; }
  size_t key_bytes() const { return key_bytes_; }  // of the longest key

  // Grants the first lease for events. Blocks.
  Status StartWrites();
  void PreloadInterval();
  void StartLoad();

  void Begin(Pacer* pacer) override;
  Duration NextDue() override;
  void SendNext(Pacer* pacer, Clock::time_point due) override;
  bool Settled(Pacer* pacer) override;
  double Progress() const override { return progress_; }

 private:
  enum class Phase { kCreate, kPreload, kLoad };
  struct Write {
    uint64_t number = 0;  // of the object
    bool erase = false;
    Clock::time_point due = {};
  };
  // The last acknowledged state of a key.
  struct Object {
    int64_t mod_revision = 0;  // 0: it does not exist
    uint64_t stamp = 0;
    bool busy = false;  // a write is in flight
    bool erased = false;
  };
  struct Kind {
    SeriesIndex series;
    std::string prefix;
    size_t value_bytes;
    WatchAudit audit;
    std::deque<Object> objects = {};  // numbered from `first`
    uint64_t first = 0;
    // Writes that wait for the one in flight, whose revision they compare.
    std::multimap<uint64_t, Write> waiting = {};

    uint64_t end() const { return first + objects.size(); }
    Object& at(uint64_t number) { return objects[number - first]; }
  };
  // A sequence of equally spaced requests.
  struct Stream {
    void (KubernetesTraffic::*send)(uint64_t step, Clock::time_point due);
    double interval_ns;
    Duration first = {};  // counted from the start of the first write stream
    uint64_t step = 0;

    Duration due() const {
      return first + Duration(static_cast<int64_t>(step * interval_ns));
    }
  };

  void AddStream(decltype(Stream::send) send, double per_second,
                 Duration delay = {});
  void CreateNext(Clock::time_point due);
  void RenewLease(uint64_t step, Clock::time_point due);
  void UpdateNode(uint64_t step, Clock::time_point due);
  void ChangePod(uint64_t step, Clock::time_point due);
  void CreateEvent(uint64_t step, Clock::time_point due);
  void Get(uint64_t step, Clock::time_point due);
  void Compact(uint64_t step, Clock::time_point due);
  void Relist(uint64_t step, Clock::time_point due);

  void Create(Kind* kind, Clock::time_point due);
  void Submit(Kind* kind, const Write& write);
  Status Written(Kind* kind, const Write& write, std::string_view response);
  Status VerifyGet(Kind* kind, uint64_t number, const Object& before,
                   std::string_view response);

  Cluster* const cluster_;
  const KubernetesOptions options_;
  const DriveOptions drive_;
  // A pod's updates are this many pods apart: about a second.
  const uint64_t pod_spacing_;
  const uint64_t pods_;
  const size_t key_bytes_;
  Random random_;
  Pacer* pacer_ = nullptr;
  std::deque<Kind> kinds_;
  Phase phase_ = Phase::kCreate;
  Duration preloaded_ = {};  // the streams' time at which kPreload ends
  std::atomic<double> progress_ = 0;
  std::vector<Stream> streams_;
  size_t next_stream_ = 0;  // the one that NextDue chose
  std::deque<Lister> listers_;

  int64_t revision_ = 0;    // the highest that was acknowledged
  int64_t compact_to_ = 0;  // revision_ at the previous compaction
  int64_t lease_ = 0;       // for events
  uint64_t lease_events_ = 0;
  Clock::time_point lease_granted_;
  // When each earlier lease expires, and the number of its events.
  std::deque<std::pair<Clock::time_point, int64_t>> expiries_;
  Clock::time_point settling_since_;
};

}  // namespace strata::bench
