#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/host/threads.h"
#include "strata/client.h"
#include "strata/db.h"

namespace strata::whole {

// In a test setup with authentication, this second user may read and write only
// the keys in kGuestFolder.
inline constexpr std::string_view kGuestName = "ann";
inline constexpr std::string_view kGuestFolder = "a/";
// A site with limits may bound the number of keys in this folder.
inline constexpr std::string_view kLimitedFolder = "c/";

// A test setup in which the workload runs: a store, and the faults that are
// injected into it. A site tells the Truth, the test's model of the store,
// about the faults that allow the store to lose history. Used by one thread.
class Site {
 public:
  struct Limits {
    uint64_t operations = 128;  // in one write
    uint64_t keys = 0;          // in kLimitedFolder; 0: any number
  };

  struct Crash {
    std::string_view during;  // names the work in the trace
    bool is_kill = false;     // otherwise it is a power loss
    // It comes within this many operations of the disk.
    uint64_t operations = 1;
  };

  virtual ~Site() = default;

  // The result is valid until the next call of Disturb, CrashDuring, Excuses or
  // Settle, each of which may reopen the store.
  virtual Db* db() = 0;
  // The user whom db() logs in as; empty if the store has no users.
  virtual std::string user() const { return ""; }
  // REQUIRES: !user().empty()
  virtual Db* guest() { return nullptr; }
  virtual Limits limits() const { return {}; }
  virtual bool has_exclusive_transactions() const { return false; }

  // Whether a file of the store has these bytes. A site that cannot look says
  // no.
  virtual bool FilesHave(std::string_view /*bytes*/) { return false; }

  // Is called between two steps of the workload, and may inject a fault.
  virtual void Disturb() {}
  // Runs `work`, and crashes during it, during the flush of its writes, or at
  // least after that. A site that cannot time a crash only runs it.
  virtual void CrashDuring(const Crash& /*crash*/,
                           const std::function<void()>& work) {
    work();
  }
  // Lets time pass. A site on the real clock may wait for less.
  virtual void Pause(Duration duration) { SleepFor(duration); }
  // Returns whether a fault explains the error. If so, it also restores the
  // service or waits a little, so that the caller can try again. After a
  // bounded time it must excuse nothing, or a store that never answers would
  // pass.
  virtual bool Excuses(const Status& /*error*/) { return false; }
  // Returns once no write that has failed because of an injected fault can
  // still take effect.
  virtual void Settle() {}

  // Sets the function that is called before the store is closed. It must
  // destroy every object that uses db().
  void SetOnClose(std::function<void()> on_close) {
    on_close_ = std::move(on_close);
  }

 protected:
  void AnnounceClose() const {
    if (on_close_) on_close_();
  }

 private:
  std::function<void()> on_close_;
};

// Adds root and the guest, whose passwords are their names, and turns on
// authentication.
Status AddUsers(Client* client);

// Whether a file below `path` has these bytes. A running store may remove a
// file at any time, so errors are ignored.
bool FolderHas(Env* env, const std::string& path, std::string_view bytes);

}  // namespace strata::whole
