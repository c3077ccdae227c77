#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "base/testing/file_faults.h"
#include "node/cluster/rejoin/rejoin.h"
#include "node/node.h"
#include "tests/correctness/sim/member_loop.h"
#include "tests/correctness/sim/network.h"
#include "tests/correctness/sim/url_network.h"

namespace strata::sim {

// One member: the real server over a disk in memory, loops of the simulated
// world and a simulated network. It is down until Start().
class Member {
 public:
  // `options` sets everything except the data directory.
  Member(SimWorld* world, Network* network, MemberId id,
         node::NodeOptions options, uint64_t seed);
  ~Member();
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  // An error is kept in fatal(): the member stays down. With auto_rejoin this
  // only starts the process, which opens and reopens its node as stratad does.
  Status Start();
  // Like kill -9: posted functions are dropped, written data stays.
  void Kill();
  // Like a power loss: any unsynced data may be lost.
  void LosePower(uint64_t seed);
  // The disk fails in the middle of the n-th operation from now, by losing
  // power.
  void LosePowerAt(uint64_t operation) { env_->PowerOffAt(operation); }
  // Erases all data, as with a new disk.
  void Wipe();
  // Take a snapshot of its volume, and replace its volume with a copy of one.
  std::unique_ptr<FakeEnv> CopyDisk() const;
  void ReplaceDisk(const FakeEnv& disk);
  // From the next start on, raft's messages take that network.
  void UseUrls(UrlNetwork* urls) { urls_ = urls; }
  const std::string& url() const {
    return options_.initial_advertise_peer_urls.front();
  }
  // Flips a bit in its log, database or a snapshot, which the next start or a
  // read may detect. Returns false if there are no files yet. If a start fails
  // because of it, the bit is restored, as from a backup, and the start is
  // retried: the failed one must have changed nothing.
  // REQUIRES: it is down.
  bool Rot(Random* random);
  // The same for the database of a member that is up; often in a current value.
  bool RotOpenDatabase(Random* random);
  // Applies one fault to one file of its log, and returns a description. If the
  // next start fails, the fault is undone, and the start is retried. Returns ""
  // if the disk has another fault. REQUIRES: it is down, and has a log.
  std::string DamageLog(const DirectoryImage& older, Random* random);
  // The files of its log; none if the disk has no power.
  DirectoryImage ImageOfLog();
  // Calls `look` with the flipped bit temporarily restored.
  void WithoutRot(const std::function<void()>& look);
  // Reverts the flip, unless the member has detected it.
  void UndoUnnoticedRot();
  // Permanently flips a bit in one of its index files. That must cause no
  // failure.
  bool RotOpenIndex(Random* random);
  // Whether it has raised the CORRUPT alarm. REQUIRES: it is up.
  bool ReportsDamage() const;
  // Corrupts the members table as seen in real directories: with members that
  // never existed, or with every member as a nameless learner. Raft's
  // configuration is unchanged. Returns false if there is no database.
  // REQUIRES: it is down.
  bool SpoilMembersTable(bool ghosts);
  // Whether the running member detected the flip; it must then be restarted.
  bool rot_met() const { return rot_met_; }
  // Whether a flipped bit can cause this error.
  bool IsOfRot(const Status& status);
  uint64_t rots_found() const { return rots_found_; }

  // --- with auto_rejoin ---

  // Whether the process runs, with or without a node.
  bool running() const { return loop_ != nullptr; }
  const node::rejoin::Progress& progress() const { return progress_; }
  // Whether it has lost data or found damage, and has not caught up since.
  bool impaired() const {
    return progress_.rejoining() || (up() && ReportsDamage());
  }
  // Whether it has run under an id whose data it had lost.
  bool reused_id() const { return reused_id_; }
  // Reverts a flipped bit, as from a backup; false if there is none.
  bool Repair();
  void set_may_found(bool may_found) { may_found_ = may_found; }
  // From the next start on: the flags for a restore or a recovery, and where
  // the decisions about them are logged.
  void SetStartFlags(node::rejoin::Start flags, Logger* logger) {
    start_flags_ = std::move(flags);
    rejoin_logger_ = logger;
  }
  // Called before the process closes its own node.
  void SetOnClose(std::function<void(Member*)> on_close) {
    on_close_ = std::move(on_close);
  }

  bool up() const { return node_ != nullptr; }
  node::Node* node() { return node_.get(); }
  node::Node* operator->() { return node_.get(); }
  MemberId id() const { return id_; }
  FakeEnv* env() { return env_.get(); }
  node::NodeOptions& options() { return options_; }
  uint64_t lives() const { return lives_; }
  // Why it stopped itself; OK if it did not.
  const Status& fatal() const { return fatal_; }
  bool powered_off() const { return env_->powered_off(); }

  void Pause() { clock_.paused = true; }
  // `timers_first` runs due timers before posted functions (member_loop.h).
  void Resume(bool timers_first = false);
  bool paused() const { return clock_.paused; }
  void SetClockRate(double rate) { clock_.rate = rate; }
  void SetClockError(Duration error) { clock_.error = error; }
  // Sets its wall clock forward or back; timers do not notice.
  void StepWallClock(Duration step) { clock_.error += step; }
  int64_t WallNow() const { return loop_->WallNow(); }  // REQUIRES: running()
  // Sets the duration of each write to the log and to the backend.
  void SetDiskDelay(Duration log, Duration backend);
  void StallDisk(Duration duration);

 private:
  // A bit that is currently flipped.
  struct Flipped {
    std::string path;
    uint64_t offset = 0;
    int bit = 0;
    std::string around;  // the bytes after the flip
  };
  std::optional<uint64_t> AnyOffset(const std::string& path, Random* random);
  std::optional<uint64_t> OffsetOfAValue(Random* random);
  void Flip(const std::string& path, uint64_t offset, Random* random);
  Status StartOnce();
  void StartLoops();
  Status OpenNode(const node::NodeOptions& options);
  void StartRejoin(node::rejoin::Start start);
  void Prepared(const StatusOr<node::NodeOptions>& options);
  void Fail(const Status& failure);
  // Runs `function` outside the member's loops, unless it is killed before.
  void Soon(std::function<void()> function);
  void FlipBack();
  void Unflip();

  SimWorld* const world_;
  Network* const network_;
  UrlNetwork* urls_ = nullptr;
  MemberId id_;
  node::NodeOptions options_;
  const uint64_t seed_;
  std::unique_ptr<FakeEnv> env_;
  MemberClock clock_;
  Duration log_delay_ = Duration::zero();
  Duration backend_delay_ = Duration::zero();
  uint64_t lives_ = 0;
  Status fatal_;
  std::optional<Flipped> flipped_;
  std::optional<FileFault> log_fault_;  // until the next start
  bool rot_met_ = false;
  bool rot_hidden_ = false;  // in WithoutRot
  uint64_t rots_found_ = 0;
  bool may_found_ = true;
  node::rejoin::Start start_flags_;
  Logger* rejoin_logger_ = Logger::Null();
  bool has_run_ = false;  // under id_
  bool reused_id_ = false;
  std::set<MemberId> lost_ids_;
  node::rejoin::Progress progress_;
  std::function<void(Member*)> on_close_;
  std::unique_ptr<SimLoop> supervisor_;
  std::unique_ptr<MemberLoop> loop_, log_, flusher_, background_;
  std::unique_ptr<raft::Transport> transport_;
  std::unique_ptr<node::LeaderClient> leader_client_;
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<node::rejoin::Network> rejoin_network_;
  std::unique_ptr<node::rejoin::Rejoin> rejoin_;
};

}  // namespace strata::sim
