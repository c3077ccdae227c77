#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "strata/lock.h"
#include "strata/session.h"
#include "tests/correctness/whole/follower.h"
#include "tests/correctness/whole/reader.h"

namespace strata::whole {

// A client program that uses the features which its seed has chosen, one call
// at a time, and checks each result against the Truth, the test's model of the
// store. It knows the store only as a Db, so it is the same for an embedded
// store, a simulated cluster and real processes.
class Workload {
 public:
  explicit Workload(const Scene& scene);
  ~Workload();

  // Makes as many calls as the seed says, and then reads all that is stored.
  void Work();
  // Makes each kind of write that takes long, with a crash in its middle.
  // REQUIRES: the site implements CrashDuring, and has no limits
  void WorkWithCrashes();

 private:
  // One key's part of a write.
  struct Put {
    std::string key = {};
    std::optional<std::string> value = {};  // unset: it is deleted
    LeaseId lease = {};
    std::optional<Duration> ttl = {};
    bool keeps_deadline = false;
  };
  using Puts = std::vector<Put>;
  // A successful call's revision, and whether the call has written it.
  struct Done {
    Revision revision = {};
    bool wrote = true;
  };
  struct Request {
    std::string what = {};
    std::function<StatusOr<Done>(Db*)> send = nullptr;
    // Returns what the request writes if it is applied to the model's state at
    // the given revision.
    std::function<Puts(Revision)> effect = nullptr;
    size_t operations = 1;
    bool as_guest = false;
  };
  // One move of an iterator, and the write that follows it.
  struct Stride {
    bool reverse = false;
    Put put = {};
  };
  struct Holder {
    std::unique_ptr<Session> session;
    std::unique_ptr<NamedLock> lock;
  };
  struct Action {
    void (Workload::*act)();
    uint64_t weight;
    std::optional<Topic> topic;
  };

  // workload.cc: the choice of the next call, and the plain writes.
  void Step();
  void Pause();
  std::string AnyKeyPrefix();
  std::string AnyKey();
  std::string NewValue();
  std::string AnyAuthor();
  Put AnyPut();
  void PutOne();
  void PutAsGuest();
  void DeleteSome();
  void DeleteKeys(const Selection& selection);
  void WriteMany();
  void WriteAll(const Puts& puts);
  void CompareAndSwap();
  void Move();
  void Update();
  void ReadPresent() { reader_.ReadPresent(); }
  void ReadPast() { reader_.ReadPast(); }
  void Watch() { reader_.Watch(); }
  void Send(const Request& request);
  bool IsCommitOf(std::span<const Put> puts, const Commit& commit,
                  Timestamp began) const;
  bool IsVersionOf(const Put& put, const Version& version,
                   Timestamp began) const;
  void CheckWriteRefusal(const Status& error, const Request& request);
  bool MayBeOverLimit(const Status& error) const;

  // transactions.cc
  void Walk();
  Puts WalkModel(const std::string& prefix, const std::vector<Stride>& strides,
                 Revision revision) const;
  void MeetPhantom();

  // crashes.cc
  void Survive(const std::function<void()>& crash);
  uint64_t LargeKeysStored() const;
  void WriteLargeBatch(uint64_t keys, uint64_t padding);
  void DeleteLargeRange();
  void LoadSorted(const Site::Crash& crash);

  // upkeep.cc: leases, locks, and the calls that discard history.
  void ChangeLease();
  void GrantLease();
  void RenewLease(LeaseId id);
  void RevokeLease(LeaseId id);
  void UseLock();
  void DropLocks();
  void Compact();
  void ChangeRule();
  void Purge();
  void PurgeKeys(const std::vector<Selection>& purged);
  void CheckErased(const EraseResult& result,
                   const std::set<std::string>& values_before);
  void Defragment();
  // Repeats a call that may change the store, for as long as an injected fault
  // explains its error.
  Status Insist(const std::function<Status(Db*)>& call);

  // undo.cc
  void Undo();
  void Revert();
  void ForgetAndRevert();
  void RevertUnder(const Selection& selection, Revision target);
  bool Restores(const Commit& commit, const Selection& selection,
                Revision to) const;
  void CheckUndone(const UndoResult& result, const Selection& selection,
                   Revision to, bool by_time);
  void CheckExtent(const RevertResult& result, const RevertOptions& options,
                   const Selection& selection);
  void CheckReverted(const RevertResult& result,
                     const std::vector<Version>& changes, Revision from);
  void CheckRevertRefusal(const Status& error, const Selection& selection,
                          const std::vector<Version>& changes, Revision target,
                          Revision from);

  const Scene scene_;
  Run& run_;
  Random& random_;
  Truth& truth_;
  Reader reader_;
  std::vector<Action> actions_;
  const uint64_t keys_per_folder_;
  const uint64_t value_words_;
  uint64_t values_ = 0;
  int64_t last_lease_ = 0;
  std::vector<LeaseId> leases_;
  std::unique_ptr<SessionKeeper> keeper_;
  std::array<Holder, 2> holders_;
};

}  // namespace strata::whole
